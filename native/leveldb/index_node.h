// Reads a node of an index tree. index_tree.h has its format.
#pragma once

#include <algorithm>

#include "leveldb.h"
#include "memtable_index.h"
#include "table/format.h"

namespace themis::store {

using leveldb::BlockHandle;
using leveldb::DecodeFixed32;
using leveldb::DecodeFixed64;
using leveldb::Slice;

inline constexpr size_t kHeights = 16;
inline constexpr size_t kNodeHeaderBytes = 21;
inline constexpr size_t kChildBytes = 12;
inline constexpr size_t kStampBytes = 4;
inline constexpr uint32_t kWholeKey = 1u << 31;
inline constexpr int kFilterProbes = 6;
// Sorts before the tags of all versions of a key.
inline constexpr uint64_t kNewestTag = UINT64_MAX;

// Whether `probe` is true for all bits of a key, each given as a byte's index and a mask.
template <typename Probe>
bool probe_filter(uint32_t hash, size_t filter_bytes, Probe probe) {
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  uint64_t mixed = hash;
  for (int i = 0; i < kFilterProbes; i += 1) {
    mixed = (mixed ^ (mixed >> 29)) * kGoldenRatio;
    const uint64_t bit = ((mixed >> 32) * (filter_bytes * 8)) >> 32;
    if (!probe(bit / 8, 1 << (bit % 8))) return false;
  }
  return true;
}

inline size_t shared_bytes(Slice one, Slice other) {
  const size_t most = std::min(one.size(), other.size());
  return std::mismatch(one.data(), one.data() + most, other.data()).first - one.data();
}

// A view of a node's bytes.
struct Node {
  uint32_t count() const { return DecodeFixed32(bytes + 8); }
  uint32_t filter_bytes() const { return DecodeFixed32(bytes + 16); }
  uint8_t height() const { return static_cast<uint8_t>(bytes[20]); }
  Slice prefix() const { return Slice(entry(count()), DecodeFixed32(bytes + 12)); }
  size_t size() const {
    return prefix().data() - bytes + prefix().size() + bound_start(count()) + filter_bytes();
  }

  BlockHandle child(uint32_t at) const {
    const uint32_t start = at == 0 ? 0 : DecodeFixed32(entry(at - 1));
    BlockHandle handle;
    handle.set_offset(DecodeFixed64(bytes) + start);
    handle.set_size(DecodeFixed32(entry(at)) - start - leveldb::kBlockTrailerSize);
    return handle;
  }
  Slice stamp(uint32_t at) const { return Slice(entry(at) + 8, kStampBytes); }

  // The first child whose bound admits a version of a key; count() if there is none.
  uint32_t find(Slice user_key, uint64_t tag) const {
    const Slice shared = prefix();
    Slice rest = user_key;
    if (!rest.starts_with(shared)) return rest.compare(shared) < 0 ? 0 : count();
    rest.remove_prefix(shared.size());
    const char* const bounds = shared.data() + shared.size();
    uint32_t low = 0, high = count();
    while (low < high) {
      const uint32_t at = (low + high) / 2, start = bound_start(at);
      const bool is_whole = is_whole_key(at);
      const Slice bound(bounds + start, bound_start(at + 1) - start - (is_whole ? kTagBytes : 0));
      const int order = rest.compare(bound);
      // The versions of a key descend.
      const bool admits = order < 0 || (order == 0 && is_whole &&
                                        tag >= DecodeFixed64(bound.data() + bound.size()));
      if (admits) high = at;
      else low = at + 1;
    }
    return low;
  }

  bool may_have(uint32_t hash) const {
    const char* const filter = prefix().data() + prefix().size() + bound_start(count());
    return probe_filter(hash, filter_bytes(),
                        [filter](size_t at, int mask) { return (filter[at] & mask) != 0; });
  }

  // A block of another kind passes its checksum too, as when a table has another table's file.
  bool is_well_formed(uint64_t size) const {
    if (size < kNodeHeaderBytes || count() == 0 || height() >= kHeights) return false;
    const uint64_t entries_end = kNodeHeaderBytes + uint64_t{count()} * kChildBytes;
    if (entries_end > size || (height() == 0 && filter_bytes() == 0)) return false;
    for (uint32_t at = 0; at < count(); at += 1) {
      if (bound_start(at + 1) < bound_start(at) + (is_whole_key(at) ? kTagBytes : 0)) return false;
    }
    return entries_end + prefix().size() + bound_start(count()) + filter_bytes() == size;
  }

  const char* entry(uint32_t at) const { return bytes + kNodeHeaderBytes + at * kChildBytes; }
  bool is_whole_key(uint32_t at) const { return (DecodeFixed32(entry(at) + 4) & kWholeKey) != 0; }
  uint32_t bound_start(uint32_t at) const {
    return at == 0 ? 0 : DecodeFixed32(entry(at - 1) + 4) & ~kWholeKey;
  }

  const char* bytes;
};

}  // namespace themis::store
