// Many small CRCs in one call. Consecutive ranges do not depend on each other, so an out-of-order
// CPU overlaps them; the price of a range is its throughput, not its latency.
#include "kernel.h"

namespace themis::kernel {

namespace {

bool inside(uint64_t offset, uint64_t length, size_t size) { return offset + length <= size; }

}  // namespace

bool crc32c_ranges(Crc32c crc32c, const uint8_t* bytes, size_t size, const uint32_t* ranges,
                   size_t count, uint32_t* results) {
  bool valid = true;
  for (size_t i = 0; i < count; i += 1) valid &= inside(ranges[2 * i], ranges[2 * i + 1], size);
  if (!valid) return false;
  const volatile uint32_t* shared = ranges;  // one read each, so the checked value is the used one
  for (size_t i = 0; i < count; i += 1) {
    const uint32_t offset = shared[2 * i];
    const uint32_t length = shared[2 * i + 1];
    if (!inside(offset, length, size)) return false;
    results[i] = crc32c(bytes + offset, length, 0);
  }
  return true;
}

}  // namespace themis::kernel
