// The rare steps of a vector pass, shared by all instruction sets: its last bytes, and the search
// for the byte at which a target differs.
#include "coding_build.h"

namespace themis::kernel {

size_t run_on_copies(RunPass run, size_t rows, size_t step, const CodingPass& pass, size_t at,
                     size_t length) {
  alignas(kLine) uint8_t sources[kPassSourcesMax][kStepMax];
  alignas(kLine) uint8_t sums[kPassRowsMax][kStepMax];
  const uint8_t* source_list[kPassSourcesMax];
  uint8_t* sum_list[kPassRowsMax];
  for (size_t i = 0; i < pass.source_count; i += 1) {
    std::memset(sources[i], 0, step);
    std::memcpy(sources[i], pass.sources[i] + at, length);
    source_list[i] = sources[i];
  }
  for (size_t row = 0; row < rows; row += 1) {
    std::memset(sums[row], 0, step);
    if (pass.initial != nullptr) std::memcpy(sums[row], pass.initial[row] + at, length);
    sum_list[row] = sums[row];
  }
  run({source_list, pass.source_count, sum_list, sum_list, pass.tables, step, Sink::kStore,
       {0, 0}});
  size_t lowest = kNoDifference;
  for (size_t row = 0; row < rows; row += 1) {
    if (pass.sink == Sink::kCompare) {
      for (size_t i = 0; i < length && at + i < lowest; i += 1) {
        if (sums[row][i] != pass.targets[row][at + i]) lowest = at + i;
      }
      continue;
    }
    std::memcpy(pass.targets[row] + at, sums[row], length);
  }
  return lowest;
}

}  // namespace themis::kernel
