// Memory for a cache, straight from the system, to which it also returns. malloc would keep it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "../../system.h"

#if defined(THEMIS_LINUX) || defined(THEMIS_DARWIN)
#include <sys/mman.h>
#endif
#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#endif

namespace themis::store {

// Tells AddressSanitizer which parts of a chunk are allocated.
inline void mark_allocated([[maybe_unused]] void* start, [[maybe_unused]] size_t bytes,
                           [[maybe_unused]] bool is_allocated) {
#ifdef __SANITIZE_ADDRESS__
  (is_allocated ? __asan_unpoison_memory_region : __asan_poison_memory_region)(start, bytes);
#endif
}

// In small pages, a random read of a large cache misses the processor's TLB as well as its caches.
inline constexpr size_t kHugePageBytes = 2 * 1024 * 1024;

class Chunk {
 public:
  Chunk() = default;
  // `bytes` is a power of two, and a page at least. Without memory it aborts, as `new` does.
  explicit Chunk(size_t bytes) : start_(map(bytes)), bytes_(bytes) {
    mark_allocated(start_, bytes_, false);
  }
  Chunk(Chunk&& other) { *this = std::move(other); }
  void operator=(Chunk&& other) {
    std::swap(start_, other.start_);
    std::swap(bytes_, other.bytes_);
  }
  ~Chunk() {
    if (start_ == nullptr) return;
    mark_allocated(start_, bytes_, true);
    unmap(start_, bytes_);
  }

  char* start() const { return start_; }
  size_t bytes() const { return bytes_; }

 private:
#if defined(THEMIS_LINUX) || defined(THEMIS_DARWIN)
  static char* map(size_t bytes) {
    // A huge page begins at a multiple of its size.
    const size_t extra = bytes >= kHugePageBytes ? kHugePageBytes : 0;
    void* const mapped =
        mmap(nullptr, bytes + extra, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANON, -1, 0);
    if (mapped == MAP_FAILED) std::abort();
    if (extra == 0) return static_cast<char*>(mapped);
    const size_t before = -reinterpret_cast<uintptr_t>(mapped) % kHugePageBytes;
    char* const start = static_cast<char*>(mapped) + before;
    if (before > 0) munmap(mapped, before);
    munmap(start + bytes, extra - before);
#ifdef THEMIS_LINUX
    // Where huge pages are turned off, this fails and the pages stay small.
    madvise(start, bytes, MADV_HUGEPAGE);
#endif
    return start;
  }
  static void unmap(char* start, size_t bytes) { munmap(start, bytes); }
#else
  // The heap of Windows returns large blocks to the system.
  static char* map(size_t bytes) { return new char[bytes]; }
  static void unmap(char* start, size_t) { delete[] start; }
#endif

  char* start_ = nullptr;
  size_t bytes_ = 0;
};

}  // namespace themis::store
