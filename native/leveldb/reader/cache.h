// The memory of a reader's index nodes and blocks. An item hangs in a slot of its parent, so a hit
// follows pointers, and takes no lock, hash or allocation. Tables never change, so no write
// invalidates an item.
//
// Items lie in a queue of chunks, in the order of their arrival. Eviction is CLOCK: the oldest item
// is dropped, or copied to the end of the queue if it was used. So items of all sizes share the
// memory without holes, and each chunk is freed when its last item has left.
//
// Invariants: an item outlives its children; items move and are freed only between reads.
#pragma once

#include <deque>
#include <memory>

#include "chunk.h"

namespace themis::store {

// The start of `bytes` bytes, which memcpy can move. The slots of an item's children follow it.
struct CachedItem {
  CachedItem*& child(uint32_t at) { return reinterpret_cast<CachedItem**>(this + 1)[at]; }

  CachedItem* parent = nullptr;
  // Null once the item is erased.
  CachedItem** slot = nullptr;
  uint32_t bytes = 0;
  uint16_t children = 0, cached_children = 0;
  bool is_used = false;
};

// An item outside the cache, in memory of `operator new`.
struct FreeItem {
  void operator()(CachedItem* item) const { operator delete(item); }
};
template <typename Item>
using LooseItem = std::unique_ptr<Item, FreeItem>;

class ItemCache {
 public:
  ItemCache() = default;
  ItemCache(const ItemCache&) = delete;
  void operator=(const ItemCache&) = delete;

  // With the erased items that `trim` has not reached. Up to three chunks come on top.
  size_t bytes() const { return bytes_; }

  // Puts a copy of the item into the slot. `parent` is null for the root of a table.
  CachedItem* add(const CachedItem& item, CachedItem* parent, CachedItem*& slot);
  // The item has no cached children.
  void erase(CachedItem* item);
  // Takes a bounded time, in which it can free more than one read adds.
  void trim(size_t bytes_max);

 private:
  struct Filled {
    Chunk chunk;
    size_t end;
  };

  CachedItem* append(const CachedItem& item);
  size_t chunk_bytes() const;
  void move_to_end(CachedItem* item);
  void drop_oldest(size_t room);

  std::deque<Filled> chunks_;
  // Offset of the oldest item in the first chunk.
  size_t oldest_ = 0;
  // Saves a full cache the system calls and page faults of a new chunk.
  Chunk spare_;
  size_t bytes_ = 0, erased_bytes_ = 0;
};

}  // namespace themis::store
