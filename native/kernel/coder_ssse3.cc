// Coding with SSSE3: as with AVX2, sixteen bytes at once.
#include "coder.h"

#if defined(__x86_64__) || defined(_M_X64)

#include <immintrin.h>

#include "coder_x86.h"

#define THEMIS_CODER_TARGET THEMIS_TARGET("ssse3")
#define THEMIS_CODER_INLINE THEMIS_TARGET_INLINE("ssse3")

namespace themis::kernel {

namespace {

struct Vectors {
  using Vector = __m128i;
  struct Operand {
    __m128i low, high;
  };
  struct Coefficient {
    __m128i low, high;
  };
  static constexpr size_t kBytes = 16;
  static constexpr size_t kCoefficientBytes = 32;
  static constexpr bool kIsAffine = false;
  static constexpr size_t kCachedLanes = 0;
  static constexpr size_t lanes(size_t rows) { return rows <= 2 ? 4 : 2; }

  THEMIS_CODER_INLINE static Vector zero() { return _mm_setzero_si128(); }
  THEMIS_CODER_INLINE static Vector load(const uint8_t* bytes) {
    return _mm_loadu_si128(reinterpret_cast<const __m128i*>(bytes));
  }
  THEMIS_CODER_INLINE static void store(uint8_t* bytes, Vector value) {
    _mm_storeu_si128(reinterpret_cast<__m128i*>(bytes), value);
  }
  THEMIS_CODER_INLINE static Operand prepare(Vector value) {
    const __m128i nibble = _mm_set1_epi8(15);
    return {_mm_and_si128(value, nibble), _mm_and_si128(_mm_srli_epi64(value, 4), nibble)};
  }
  THEMIS_CODER_INLINE static Coefficient coefficient(const uint8_t* tables) {
    return {load(tables), load(tables + 16)};
  }
  THEMIS_CODER_INLINE static Vector add(Vector sum, Coefficient c, Operand x) {
    sum = plus(sum, _mm_shuffle_epi8(c.low, x.low));
    THEMIS_PIN(sum);
    return plus(sum, _mm_shuffle_epi8(c.high, x.high));
  }
  THEMIS_CODER_INLINE static Vector plus(Vector a, Vector b) { return _mm_xor_si128(a, b); }
  THEMIS_CODER_INLINE static bool differs(Vector a, Vector b) {
    return _mm_movemask_epi8(_mm_cmpeq_epi8(a, b)) != 0xFFFF;
  }
};

#include "coding_loop.h"

constexpr RunPass kPasses[] = {run<1>, run<2>, run<3>, run<4>};
constexpr RunPass kPairedPasses[] = {run<1>, run<2, true>, run<3, true>, run<4, true>};

}  // namespace

const Coder kCoderSsse3 = {
    "ssse3", kSsse3, 4, Vectors::kCoefficientBytes, expand_nibbles, kPasses, kPairedPasses};

}  // namespace themis::kernel

#endif
