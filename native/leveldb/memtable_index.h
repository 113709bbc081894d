// A hash index of the newest entry of each key in a memtable. A search of the skip list takes a
// microsecond, and most gets would make it only to find nothing.
//
// One thread adds, while any threads find. A finder may still read a table that was outgrown, so
// all tables last as long as the index.
#pragma once

#include <atomic>
#include <memory>

#include "leveldb/slice.h"
#include "util/coding.h"
#include "util/hash.h"

namespace themis::store {

// Sequence and type, at the end of an internal key.
inline constexpr size_t kTagBytes = 8;

// Part of the format of index trees, whose filters have it.
inline uint32_t hash_of(leveldb::Slice user_key) {
  constexpr uint32_t kHashSeed = 0x54484d53;
  return leveldb::Hash(user_key.data(), user_key.size(), kHashSeed);
}

// A view of the bytes that MemTable::Add writes.
class MemtableEntry {
 public:
  explicit MemtableEntry(const char* bytes) : key_(with_length(bytes)) {}

  leveldb::Slice key() const { return {key_.data(), key_.size() - kTagBytes}; }
  uint64_t sequence() const { return tag() >> 8; }
  bool is_deletion() const { return (tag() & 0xff) == 0; }
  leveldb::Slice value() const { return with_length(key_.data() + key_.size()); }

 private:
  static leveldb::Slice with_length(const char* at) {
    constexpr size_t kVarintBytesMax = 5;
    uint32_t length = 0;
    at = leveldb::GetVarint32Ptr(at, at + kVarintBytesMax, &length);
    return {at, length};
  }
  uint64_t tag() const { return leveldb::DecodeFixed64(key_.data() + key_.size() - kTagBytes); }

  leveldb::Slice key_;
};

class MemtableIndex {
 public:
  ~MemtableIndex() { delete table_.load(); }

  void add(const char* entry) {
    Table* table = table_.load(std::memory_order_relaxed);
    table->add(entry);
    if (table->keys < table->size / 4 * 3) return;
    Table* const larger = new Table(kGrowth * table->size, table);
    for (size_t at = 0; at < table->size; at += 1) {
      if (const char* kept = table->entries[at].load(std::memory_order_relaxed)) larger->add(kept);
    }
    table_.store(larger, std::memory_order_release);
  }

  // Null if the memtable lacks the key.
  const char* find(leveldb::Slice key, uint32_t hash) const {
    return table_.load(std::memory_order_acquire)->probe(key, hash).entry;
  }

 private:
  static constexpr size_t kFirstSize = 128, kGrowth = 4;

  // Open addressing. A miss reads only `marks`, which fit the processor's cache.
  struct Table {
    Table(size_t slots, Table* before)
        : size(slots),
          marks(new std::atomic<uint8_t>[slots]()),
          entries(new std::atomic<const char*>[slots]()),
          outgrown(before) {}

    struct Slot {
      size_t at;
      uint8_t mark;
      const char* entry;
    };

    // The slot of the key, or the free slot that it would take.
    Slot probe(leveldb::Slice key, uint32_t hash) const {
      const uint64_t mixed = hash * uint64_t{0x9e3779b97f4a7c15};
      const auto mark = static_cast<uint8_t>(mixed >> 56 | 1);
      for (size_t at = (mixed >> 32) & (size - 1);; at = (at + 1) & (size - 1)) {
        const uint8_t found = marks[at].load(std::memory_order_acquire);
        if (found == 0) return {at, mark, nullptr};
        if (found != mark) continue;
        const char* const entry = entries[at].load(std::memory_order_acquire);
        if (MemtableEntry(entry).key() == key) return {at, mark, entry};
      }
    }

    void add(const char* entry) {
      const leveldb::Slice key = MemtableEntry(entry).key();
      const Slot slot = probe(key, hash_of(key));
      if (slot.entry == nullptr) keys += 1;
      entries[slot.at].store(entry, std::memory_order_release);
      marks[slot.at].store(slot.mark, std::memory_order_release);
    }

    const size_t size;
    // Bits of the key's hash; 0 for a free slot.
    const std::unique_ptr<std::atomic<uint8_t>[]> marks;
    const std::unique_ptr<std::atomic<const char*>[]> entries;
    const std::unique_ptr<Table> outgrown;
    size_t keys = 0;
  };

  std::atomic<Table*> table_{new Table(kFirstSize, nullptr)};
};

}  // namespace themis::store
