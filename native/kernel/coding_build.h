// Shared by the files of single instruction sets: compiler attributes, and the conversion of a
// coefficient to the form that they multiply by.
#pragma once

#include <cstring>

#include "coder.h"
#include "gf256.h"

#if defined(THEMIS_EMULATED_VECTORS)
// Every instruction set in portable code: see test/emulated/immintrin.h.
#define THEMIS_TARGET(features)
#define THEMIS_TARGET_INLINE(features) inline
#define THEMIS_ALWAYS_INLINE inline
#define THEMIS_RARELY(condition) (condition)
#define THEMIS_PREFETCH_FIRST(address) static_cast<void>(address)
#define THEMIS_PREFETCH_SECOND(address) static_cast<void>(address)
#elif defined(__GNUC__)
#define THEMIS_TARGET(features) __attribute__((target(features)))
// Passes are inlined wholly: a register that went through memory between two calls would cost more
// than the arithmetic.
#define THEMIS_TARGET_INLINE(features) __attribute__((target(features), always_inline)) inline
#define THEMIS_ALWAYS_INLINE __attribute__((always_inline)) inline
#define THEMIS_RARELY(condition) __builtin_expect(condition, 0)
#define THEMIS_PREFETCH_FIRST(address) __builtin_prefetch(address)
#define THEMIS_PREFETCH_SECOND(address) __builtin_prefetch(address, 0, 2)
#else
#define THEMIS_TARGET(features)
#define THEMIS_TARGET_INLINE(features) __forceinline
#define THEMIS_ALWAYS_INLINE __forceinline
#define THEMIS_RARELY(condition) (condition)
#define THEMIS_PREFETCH_FIRST(address) static_cast<void>(address)
#define THEMIS_PREFETCH_SECOND(address) static_cast<void>(address)
#endif
#if defined(__GNUC__) && !defined(__clang__) && !defined(THEMIS_EMULATED_VECTORS)
#define THEMIS_UNROLL _Pragma("GCC unroll 16")
#else
#define THEMIS_UNROLL
#endif
// Left alone, gcc reorders the XORs of a step, keeps tables for later lanes, and spills registers,
// which is slow, and with mingw misaligned. PIN finishes a value in a register here; after RELOAD
// nothing that was loaded before is used again.
#if defined(__GNUC__) && defined(__x86_64__) && !defined(THEMIS_EMULATED_VECTORS)
#define THEMIS_PIN(vector) __asm__ volatile("" : "+v"(vector))
#define THEMIS_RELOAD() __asm__ volatile("" : : : "memory")
#else
#define THEMIS_PIN(vector) static_cast<void>(vector)
#define THEMIS_RELOAD() static_cast<void>(0)
#endif

namespace themis::kernel {

inline constexpr size_t kLine = 64;
inline constexpr size_t kStepMax = 256;  // bytes of each shard in one step of a pass

inline size_t distance_to_line(const void* address) {
  return static_cast<size_t>(-reinterpret_cast<uintptr_t>(address)) & (kLine - 1);
}

// Does bytes [at, at + length) of a pass, fewer than or as many as its `step`, by `run` on padded
// copies. Returns what a pass returns.
size_t run_on_copies(RunPass run, size_t rows, size_t step, const CodingPass& pass, size_t at,
                     size_t length);

inline void expand_affine(const uint8_t* coefficients, size_t rows, uint8_t* tables) {
  for (size_t row = 0; row < rows; row += 1) {
    std::memcpy(tables + 8 * row, &kAffineMatrices[coefficients[row]], 8);
  }
}

inline void expand_nibbles(const uint8_t* coefficients, size_t rows, uint8_t* tables) {
  for (size_t row = 0; row < rows; row += 1) {
    std::memcpy(tables + 32 * row, kNibbleTables[coefficients[row]].data(), 32);
  }
}

}  // namespace themis::kernel
