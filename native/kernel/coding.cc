// Cuts calls into passes. A matrix that one pass can take is one pass over whole shards. A larger
// one is done block by block, so that the sources of a block are still in the first cache when the
// next rows read them, and sums of more columns than a pass takes wait in a buffer on the stack.
#include "coding.h"

#include <algorithm>
#include <utility>

#include "coding_build.h"

namespace themis::kernel {

namespace {

constexpr size_t kBlockMax = 4096;
constexpr size_t kBlockMin = 512;
constexpr size_t kBlocksBytes = 24 * 1024;  // of all shards: most of a first cache

// Stripes beyond this are not in a cache that one core has for itself.
constexpr size_t kCachedBytesMax = 2 * 1024 * 1024;

constexpr Prefetch kNoPrefetch = {0, 0};

Prefetch tuned_prefetch(const CodingPlan& plan, size_t length) {
  const size_t sources = plan.sources().size();
  const bool is_large = (sources + plan.targets().size()) * length > kCachedBytesMax;
  return prefetch_for(plan.coder(), is_large ? Load::kLarge : Load::kCached, sources);
}

// Checksums are made chunk by chunk, while a chunk is in a cache. Starting a checksum takes time,
// so smaller chunks are slower.
constexpr size_t kChunkBytes = 8192;

// `count` in as few groups of at most `max` as possible, all about as large.
std::vector<CodingPlan::Group> groups_of(size_t count, size_t max) {
  const size_t groups = (count + max - 1) / max;
  std::vector<CodingPlan::Group> list;
  for (size_t first = 0, i = 0; i < groups; i += 1) {
    const size_t size = (count - first + groups - i - 1) / (groups - i);
    list.push_back({first, size});
    first += size;
  }
  return list;
}

// The coefficients of one pass.
struct Block {
  size_t rows, columns;
  uint8_t at[kPassSourcesMax][kPassRowsMax];  // [column][row]
};

Block block_of(const Matrix& matrix, CodingPlan::Group rows, CodingPlan::Group columns) {
  Block block = {rows.count, columns.count, {}};
  for (size_t row = 0; row < rows.count; row += 1) {
    const size_t first = (rows.first + row) * matrix.sources.size() + columns.first;
    for (size_t i = 0; i < columns.count; i += 1) block.at[i][row] = matrix.coefficients[first + i];
  }
  return block;
}

// Pairing saves one product in four. With an even number of data shards, the Vandermonde and the
// Cauchy code consist of squares | a b | over | b a |, for the sources x and y. Then
//
//   row 0          = a (x + y) + (a + b) y
//   row 0 + row 1  = (a + b) (x + y)
//
// A paired pass multiplies x + y and y, computes such sums in its odd rows, and adds the even rows
// to them at the end. That works whenever the four coefficients of each square add up to zero.
bool can_pair(const Block& block) {
  for (size_t column = 1; column < block.columns; column += 2) {
    const uint8_t *x = block.at[column - 1], *y = block.at[column];
    for (size_t row = 1; row < block.rows; row += 2) {
      if ((x[row - 1] ^ x[row] ^ y[row - 1] ^ y[row]) != 0) return false;
    }
  }
  return block.rows > 1 && block.columns > 1;
}

void pair(Block& block) {
  for (size_t column = 0; column < block.columns; column += 1) {
    uint8_t* own = block.at[column];
    for (size_t row = 1; row < block.rows; row += 2) own[row] ^= own[row - 1];
    if (column % 2 == 0) continue;
    for (size_t row = 0; row < block.rows; row += 1) own[row] ^= block.at[column - 1][row];
  }
}

// The shards of a plan in memory.
struct Shards {
  const uint8_t* sources[kShardsMax];
  uint8_t* targets[kShardsMax];
};

Shards locate(const CodingPlan& plan, const Stripe& stripe) {
  Shards shards;
  for (size_t i = 0; i < plan.sources().size(); i += 1) {
    shards.sources[i] = stripe.base + plan.sources()[i] * stripe.stride;
  }
  for (size_t i = 0; i < plan.targets().size(); i += 1) {
    shards.targets[i] = stripe.base + plan.targets()[i] * stripe.stride;
  }
  return shards;
}

struct Work {
  Sink sink;
  Prefetch prefetch;
};

bool is_one_pass(const CodingPlan& plan) {
  return plan.row_groups().size() == 1 && plan.column_groups().size() == 1;
}

// One group of rows over at most kBlockMax bytes, or over any number with one group of columns.
size_t run_rows(const CodingPlan& plan, size_t row_group, const uint8_t* const* sources,
                uint8_t* const* targets, size_t length, const Work& work) {
  const auto [first_row, rows] = plan.row_groups()[row_group];
  const size_t columns = plan.column_groups().size();
  alignas(kLine) uint8_t sums[kPassRowsMax][kBlockMax];
  uint8_t* sum_list[kPassRowsMax];
  const uint8_t* const_sum_list[kPassRowsMax];
  if (columns > 1) {
    for (size_t row = 0; row < rows; row += 1) const_sum_list[row] = sum_list[row] = sums[row];
  }
  size_t difference = kNoDifference;
  for (size_t group = 0; group < columns; group += 1) {
    const auto [first_column, count] = plan.column_groups()[group];
    const bool last = group + 1 == columns;
    const uint8_t* const* initial = group > 0 ? const_sum_list : nullptr;
    const CodingPlan::Pass& pass = plan.pass(row_group, group);
    difference = pass.run({sources + first_column, count, last ? targets + first_row : sum_list,
                           initial, plan.tables(pass), length, last ? work.sink : Sink::kStore,
                           work.prefetch});
  }
  return difference;
}

// All rows over [begin, begin + length).
size_t run_range(const CodingPlan& plan, const Shards& shards, size_t begin, size_t length,
                 Work work) {
  const size_t source_count = plan.sources().size(), target_count = plan.targets().size();
  const size_t end = begin + length;
  size_t block = length;
  if (!is_one_pass(plan)) {
    block = kBlocksBytes / (source_count + target_count) / kBlockMin * kBlockMin;
    block = std::clamp(block, kBlockMin, kBlockMax);
  }
  Shards moved;
  for (size_t at = begin; at < end; at += block) {
    const size_t size = std::min(block, end - at);
    for (size_t i = 0; i < source_count; i += 1) moved.sources[i] = shards.sources[i] + at;
    for (size_t i = 0; i < target_count; i += 1) moved.targets[i] = shards.targets[i] + at;
    size_t lowest = kNoDifference;
    Work rows_work = work;
    for (size_t group = 0; group < plan.row_groups().size(); group += 1) {
      const size_t difference =
          run_rows(plan, group, moved.sources, moved.targets, size, rows_work);
      lowest = std::min(lowest, difference);
      rows_work.prefetch = kNoPrefetch;
    }
    if (lowest != kNoDifference) return at + lowest;
  }
  return kNoDifference;
}

// Where the shards are aligned alike, the bytes before their first whole line are a range of their
// own: vectors then never straddle lines.
size_t run_stripe(const CodingPlan& plan, const Stripe& stripe, Work work) {
  const Shards shards = locate(plan, stripe);
  const bool alike = stripe.stride % kLine == 0;
  const size_t head = alike ? std::min(distance_to_line(stripe.base), stripe.length) : 0;
  if (head > 0) {
    const size_t difference = run_range(plan, shards, 0, head, {work.sink, kNoPrefetch});
    if (difference != kNoDifference) return difference;
  }
  return run_range(plan, shards, head, stripe.length - head, work);
}

}  // namespace

bool is_matrix(const Matrix& matrix) {
  const size_t rows = matrix.targets.size(), columns = matrix.sources.size();
  if (rows == 0 || columns == 0 || rows + columns > kShardsMax) return false;
  if (matrix.coefficients.size() != rows * columns) return false;
  bool named[kShardsMax] = {};
  for (const std::vector<uint8_t>* list : {&matrix.sources, &matrix.targets}) {
    for (const uint8_t shard : *list) {
      if (named[shard]) return false;
      named[shard] = true;
    }
  }
  return true;
}

CodingPlan::CodingPlan(const Coder& coder, const Matrix& matrix)
    : coder_(&coder),
      sources_(matrix.sources),
      targets_(matrix.targets),
      row_groups_(groups_of(matrix.targets.size(), coder.rows_max)),
      column_groups_(groups_of(matrix.sources.size(), kPassSourcesMax)),
      highest_shard_(std::max(*std::max_element(sources_.begin(), sources_.end()),
                              *std::max_element(targets_.begin(), targets_.end()))) {
  // An eight-byte lookup in the last table of the scalar coder may read seven bytes past it.
  constexpr size_t padding = 8;
  tables_.resize(matrix.coefficients.size() * coder.coefficient_bytes + padding);
  size_t offset = 0;
  for (const Group& rows : row_groups_) {
    for (const Group& columns : column_groups_) {
      Block block = block_of(matrix, rows, columns);
      const bool is_paired = coder.paired_passes != nullptr && can_pair(block);
      if (is_paired) pair(block);
      passes_.push_back({(is_paired ? coder.paired_passes : coder.passes)[rows.count - 1], offset});
      for (size_t column = 0; column < columns.count; column += 1) {
        coder.expand(block.at[column], rows.count, tables_.data() + offset);
        offset += rows.count * coder.coefficient_bytes;
      }
    }
  }
}

TunedPlan::TunedPlan(const Coder* coder, Matrix matrix)
    : coder_(coder),
      matrix_(std::move(matrix)),
      plan_(coder == nullptr ? fastest_coder() : *coder, matrix_) {}

const CodingPlan& TunedPlan::current() {
  const Coder& wanted = coder_ == nullptr ? fastest_coder() : *coder_;
  if (&plan_.coder() != &wanted) plan_ = CodingPlan(wanted, matrix_);
  return plan_;
}

void multiply(const CodingPlan& plan, const Stripe& stripe) {
  multiply_by(plan, stripe, tuned_prefetch(plan, stripe.length));
}

void multiply_by(const CodingPlan& plan, const Stripe& stripe, Prefetch prefetch) {
  run_stripe(plan, stripe, {Sink::kStore, prefetch});
}

void multiply_at(const CodingPlan& plan, const uint8_t* const* sources, uint8_t* const* targets,
                 size_t length) {
  Shards shards;
  std::copy_n(sources, plan.sources().size(), shards.sources);
  std::copy_n(targets, plan.targets().size(), shards.targets);
  run_range(plan, shards, 0, length, {Sink::kStore, tuned_prefetch(plan, length)});
}

size_t verify(const CodingPlan& plan, const Stripe& stripe) {
  return run_stripe(plan, stripe, {Sink::kCompare, tuned_prefetch(plan, stripe.length)});
}

void multiply_checksums(const CodingPlan& plan, const Stripe& stripe, size_t block, Crc32c crc32c,
                        uint32_t* results) {
  const size_t source_count = plan.sources().size();
  const size_t shard_count = source_count + plan.targets().size();
  const size_t blocks = stripe.length / block + (stripe.length % block == 0 ? 0 : 1);
  const Shards shards = locate(plan, stripe);
  const Work work = {Sink::kStore, tuned_prefetch(plan, stripe.length)};
  uint32_t crcs[kShardsMax] = {};
  size_t at = 0;
  for (size_t b = 0; b < blocks; b += 1) {
    const size_t end = at + std::min(block, stripe.length - at);
    while (at < end) {
      const size_t size = std::min(kChunkBytes, end - at);
      run_range(plan, shards, at, size, work);
      for (size_t i = 0; i < shard_count; i += 1) {
        const uint8_t* shard =
            i < source_count ? shards.sources[i] : shards.targets[i - source_count];
        crcs[i] = crc32c(shard + at, size, crcs[i]);
      }
      at += size;
    }
    for (size_t i = 0; i < shard_count; i += 1) {
      results[i * blocks + b] = crcs[i];
      crcs[i] = 0;
    }
  }
}

}  // namespace themis::kernel
