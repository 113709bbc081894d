// Verifies that bytes are the requested fragment. The format is that of
// src/storage/device/fragment.ts, and test/runtime/kernel/fragment-reads compares the two. No Node
// header, no system call.
#pragma once

#include "kernel.h"

namespace themis::kernel {

inline constexpr size_t kFragmentHeaderBytes = 4096;
inline constexpr size_t kClusterIdBytes = 16;

// The expected fragment. The digest covers its identity and the checksums of its blocks.
struct Fragment {
  uint8_t cluster_id[kClusterIdBytes];
  uint64_t blob;
  uint32_t stripe;
  uint8_t number;
  uint32_t digest;
  uint32_t bytes;        // of data, at least 1
  uint32_t block_bytes;  // under one checksum, at least 1
};

// True if the fragment's checksums fit its header.
bool has_table(const Fragment& fragment);

// True if the header is intact, in this version's format, and that of `wanted`, which must satisfy
// has_table.
bool is_header_of(Crc32c crc32c, const uint8_t* header, const Fragment& wanted);

// The checksum of a data block, from an intact header.
uint32_t block_checksum(const uint8_t* header, size_t block);

}  // namespace themis::kernel
