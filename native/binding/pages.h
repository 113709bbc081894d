// Returns the pages of a buffer to the system, which JavaScript can do only by dropping all of it.
#pragma once

#include <napi.h>

namespace themis::binding {

// Adds, on Linux and macOS:
//   discard(bytes)   the whole pages within a Uint8Array take no memory until they are written
//                    again; their contents are undefined
void add_pages(Napi::Env env, Napi::Object exports);

}  // namespace themis::binding
