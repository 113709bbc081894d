// The file calls of POSIX that the addon uses, over Win32. In themis::store they hide those of
// MinGW's C library, which take no UTF-8 or long paths, and let nobody delete an open file.
//
// Paths are absolute. A descriptor is a HANDLE, of which only 32 bits are significant. A failed
// call returns -1 with errno set.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <string>
#include <vector>

// No handle is inherited, and on Windows Themis makes no symbolic links.
#define O_CLOEXEC 0
#define O_NOFOLLOW 0

namespace themis::store {

static_assert(sizeof(off_t) == 8);

// A flag of `open`: until the close, every other open of the file fails with EBUSY.
inline constexpr int kExclusive = 0x10000000;

int open(const char* path, int flags, int mode = 0);
int close(int descriptor);
ssize_t pread(int descriptor, void* target, size_t length, off_t offset);
ssize_t pwrite(int descriptor, const void* bytes, size_t length, off_t offset);
off_t lseek(int descriptor, off_t offset, int whence);
int ftruncate(int descriptor, off_t length);
// Both also flush the drive's cache.
int fsync(int descriptor);
int fdatasync(int descriptor);
// Tests only whether the path exists.
int access(const char* path, int mode);
int link(const char* from, const char* to);
int rename(const char* from, const char* to);
int unlink(const char* path);
int mkdir(const char* path);
int rmdir(const char* path);

int list_folder(const std::string& path, std::vector<std::string>& names);
int sync_folder(const std::string& path);
// From now on, the unwritten parts of the file take no space.
int make_sparse(const std::string& path);

}  // namespace themis::store
