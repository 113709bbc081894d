// A seccomp filter may kill the process at a system call that it does not list, and no call reads
// the list. So under any filter the addon makes only the calls of systemd's set @system-service.
#pragma once

#include "system.h"

#ifdef THEMIS_LINUX
#include <linux/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace themis {

// Of the calling thread, which may get a filter at any time.
inline bool are_system_calls_filtered() {
  return syscall(SYS_prctl, PR_GET_SECCOMP, 0, 0, 0, 0) != 0;
}

}  // namespace themis
#endif
