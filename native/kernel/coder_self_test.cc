// The self-test of a coder, for the choices that the addon makes by itself: every loop of the coder
// must agree with products of single bytes. Otherwise a faulty compiler or processor would go
// unnoticed until data is lost.
#include <algorithm>

#include "coding.h"
#include "coding_build.h"

namespace themis::kernel {

namespace {

// A whole step of every coder, and a tail.
constexpr size_t kLength = kStepMax + 3;
constexpr size_t kStride = kStepMax + kLine;

// Some coders have a loop of their own for the first.
constexpr Prefetch kTestedPrefetches[] = {{0, 0}, {64, 64}};

// Sources come first. In a paired matrix an odd row repeats the row before it, neighbours swapped.
Matrix matrix_for(size_t columns, size_t rows, bool paired) {
  Matrix matrix;
  for (size_t shard = 0; shard < columns + rows; shard += 1) {
    (shard < columns ? matrix.sources : matrix.targets).push_back(static_cast<uint8_t>(shard));
  }
  for (size_t row = 0; row < rows; row += 1) {
    for (size_t column = 0; column < columns; column += 1) {
      const size_t i = paired ? row / 2 * 32 + (column ^ (row & 1)) : row * 32 + column;
      matrix.coefficients.push_back(static_cast<uint8_t>(1 + (i + 7) * (i + 3) * 37 % 255));
    }
  }
  return matrix;
}

bool agrees(const Coder& coder, const Matrix& matrix, const Stripe& stripe) {
  const size_t columns = matrix.sources.size(), rows = matrix.targets.size();
  std::vector<uint8_t> expected(rows * kStride);
  for (size_t i = 0; i < rows * columns; i += 1) {
    const NibbleTable& products = kNibbleTables[matrix.coefficients[i]];
    const uint8_t* source = stripe.base + i % columns * kStride;
    uint8_t* sums = expected.data() + i / columns * kStride;
    for (size_t at = 0; at < kLength; at += 1) {
      sums[at] ^= products[source[at] & 15] ^ products[16 + (source[at] >> 4)];
    }
  }
  const CodingPlan plan(coder, matrix);
  uint8_t* targets = stripe.base + columns * kStride;
  for (const Prefetch& prefetch : kTestedPrefetches) {
    std::fill_n(targets, expected.size(), uint8_t{0});
    multiply_by(plan, stripe, prefetch);
    if (!std::equal(expected.begin(), expected.end(), targets)) return false;
  }
  if (verify(plan, stripe) != kNoDifference) return false;
  constexpr size_t changed = kStepMax - 1;
  targets[(rows - 1) * kStride + changed] ^= 1;
  return verify(plan, stripe) == changed;
}

}  // namespace

bool passes_self_test(const Coder& coder) {
  std::vector<uint8_t> memory((kPassSourcesMax + kPassRowsMax) * kStride + kLine);
  uint32_t state = 1;
  for (uint8_t& byte : memory) {
    state = state * 1664525 + 1013904223;
    byte = static_cast<uint8_t>(state >> 24);
  }
  const Stripe stripe = {memory.data() + distance_to_line(memory.data()), kStride, kLength};
  // The widest first: the targets of a narrower matrix overwrite its sources.
  for (const size_t columns : {kPassSourcesMax, size_t{3}}) {
    for (size_t rows = 1; rows <= coder.rows_max; rows += 1) {
      if (!agrees(coder, matrix_for(columns, rows, false), stripe)) return false;
      if (coder.paired_passes == nullptr) continue;
      if (!agrees(coder, matrix_for(columns, rows, true), stripe)) return false;
    }
  }
  return true;
}

}  // namespace themis::kernel
