// A data block as the reader caches it: the newest version of each key, laid out for binary search.
//
//   CachedBlock | prefix of all keys | 4 bytes of each key's rest | offsets | entries | padding
//   entry: bytes of the key's rest (u16; bit 15: a deletion) | that rest | value
#pragma once

#include <string>
#include <vector>

#include "cache.h"
#include "effort.h"
#include "record.h"

namespace themis::store {

// Lets a count pass over the records of a block without reading them again.
struct BlockSummary {
  uint64_t newest_version = 0;
  uint64_t first_expiry_ms = Record::kNever;
  enum : uint8_t { kUnknown, kSoundRecords, kOtherValues } content = kUnknown;
  bool has_deletions = false;
};

// Invariants: it has a key at least; its keys ascend strictly.
class CachedBlock : public CachedItem {
 public:
  int count() const { return count_; }
  // An older snapshot may need versions that the block has left out.
  leveldb::SequenceNumber newest_sequence() const { return newest_sequence_; }

  // 8 bytes are readable after the prefix, and after each rest.
  Slice prefix() const { return Slice(reinterpret_cast<const char*>(this + 1), prefix_bytes_); }
  Slice rest(int at) const { return Slice(entry(at) + sizeof(uint16_t), word(at) & ~kDeletion); }
  SplitKey key(int at) const { return {prefix(), rest(at)}; }
  bool is_deletion(int at) const { return (word(at) & kDeletion) != 0; }
  Found found(int at) const {
    const char* const value = rest(at).data() + rest(at).size();
    return {is_deletion(at) ? Found::kDeleted : Found::kValue, Slice(value, entry(at + 1) - value)};
  }

  struct Position {
    int at;
    bool is_equal;
  };
  // The first key that is not below `key`.
  Position lower_bound(Slice key) const;
  // Starts to fetch the memory that `lower_bound` will read last.
  void prefetch_entry(Slice key) const;

  const BlockSummary& summary(Effort& effort);

 private:
  friend class BlockDecoder;
  static constexpr uint16_t kDeletion = 0x8000;

  static size_t heads_at(size_t prefix_bytes) {
    return sizeof(CachedBlock) + (prefix_bytes + 3) / 4 * 4;
  }
  const char* start() const { return reinterpret_cast<const char*>(this); }
  const uint32_t* heads() const {
    return reinterpret_cast<const uint32_t*>(start() + heads_at(prefix_bytes_));
  }
  const uint16_t* offsets() const { return reinterpret_cast<const uint16_t*>(heads() + count_); }
  const char* entry(int at) const { return start() + offsets()[at]; }
  uint16_t word(int at) const {
    uint16_t word;
    std::memcpy(&word, entry(at), sizeof word);
    return word;
  }

  uint16_t count_ = 0, prefix_bytes_ = 0;
  leveldb::SequenceNumber newest_sequence_ = 0;
  BlockSummary summary_;
};

// Reads the uncompressed blocks of LevelDB. It trusts none of their bytes.
class BlockDecoder {
 public:
  // Null if the block is malformed, or too long for offsets of 16 bits.
  LooseItem<CachedBlock> decode(Slice block);
  // The newest version of one key. False if the block is malformed.
  bool search(Slice block, Slice key, Found& found);
  // The internal key of the first entry. Empty if the block is malformed.
  std::string first_key(Slice block);

 private:
  struct Entry {
    size_t key_at, key_bytes;
    Found found;
  };

  // Calls `visit` with each key and value until it returns false. False if the block is malformed.
  template <typename Visit>
  bool each_entry(Slice block, Visit visit);
  Slice key_of(const Entry& entry) const { return {keys_.data() + entry.key_at, entry.key_bytes}; }
  LooseItem<CachedBlock> lay_out(leveldb::SequenceNumber newest) const;

  // Reused from block to block.
  std::string key_, keys_;
  std::vector<Entry> entries_;
};

}  // namespace themis::store
