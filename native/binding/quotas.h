// Quotas of open files, which statfs does not count and node:fs cannot ask for.
#pragma once

#include <napi.h>

namespace themis::binding {

// Adds, on Linux only:
//   subvolume(descriptor) => "<file system>/<subvolume>" on btrfs, undefined elsewhere
//   userQuotas(descriptor) => [limit, use, ...] in bytes, of the process's user and group;
//                             empty under a seccomp filter
void add_quotas(Napi::Env env, Napi::Object exports);

}  // namespace themis::binding
