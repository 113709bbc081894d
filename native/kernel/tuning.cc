// Stores the settings, each in one atomic word.
#include "tuning.h"

#include <atomic>

namespace themis::kernel {

namespace {

constexpr size_t kLoads = 3;
constexpr Method kDefaults[kLoads] = {{{0, 0}, false}, {{256, 0}, false}, {{256, 0}, true}};

// | second: 15 | first: 15 | streams: 1 | is set: 1 |
std::atomic<uint32_t> methods[kCodersMax][kLoads][2];
constexpr uint32_t kDistanceMask = 0x7FFF;

std::atomic<const Coder*> fastest{nullptr};

std::atomic<uint32_t>& word_for(const Coder& coder, Load load, size_t sources) {
  return methods[index_of(coder)][static_cast<size_t>(load)][sources > kNarrowSourcesMax ? 1 : 0];
}

}  // namespace

Method method_for(const Coder& coder, Load load, size_t sources) {
  const uint32_t word = word_for(coder, load, sources).load(std::memory_order_relaxed);
  if (word == 0) return kDefaults[static_cast<size_t>(load)];
  return {{(word >> 2) & kDistanceMask, word >> 17}, (word & 2) != 0};
}

void set_method(const Coder& coder, Load load, size_t sources, Method method) {
  const size_t word =
      method.prefetch.second << 17 | method.prefetch.first << 2 | (method.streams ? 2 : 0) | 1;
  word_for(coder, load, sources).store(static_cast<uint32_t>(word), std::memory_order_relaxed);
}

const Coder& fastest_coder() {
  const Coder* coder = fastest.load(std::memory_order_relaxed);
  return coder == nullptr ? best_coder() : *coder;
}

void set_fastest_coder(const Coder& coder) { fastest.store(&coder, std::memory_order_relaxed); }

}  // namespace themis::kernel
