// Stores the settings, each in one atomic word.
#include "tuning.h"

#include <atomic>

namespace themis::kernel {

namespace {

constexpr size_t kLoads = 2;
constexpr Prefetch kDefaults[kLoads] = {{0, 0}, {256, 0}};

// | second: 15 | first: 15 | is set: 1 |
std::atomic<uint32_t> prefetches[kCodersMax][kLoads][2];
constexpr uint32_t kDistanceMask = 0x7FFF;

std::atomic<const Coder*> fastest{nullptr};

std::atomic<uint32_t>& word_for(const Coder& coder, Load load, size_t sources) {
  const size_t width = sources > kNarrowSourcesMax ? 1 : 0;
  return prefetches[index_of(coder)][static_cast<size_t>(load)][width];
}

}  // namespace

Prefetch prefetch_for(const Coder& coder, Load load, size_t sources) {
  const uint32_t word = word_for(coder, load, sources).load(std::memory_order_relaxed);
  if (word == 0) return kDefaults[static_cast<size_t>(load)];
  return {(word >> 1) & kDistanceMask, word >> 16};
}

void set_prefetch(const Coder& coder, Load load, size_t sources, Prefetch prefetch) {
  const size_t word = prefetch.second << 16 | prefetch.first << 1 | 1;
  word_for(coder, load, sources).store(static_cast<uint32_t>(word), std::memory_order_relaxed);
}

const Coder& fastest_coder() {
  const Coder* coder = fastest.load(std::memory_order_relaxed);
  return coder == nullptr ? best_coder() : *coder;
}

void set_fastest_coder(const Coder& coder) { fastest.store(&coder, std::memory_order_relaxed); }

}  // namespace themis::kernel
