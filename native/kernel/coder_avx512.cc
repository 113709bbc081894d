// Coding with AVX-512BW, for CPUs without GFNI: as with AVX2, 64 bytes at once, and one ternary XOR
// adds both lookups.
#include "coder.h"

#if defined(__x86_64__) || defined(_M_X64)
#if defined(__GNUC__) && !defined(__clang__)
// gcc 12's own AVX-512 header reads "undefined" registers on purpose.
#pragma GCC diagnostic ignored "-Wuninitialized"
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif

#include <immintrin.h>

#include "coder_x86.h"

#define THEMIS_CODER_TARGET THEMIS_TARGET("avx512f,avx512bw")
#define THEMIS_CODER_INLINE THEMIS_TARGET_INLINE("avx512f,avx512bw")

namespace themis::kernel {

namespace {

struct Vectors {
  using Vector = __m512i;
  struct Operand {
    __m512i low, high;
  };
  struct Coefficient {
    __m512i low, high;
  };
  static constexpr size_t kBytes = 64;
  static constexpr size_t kCoefficientBytes = 32;
  static constexpr bool kIsAffine = false;
  static constexpr size_t kCachedLanes = 0;
  static constexpr size_t lanes(size_t) { return 2; }

  THEMIS_CODER_INLINE static Vector zero() { return _mm512_setzero_si512(); }
  THEMIS_CODER_INLINE static Vector load(const uint8_t* bytes) { return _mm512_loadu_si512(bytes); }
  THEMIS_CODER_INLINE static void store(uint8_t* bytes, Vector value) {
    _mm512_storeu_si512(bytes, value);
  }
  THEMIS_CODER_INLINE static Operand prepare(Vector value) {
    const __m512i nibble = _mm512_set1_epi8(15);
    return {_mm512_and_si512(value, nibble), _mm512_and_si512(_mm512_srli_epi64(value, 4), nibble)};
  }
  THEMIS_CODER_INLINE static __m512i table(const uint8_t* bytes) {
    return _mm512_broadcast_i32x4(_mm_loadu_si128(reinterpret_cast<const __m128i*>(bytes)));
  }
  THEMIS_CODER_INLINE static Coefficient coefficient(const uint8_t* tables) {
    return {table(tables), table(tables + 16)};
  }
  THEMIS_CODER_INLINE static Vector add(Vector sum, Coefficient c, Operand x) {
    return _mm512_ternarylogic_epi64(sum, _mm512_shuffle_epi8(c.low, x.low),
                                     _mm512_shuffle_epi8(c.high, x.high), 0x96);  // a ^ b ^ c
  }
  THEMIS_CODER_INLINE static Vector plus(Vector a, Vector b) { return _mm512_xor_si512(a, b); }
  THEMIS_CODER_INLINE static bool differs(Vector a, Vector b) {
    return _mm512_cmpneq_epi64_mask(a, b) != 0;
  }
};

#include "coding_loop.h"

constexpr RunPass kPasses[] = {run<1>, run<2>, run<3>, run<4>};
constexpr RunPass kPairedPasses[] = {run<1>, run<2, true>, run<3, true>, run<4, true>};

}  // namespace

const Coder kCoderAvx512 = {
    "avx512", kAvx512f | kAvx512bw, 4, Vectors::kCoefficientBytes, expand_nibbles, kPasses,
    kPairedPasses};

}  // namespace themis::kernel

#endif
