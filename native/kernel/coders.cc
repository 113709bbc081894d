// The table of coders, best first.
#include <atomic>

#include "coder.h"

namespace themis::kernel {

namespace {

const Coder* const kCoders[] = {
#if defined(__x86_64__) || defined(_M_X64)
    &kCoderGfni512, &kCoderGfni256, &kCoderAvx512, &kCoderAvx2, &kCoderSsse3,
#endif
#if defined(__aarch64__) || defined(_M_ARM64) || defined(THEMIS_EMULATED_VECTORS)
    &kCoderNeon,
#endif
    &kCoderScalar,
};
static_assert(sizeof(kCoders) / sizeof(kCoders[0]) <= kCodersMax);

}  // namespace

CoderList coders() { return {kCoders, sizeof(kCoders) / sizeof(kCoders[0])}; }

size_t index_of(const Coder& coder) {
  size_t index = 0;
  while (kCoders[index]->name != coder.name) index += 1;
  return index;
}

bool is_usable(const Coder& coder) {
  return (coder.required & ~detect_cpu_features()) == 0 && passes_self_test(coder);
}

const Coder& best_coder() {
  // Threads that race here find the same coder.
  static std::atomic<const Coder*> best{nullptr};
  const Coder* found = best.load(std::memory_order_relaxed);
  for (size_t i = 0; found == nullptr; i += 1) {
    if (kCoders[i] != &kCoderScalar && !is_usable(*kCoders[i])) continue;
    found = kCoders[i];
    best.store(found, std::memory_order_relaxed);
  }
  return *found;
}

}  // namespace themis::kernel
