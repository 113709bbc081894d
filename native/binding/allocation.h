// Reserves the blocks of a file without writing them, which node:fs cannot do.
#pragma once

#include <napi.h>

namespace themis::binding {

// Adds, on Linux only:
//   allocate(descriptor, length) => whether the file now has blocks for its first `length` bytes
void add_allocation(Napi::Env env, Napi::Object exports);

}  // namespace themis::binding
