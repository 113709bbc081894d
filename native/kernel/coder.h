// Reed-Solomon coding: targets = coefficients * sources over GF(2^8), byte by byte. Encoding,
// rebuilding and updating are this one product with other matrices. Plain C++ without a Node
// header. One table of coders, best first; a coder is one instruction set. Coders differ only in
// a single loop, the pass, and the form of a coefficient; cutting a call into passes, and
// checksums, are in coding.h.
#pragma once

#include <cstddef>
#include <cstdint>

#include "cpu_features.h"

namespace themis::kernel {

inline constexpr size_t kPassSourcesMax = 20;
inline constexpr size_t kPassRowsMax = 8;
inline constexpr size_t kNoDifference = ~size_t{0};

enum class Sink {
  kStore,    // the sums are written to the targets
  kCompare,  // they are compared with the targets
};

// How many bytes ahead a pass prefetches into the first and into the second cache; 0: not at all.
struct Prefetch {
  size_t first, second;
};

// One product of a few rows with a few sources, over `length` bytes of each.
struct CodingPass {
  const uint8_t* const* sources;
  size_t source_count;           // 1 to kPassSourcesMax
  uint8_t* const* targets;       // as many as the pass has rows
  const uint8_t* const* initial;  // per row, the initial sum; null: zero
  const uint8_t* tables;          // of source 0 row 0, source 0 row 1, ..., source 1 row 0, ...
  size_t length;
  Sink sink;
  Prefetch prefetch;
};

// kNoDifference, or for kCompare the lowest position at which a target is not the sum.
using RunPass = size_t (*)(const CodingPass& pass);

struct Coder {
  const char* name;
  CpuFeatures required;
  size_t rows_max;           // of a pass
  size_t coefficient_bytes;  // of its table
  // Writes the tables of the coefficients that one source has in the `rows` rows of a pass.
  void (*expand)(const uint8_t* coefficients, size_t rows, uint8_t* tables);
  const RunPass* passes;  // [rows - 1]
  // Null, or passes for paired tables (coding.cc), which skip a quarter of the products.
  const RunPass* paired_passes;
};

struct CoderList {
  const Coder* const* first;
  size_t count;
  const Coder* const* begin() const { return first; }
  const Coder* const* end() const { return first + count; }
};

// Every coder compiled for this architecture, best first; the last one runs on every CPU.
CoderList coders();

inline constexpr size_t kCodersMax = 8;

// The position in that list of the coder with this name.
size_t index_of(const Coder& coder);

// This CPU must run `coder`.
bool passes_self_test(const Coder& coder);

// True if this CPU runs `coder`, and it passes its self-test.
bool is_usable(const Coder& coder);

// The first usable one, or else the last.
const Coder& best_coder();

extern const Coder kCoderScalar;
#if defined(__x86_64__) || defined(_M_X64)
extern const Coder kCoderGfni512, kCoderGfni256, kCoderAvx512, kCoderAvx2, kCoderSsse3;
#endif
#if defined(__aarch64__) || defined(_M_ARM64) || defined(THEMIS_EMULATED_VECTORS)
extern const Coder kCoderNeon;
#endif

}  // namespace themis::kernel
