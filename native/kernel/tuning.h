// The settings that differ between processors: the fastest coder, and the prefetch distances of
// each. They start with defaults, and a trial (trial.h) replaces them. They belong to the process,
// any thread may read or change them, and none changes a result.
#pragma once

#include "coder.h"

namespace themis::kernel {

enum class Load {
  kCached,  // a stripe that may be in a cache of this core
  kLarge,   // a larger one
};

// More sources compete for the same miss buffers, so they have settings of their own.
inline constexpr size_t kNarrowSourcesMax = 9;

// Xeons of 2017 are fastest at 256 to 512 bytes. Zen 4 is fastest without prefetching in cache, at
// 128 bytes from memory, and with many sources by the deeper queue of the second cache.
inline constexpr Prefetch kPrefetches[] = {{0, 0}, {128, 0}, {256, 0}, {512, 0}, {0, 1536}};

Prefetch prefetch_for(const Coder& coder, Load load, size_t sources);

// Sets the distances for all numbers of sources on the same side of kNarrowSourcesMax.
void set_prefetch(const Coder& coder, Load load, size_t sources, Prefetch prefetch);

// The winner of the trial; until then best_coder().
const Coder& fastest_coder();
void set_fastest_coder(const Coder& coder);

}  // namespace themis::kernel
