// Stands in for the compiler's header: the x86-64 intrinsics of the coders in portable code, by
// SIMDe (Debian: libsimde-dev). With it every coder runs on every x86-64 CPU.
#pragma once

#define SIMDE_ENABLE_NATIVE_ALIASES
#include <simde/x86/avx2.h>
#include <simde/x86/avx512/and.h>
#include <simde/x86/avx512/broadcast.h>
#include <simde/x86/avx512/loadu.h>
#include <simde/x86/avx512/set1.h>
#include <simde/x86/avx512/setzero.h>
#include <simde/x86/avx512/shuffle.h>
#include <simde/x86/avx512/srli.h>
#include <simde/x86/avx512/storeu.h>
#include <simde/x86/avx512/ternarylogic.h>
#include <simde/x86/avx512/xor.h>
#include <simde/x86/gfni.h>

#include <cstring>

// SIMDe lacks this. The coders ask only whether the mask is zero.
#undef _mm512_cmpneq_epi64_mask
#define _mm512_cmpneq_epi64_mask(a, b) std::memcmp(&(a), &(b), 64)

// That of SIMDe 0.7.4 is wrong: it takes a zero word for a zero half.
inline int emulated_testz(const __m256i& a, const __m256i& b) {
  const __m256i both = _mm256_and_si256(a, b), zero = _mm256_setzero_si256();
  return std::memcmp(&both, &zero, sizeof zero) == 0 ? 1 : 0;
}
#undef _mm256_testz_si256
#define _mm256_testz_si256 emulated_testz
