// Keys in two parts, as cached blocks store them, and the entries that the reader finds.
#pragma once

#include <algorithm>
#include <cstring>

#include "../internals.h"

namespace themis::store {

using leveldb::Slice;

struct SplitKey {
  size_t size() const { return prefix.size() + rest.size(); }
  // Returns the end of the copy.
  char* copy_to(char* target) const {
    std::memcpy(target, prefix.data(), prefix.size());
    std::memcpy(target + prefix.size(), rest.data(), rest.size());
    return target + size();
  }

  Slice prefix, rest;
};

inline int compare(SplitKey one, SplitKey other) {
  if (one.prefix.size() > other.prefix.size()) return -compare(other, one);
  if (const int order = std::memcmp(one.prefix.data(), other.prefix.data(), one.prefix.size())) {
    return order;
  }
  other.prefix.remove_prefix(one.prefix.size());
  if (!one.rest.starts_with(other.prefix)) return one.rest.compare(other.prefix);
  one.rest.remove_prefix(other.prefix.size());
  return one.rest.compare(other.rest);
}

// The head of a key is its first 8 bytes as a big-endian number, padded with zeros. Keys with
// different heads are ordered as their heads are.
inline constexpr size_t kHeadBytes = 8;

// Reads 8 bytes, also of a shorter key.
inline uint64_t head_of_padded(const char* key, size_t length) {
  const uint64_t head = __builtin_bswap64(leveldb::DecodeFixed64(key));
  return length >= kHeadBytes ? head : head & ~(UINT64_MAX >> (8 * length));
}

inline uint64_t head_of(Slice key) {
  if (key.size() >= kHeadBytes) return head_of_padded(key.data(), kHeadBytes);
  uint64_t head = 0;
  for (size_t at = 0; at < key.size(); at += 1) {
    head |= uint64_t{static_cast<uint8_t>(key[at])} << (56 - 8 * at);
  }
  return head;
}

// The version of a key in one memtable or table.
struct Found {
  enum Kind : uint8_t { kAbsent, kDeleted, kValue } kind = kAbsent;
  Slice value;
};

inline void prefetch(const void* start, size_t bytes) {
  constexpr size_t kLineBytes = 64;
  for (size_t at = 0; at < bytes; at += kLineBytes) {
    __builtin_prefetch(reinterpret_cast<const void*>(reinterpret_cast<uintptr_t>(start) + at));
    // GCC drops a loop that only prefetches.
    __asm__ volatile("");
  }
}

}  // namespace themis::store
