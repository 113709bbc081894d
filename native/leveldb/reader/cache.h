// The memory of a reader's index nodes and blocks. An item hangs in a slot of its parent, so a hit
// follows pointers, and takes no lock, hash or allocation. Tables never change, so no write
// invalidates an item.
//
// Eviction is CLOCK. Invariants: an item outlives its children; items are freed only between reads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <new>

namespace themis::store {

// The start of one allocation by `operator new`.
struct CachedItem {
  CachedItem* older = this;
  CachedItem* newer = this;
  CachedItem* parent = nullptr;
  CachedItem** slot = nullptr;
  uint32_t bytes = 0;
  uint16_t cached_children = 0;
  bool is_used = false;
};

class ItemCache {
 public:
  ItemCache() = default;
  ItemCache(const ItemCache&) = delete;
  void operator=(const ItemCache&) = delete;
  ~ItemCache() {
    while (ring_.newer != &ring_) operator delete(unlink(ring_.newer));
  }

  size_t bytes() const { return bytes_; }

  // `parent` is null for the root of a table.
  void add(CachedItem* item, CachedItem* parent, CachedItem*& slot) {
    item->parent = parent;
    item->slot = &slot;
    slot = item;
    if (parent != nullptr) parent->cached_children += 1;
    bytes_ += item->bytes + kMallocBytes;
    link(item);
  }

  // The item has no cached children.
  void erase(CachedItem* item) {
    *item->slot = nullptr;
    if (item->parent != nullptr) item->parent->cached_children -= 1;
    bytes_ -= item->bytes + kMallocBytes;
    operator delete(unlink(item));
  }

  // Takes a bounded time, in which it can free more than one read adds.
  void trim(size_t bytes_max) {
    for (size_t step = 0; bytes_ > bytes_max && step < kStepsMax; step += 1) {
      CachedItem* oldest = ring_.newer;
      if (oldest->cached_children > 0 || (oldest->is_used && step < kSecondChancesMax)) {
        oldest->is_used = false;
        link(unlink(oldest));
      } else {
        erase(oldest);
      }
    }
  }

 private:
  static constexpr size_t kMallocBytes = 16, kStepsMax = 2048, kSecondChancesMax = 256;

  void link(CachedItem* item) {
    item->older = ring_.older;
    item->newer = &ring_;
    ring_.older->newer = item;
    ring_.older = item;
  }

  static CachedItem* unlink(CachedItem* item) {
    item->older->newer = item->newer;
    item->newer->older = item->older;
    return item;
  }

  // Lies between the newest item and the oldest.
  CachedItem ring_;
  size_t bytes_ = 0;
};

}  // namespace themis::store
