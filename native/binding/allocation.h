// Decides whether the unwritten blocks of a file take space, which node:fs cannot do.
#pragma once

#include <napi.h>

namespace themis::binding {

// Adds, on Linux only:
//   allocate(descriptor, length) => whether the file now has blocks for its first `length` bytes
// On Windows only:
//   makeSparse(path) => whether the file now takes space only where it is written
void add_allocation(Napi::Env env, Napi::Object exports);

}  // namespace themis::binding
