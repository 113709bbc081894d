// Headers of fragments. Offsets as in the table of src/storage/device/fragment.ts; all is
// little-endian.
#include "fragment.h"

#include <cstring>

namespace themis::kernel {

namespace {

constexpr size_t kVersionAt = 8, kChecksumAt = 12, kDigestAt = 24, kIdentityAt = 32, kBlobAt = 48,
                 kStripeAt = 64, kNumberAt = 68, kMatrixAt = 71, kBytesAt = 76, kBlockBytesAt = 80,
                 kTableAt = 96, kCrcAt = kFragmentHeaderBytes - 4;

uint32_t read_u32(const uint8_t* bytes) {
  return uint32_t{bytes[0]} | uint32_t{bytes[1]} << 8 | uint32_t{bytes[2]} << 16 |
         uint32_t{bytes[3]} << 24;
}

uint64_t read_u64(const uint8_t* bytes) {
  return uint64_t{read_u32(bytes)} | uint64_t{read_u32(bytes + 4)} << 32;
}

size_t blocks_of(const Fragment& fragment) {
  return (size_t{fragment.bytes} + fragment.block_bytes - 1) / fragment.block_bytes;
}

}  // namespace

bool has_table(const Fragment& fragment) {
  return fragment.bytes > 0 && fragment.block_bytes > 0 &&
         blocks_of(fragment) <= (kCrcAt - kTableAt) / 4;
}

bool is_header_of(Crc32c crc32c, const uint8_t* header, const Fragment& wanted) {
  const size_t identity = kTableAt + 4 * blocks_of(wanted) - kIdentityAt;
  return std::memcmp(header, "THEMISFR", 8) == 0 && read_u32(header + kVersionAt) == 1 &&
         read_u32(header + kChecksumAt) == 1 && header[kMatrixAt] == 1 &&
         read_u32(header + kBytesAt) == wanted.bytes &&
         read_u32(header + kBlockBytesAt) == wanted.block_bytes &&
         std::memcmp(header + kIdentityAt, wanted.cluster_id, kClusterIdBytes) == 0 &&
         read_u64(header + kBlobAt) == wanted.blob &&
         read_u32(header + kStripeAt) == wanted.stripe && header[kNumberAt] == wanted.number &&
         read_u32(header + kDigestAt) == wanted.digest &&
         read_u32(header + kCrcAt) == crc32c(header, kCrcAt, 0) &&
         crc32c(header + kIdentityAt, identity, 0) == wanted.digest;
}

uint32_t block_checksum(const uint8_t* header, size_t block) {
  return read_u32(header + kTableAt + 4 * block);
}

}  // namespace themis::kernel
