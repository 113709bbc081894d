// Helpers of the x86-64 coders.
#pragma once

#include <immintrin.h>

#include "coding_build.h"

namespace themis::kernel::x86 {

inline long long load_i64(const uint8_t* bytes) {
  long long word;
  std::memcpy(&word, bytes, sizeof word);
  return word;
}

}  // namespace themis::kernel::x86
