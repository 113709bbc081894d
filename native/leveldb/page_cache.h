// Reads a file only if the system has the bytes in memory. The file system decides the way:
//
//   RWF_NOWAIT   Linux, on ext4, XFS, Btrfs and others. The read itself fails instead of waiting.
//   mincore      Linux, on overlayfs and tmpfs, which refuse that flag. The read follows the
//                question, so it waits for the disk if the system evicts a page between the two.
//                Not under a seccomp filter.
//   none         All others. Every read fails, and threads fill the cache (reader/handover.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "../seccomp.h"
#include "../system.h"
#include "table_parity.h"

#if defined(THEMIS_LINUX) && defined(__LP64__)
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>

namespace themis::store {

class PageCache {
 public:
  // Not on the event loop. `descriptor` stays open for all reads, or is -1 for none.
  explicit PageCache(int descriptor) : descriptor_(descriptor) {
    if (descriptor < 0) return;
    char byte;
    if (read_without_waiting(kBeyondAnyFile, 1, &byte) == 0 || errno == EAGAIN) {
      way_ = Way::kNoWait;
    } else if (is_overlay_or_tmpfs() && !are_system_calls_filtered() && is_mincore_truthful() &&
               map()) {
      way_ = Way::kMincore;
    }
  }
  ~PageCache() {
    if (way_ != Way::kMincore) return;
    munmap(start_, bytes_);
    mappings -= 1;
  }
  PageCache(const PageCache&) = delete;
  void operator=(const PageCache&) = delete;

  // False unless it has read all bytes.
  bool read(uint64_t offset, size_t length, char* target) const {
    const auto all = static_cast<ssize_t>(length);
    if (way_ == Way::kNoWait) return read_without_waiting(offset, length, target) == all;
    return way_ == Way::kMincore && is_mapping_current() && is_resident(offset, length) &&
           read_at(descriptor_, target, length, offset) == all;
  }

  // Not on the event loop. Maps the file anew if `read` has found it changed. That takes a new
  // descriptor: overlayfs maps the copy that a descriptor was opened on.
  void refresh(const std::string& name) const {
    if (!is_stale_ || !is_stale_.exchange(false)) return;
    const int64_t changed = changed_ns();
    const int file = ::open(name.c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0) return;
    if (mmap(start_, bytes_, PROT_NONE, MAP_SHARED | MAP_FIXED, file, 0) != MAP_FAILED) {
      mapped_ns_ = changed;
    }
    ::close(file);
  }

 private:
  enum class Way { kNone, kNoWait, kMincore };

  static constexpr uint64_t kBeyondAnyFile = uint64_t{1} << 40;
  static constexpr size_t kReadPagesMax = 32;
  // A quarter of the mappings that Linux allows a process by default.
  static constexpr size_t kMappingsMax = 16 * 1024;
  static inline std::atomic<size_t> mappings{0};

  ssize_t read_without_waiting(uint64_t offset, size_t length, char* target) const {
    iovec part = {target, length};
    // Older C libraries have neither preadv2 nor the name of RWF_NOWAIT.
    constexpr int kNoWait = 8;
    return syscall(SYS_preadv2, descriptor_, &part, 1, offset, 0, kNoWait);
  }

  // Network and FUSE file systems may ask their server before they read a resident page.
  bool is_overlay_or_tmpfs() const {
    constexpr int kOverlayfs = 0x794c7630, kTmpfs = 0x01021994;
    struct statfs system;
    return fstatfs(descriptor_, &system) == 0 &&
           (system.f_type == kOverlayfs || system.f_type == kTmpfs);
  }

  // Linux calls every page resident if the process neither owns the file nor may write it, and
  // some sandboxes always do. A page beyond the end of the file shows that.
  bool is_mincore_truthful() const {
    void* const page = mmap(nullptr, 1, PROT_NONE, MAP_SHARED, descriptor_, kBeyondAnyFile);
    if (page == MAP_FAILED) return false;
    unsigned char state = 1;
    const bool is_absent = mincore(page, 1, &state) == 0 && (state & 1) == 0;
    munmap(page, 1);
    return is_absent;
  }

  // Nothing touches the mapping, so it takes no memory, and a bad sector raises no signal. It does
  // take address space, which a process with a limit needs for its heaps.
  bool map() {
    rlimit space;
    if (getrlimit(RLIMIT_AS, &space) != 0 || space.rlim_cur != RLIM_INFINITY) return false;
    const off_t bytes = lseek(descriptor_, 0, SEEK_END);
    if (bytes <= 0) return false;
    void* const start = ++mappings > kMappingsMax
                            ? MAP_FAILED
                            : mmap(nullptr, bytes, PROT_NONE, MAP_SHARED, descriptor_, 0);
    if (start == MAP_FAILED) {
      mappings -= 1;
      return false;
    }
    start_ = static_cast<char*>(start);
    bytes_ = static_cast<size_t>(bytes);
    mapped_ns_ = changed_ns();
    return true;
  }

  // The time of the file's last change, also of its links. Older C libraries have no fstat.
  int64_t changed_ns() const {
    struct stat file;
    if (syscall(SYS_fstat, descriptor_, &file) != 0) return -1;
    return int64_t{file.st_ctim.tv_sec} * 1'000'000'000 + file.st_ctim.tv_nsec;
  }

  // A link or a write makes overlayfs copy a file out of the container's image. Reads then go to
  // the copy, while the mapping still shows the pages of the image.
  bool is_mapping_current() const {
    if (changed_ns() == mapped_ns_) return true;
    is_stale_ = true;
    return false;
  }

  bool is_resident(uint64_t offset, size_t length) const {
    if (offset > bytes_ || length > bytes_ - offset) return false;
    const uint64_t first = offset - offset % page_bytes_;
    const size_t bytes = offset + length - first;
    const size_t pages = (bytes + page_bytes_ - 1) / page_bytes_;
    unsigned char states[kReadPagesMax];
    if (pages > kReadPagesMax || mincore(start_ + first, bytes, states) != 0) return false;
    return std::all_of(states, states + pages, [](unsigned char state) { return state & 1; });
  }

  const int descriptor_;
  const size_t page_bytes_ = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  Way way_ = Way::kNone;
  char* start_ = nullptr;
  size_t bytes_ = 0;
  mutable std::atomic<int64_t> mapped_ns_{0};
  mutable std::atomic<bool> is_stale_{false};
};

}  // namespace themis::store

#else

namespace themis::store {

struct PageCache {
  explicit PageCache(int) {}
  bool read(uint64_t, size_t, char*) const { return false; }
  void refresh(const std::string&) const {}
};

}  // namespace themis::store
#endif
