// Appends items to the chunks, and moves or drops the oldest ones.
#include "cache.h"

#include <algorithm>
#include <cstring>

namespace themis::store {

namespace {

constexpr size_t kCacheLineBytes = 64;
constexpr size_t kChunkBytesMin = 64 * 1024;
// A chunk has at most this part of a larger cache, so huge pages begin at 32 MiB.
constexpr size_t kChunksMin = 16;
// The unused end of a chunk is shorter than an item.
constexpr size_t kItemsPerChunkMin = 8;
// Erased items may take this part of the cache before `trim` compacts it.
constexpr size_t kErasedPart = 4;
// The work of one `trim`: items and children that it visits, bytes that it copies for second
// chances, and bytes that it copies only to reach erased items.
constexpr size_t kStepsMax = 2048, kSecondChanceBytesMax = 512 * 1024, kCompactedBytesMax = 32768;

size_t room_of(const CachedItem& item) {
  return (item.bytes + kCacheLineBytes - 1) / kCacheLineBytes * kCacheLineBytes;
}

}  // namespace

CachedItem* ItemCache::add(const CachedItem& item, CachedItem* parent, CachedItem*& slot) {
  slot = append(item);
  slot->parent = parent;
  slot->slot = &slot;
  if (parent != nullptr) parent->cached_children += 1;
  return slot;
}

void ItemCache::erase(CachedItem* item) {
  *std::exchange(item->slot, nullptr) = nullptr;
  if (item->parent != nullptr) item->parent->cached_children -= 1;
  erased_bytes_ += room_of(*item);
  mark_allocated(item + 1, item->bytes - sizeof(CachedItem), false);
}

void ItemCache::trim(size_t bytes_max) {
  size_t moved_bytes = 0;
  for (size_t steps = 0; steps < kStepsMax; steps += 1) {
    const bool is_full = bytes_ > bytes_max;
    const bool is_sparse = erased_bytes_ > bytes_ / kErasedPart;
    if (!is_full && !(is_sparse && moved_bytes < kCompactedBytesMax)) return;
    auto* const oldest = reinterpret_cast<CachedItem*>(chunks_.front().chunk.start() + oldest_);
    if (oldest->slot != nullptr) {
      const bool has_chance = oldest->is_used && moved_bytes < kSecondChanceBytesMax;
      if (is_full) oldest->is_used = false;
      if (is_full && !has_chance && oldest->cached_children == 0) {
        erase(oldest);
      } else {
        moved_bytes += oldest->bytes;
        steps += oldest->cached_children / 8;
        move_to_end(oldest);
      }
    }
    drop_oldest(room_of(*oldest));
  }
}

CachedItem* ItemCache::append(const CachedItem& item) {
  const size_t room = room_of(item);
  if (chunks_.empty() || chunks_.back().end + room > chunks_.back().chunk.bytes()) {
    size_t wanted = chunk_bytes();
    while (wanted < std::max(room, std::min(room * kItemsPerChunkMin, kHugePageBytes))) wanted *= 2;
    Chunk spare = std::move(spare_);
    chunks_.push_back({spare.bytes() >= wanted ? std::move(spare) : Chunk(wanted), 0});
  }
  char* const start = chunks_.back().chunk.start() + chunks_.back().end;
  chunks_.back().end += room;
  bytes_ += room;
  mark_allocated(start, item.bytes, true);
  return static_cast<CachedItem*>(std::memcpy(start, &item, item.bytes));
}

size_t ItemCache::chunk_bytes() const {
  size_t bytes = kChunkBytesMin;
  while (bytes < kHugePageBytes && 2 * bytes * kChunksMin <= bytes_) bytes *= 2;
  return bytes;
}

// Leaves the original as an erased item.
void ItemCache::move_to_end(CachedItem* item) {
  CachedItem* const moved = *item->slot = append(*item);
  erased_bytes_ += room_of(*item);
  for (uint32_t at = 0; at < moved->children; at += 1) {
    CachedItem*& child = moved->child(at);
    if (child == nullptr) continue;
    child->parent = moved;
    child->slot = &child;
  }
}

// The oldest item is erased, and has this room.
void ItemCache::drop_oldest(size_t room) {
  Filled& first = chunks_.front();
  mark_allocated(first.chunk.start() + oldest_, room, false);
  bytes_ -= room;
  erased_bytes_ -= room;
  oldest_ += room;
  if (oldest_ < first.end) return;
  // The chunks of a cache that has shrunk are too large to keep.
  spare_ = first.chunk.bytes() <= 2 * chunk_bytes() ? std::move(first.chunk) : Chunk();
  chunks_.pop_front();
  oldest_ = 0;
}

}  // namespace themis::store
