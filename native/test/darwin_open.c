// Preloaded, it gives open(2) of Linux the flags of macOS that Themis depends on.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

// O_SHLOCK and O_EXLOCK: "a lock with flock(2) semantics". Linux does not use these bits.
enum { kSharedLock = 0x10, kExclusiveLock = 0x20, kLocks = kSharedLock | kExclusiveLock };

int open(const char* path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  const int mode = (flags & O_CREAT) != 0 ? va_arg(rest, int) : 0;
  va_end(rest);
  // macOS has no such flag, and Themis reports that with this error.
  if ((flags & O_DIRECT) != 0) {
    errno = EINVAL;
    return -1;
  }
  const int descriptor = syscall(SYS_openat, AT_FDCWD, path, flags & ~kLocks, mode);
  if (descriptor < 0 || (flags & kLocks) == 0) return descriptor;
  const int kind = (flags & kExclusiveLock) != 0 ? LOCK_EX : LOCK_SH;
  if (flock(descriptor, kind | ((flags & O_NONBLOCK) != 0 ? LOCK_NB : 0)) == 0) return descriptor;
  const int refusal = errno;
  close(descriptor);
  errno = refusal;
  return -1;
}

int open64(const char* path, int flags, ...) __attribute__((alias("open")));
