// Writes to several files at the same time, which one thread of node:fs cannot do.
#pragma once

#include <napi.h>

namespace themis::binding {

// Adds, on Linux only:
//   writeFiles(descriptors, positions, sources) => for each file, the bytes written or -errno
// File i gets one pwritev of the Uint8Arrays in sources[i]. The call blocks until all return.
void add_file_writes(Napi::Env env, Napi::Object exports);

}  // namespace themis::binding
