// Tests of the memory of the reader's cache, with items that carry a pattern.
#include <cstring>
#include <fstream>
#include <random>

#include "../leveldb/reader/cache.h"
#include "leveldb_fixture.h"

namespace {

using namespace themis::test;
using themis::store::CachedItem;
using themis::store::ItemCache;

constexpr size_t KiB = 1024, MiB = 1024 * KiB;

char* pattern_of(CachedItem& item) { return reinterpret_cast<char*>(&item.child(item.children)); }
char* end_of(CachedItem& item) { return reinterpret_cast<char*>(&item) + item.bytes; }

CachedItem* add(ItemCache& cache, CachedItem* parent, CachedItem*& slot, uint16_t children,
                size_t pattern_bytes, char pattern) {
  const size_t bytes = sizeof(CachedItem) + children * sizeof(CachedItem*) + pattern_bytes;
  const themis::store::LooseItem<CachedItem> item(new (operator new(bytes)) CachedItem);
  item->bytes = static_cast<uint32_t>(bytes);
  item->children = children;
  std::fill_n(&item->child(0), children, nullptr);
  std::memset(pattern_of(*item), pattern, pattern_bytes);
  return cache.add(*item, parent, slot);
}

// Checks a tree's links and patterns, and returns its bytes. An item's pattern is its position.
size_t check_tree(CachedItem* parent, CachedItem*& slot, char pattern) {
  if (slot == nullptr) return 0;
  CachedItem& item = *slot;
  CHECK(item.parent == parent && item.slot == &slot);
  const size_t pattern_bytes = end_of(item) - pattern_of(item);
  CHECK(std::string(pattern_of(item), pattern_bytes) == std::string(pattern_bytes, pattern));
  size_t bytes = item.bytes, cached = 0;
  for (uint32_t at = 0; at < item.children; at += 1) {
    cached += item.child(at) != nullptr;
    bytes += check_tree(&item, item.child(at), static_cast<char>(at));
  }
  CHECK(item.cached_children == cached);
  return bytes;
}

// Blocks of 4,000 bytes without a parent.
struct Blocks {
  explicit Blocks(size_t bytes) : slots(bytes / (4 * KiB)) {
    for (CachedItem*& slot : slots) add(cache, nullptr, slot, 0, 4000, 0);
  }

  void trim_fully(size_t bytes_max) {
    for (size_t calls = 0; calls < slots.size(); calls += 1) cache.trim(bytes_max);
  }

  std::vector<CachedItem*> slots;
  ItemCache cache;
};

// The pages that have held these blocks, and that the process still has.
struct Pages {
  explicit Pages(const Blocks& blocks) {
    for (CachedItem* item : blocks.slots) starts.push_back(reinterpret_cast<uintptr_t>(item));
  }

  size_t mapped_bytes() const {
    const auto page = static_cast<uintptr_t>(sysconf(_SC_PAGESIZE));
    unsigned char is_resident = 0;
    return 4 * KiB * std::count_if(starts.begin(), starts.end(), [&](uintptr_t start) {
      return mincore(reinterpret_cast<void*>(start / page * page), 1, &is_resident) == 0;
    });
  }

  std::vector<uintptr_t> starts;
};

bool asks_for_huge_pages(const void* address) {
  std::ifstream maps("/proc/self/smaps");
  const auto wanted = reinterpret_cast<unsigned long>(address);
  bool is_inside = false;
  for (std::string line; std::getline(maps, line);) {
    unsigned long from = 0, to = 0;
    if (std::sscanf(line.c_str(), "%lx-%lx", &from, &to) == 2) {
      is_inside = from <= wanted && wanted < to;
    } else if (is_inside && line.rfind("VmFlags:", 0) == 0) {
      return line.find(" hg") != std::string::npos;
    }
  }
  return false;
}

CASE(trees_stay_whole_while_their_items_move) {
  constexpr uint16_t kChildren = 12;
  for (const size_t bytes_max : {size_t{0}, 40 * KiB, MiB, 64 * MiB}) {
    std::mt19937 random(bytes_max);
    ItemCache cache;
    CachedItem* roots[3] = {};
    for (int read = 0; read < 20'000; read += 1) {
      CachedItem *parent = nullptr, **slot = &roots[random() % 3];
      for (uint32_t height = 2, at = 0;; height -= 1) {
        // A few are longer than the least chunk, or than a huge page.
        const size_t most = random() % 5000 == 0 ? 5 * MiB : random() % 50 == 0 ? 70 * KiB : 5000;
        const uint16_t children = height > 0 ? kChildren : 0;
        if (*slot == nullptr) add(cache, parent, *slot, children, random() % most, at);
        else (*slot)->is_used = true;
        if (height == 0) break;
        parent = *slot;
        slot = &parent->child(at = random() % kChildren);
      }
      if (random() % 3 == 0) cache.erase(*slot);
      cache.trim(bytes_max);
      CHECK(cache.bytes() <= bytes_max);
      if (read % 200 != 0) continue;
      size_t bytes = 0;
      for (CachedItem*& root : roots) bytes += check_tree(nullptr, root, 0);
      CHECK(bytes <= cache.bytes());
    }
  }
}

CASE(used_items_outlive_the_others) {
  Blocks blocks(MiB);
  std::vector<CachedItem*> later(10 * blocks.slots.size());
  for (CachedItem*& slot : later) {
    for (size_t at = 0; at < blocks.slots.size(); at += 8) {
      CHECK(blocks.slots[at] != nullptr);
      blocks.slots[at]->is_used = true;
    }
    add(blocks.cache, nullptr, slot, 0, 4000, 0);
    blocks.cache.trim(MiB);
  }
  for (size_t at = 0; at < blocks.slots.size(); at += 1) {
    CHECK((blocks.slots[at] != nullptr) == (at % 8 == 0));
  }
}

CASE(memory_returns_when_the_cache_shrinks_or_ends) {
  auto blocks = std::make_unique<Blocks>(64 * MiB);
  const Pages pages(*blocks);
  CHECK(pages.mapped_bytes() == 64 * MiB);
  blocks->trim_fully(8 * MiB);
  CHECK(blocks->cache.bytes() > 7 * MiB && pages.mapped_bytes() <= 12 * MiB);
  blocks.reset();
  CHECK(pages.mapped_bytes() == 0);
}

CASE(scattered_erased_items_free_their_memory) {
  Blocks blocks(16 * MiB);
  for (size_t at = 0; at < blocks.slots.size(); at += 1) {
    if (at % 8 != 0) blocks.cache.erase(blocks.slots[at]);
  }
  blocks.trim_fully(SIZE_MAX);
  size_t bytes = 0;
  for (CachedItem*& slot : blocks.slots) bytes += check_tree(nullptr, slot, 0);
  CHECK(bytes > 2 * MiB - 64 * KiB && blocks.cache.bytes() < 3 * MiB);
}

CASE(only_a_large_cache_asks_for_huge_pages) {
  CHECK(!asks_for_huge_pages(Blocks(30 * MiB).slots.back()));
  const bool has_huge_pages = access("/sys/kernel/mm/transparent_hugepage", F_OK) == 0;
  CHECK(asks_for_huge_pages(Blocks(40 * MiB).slots.back()) == has_huge_pages);
}

}  // namespace

int main(int count, char** arguments) { return run_cases(count, arguments); }
