// Control over the memory of the process that JavaScript lacks.
#pragma once

#include <napi.h>

namespace themis::binding {

// Adds:
//   addCacheSharers(change)  adds -1, 0 or 1 to the users of the process's budget for caches, and
//                            returns their number; those of a thread that ends are subtracted
// On Linux and macOS:
//   discard(bytes)           the whole pages within a Uint8Array take no memory until they are
//                            written again; their contents are undefined
// On Linux:
//   preferHugePages(bytes)   pages of a Uint8Array that are yet to be written are huge, if possible
void add_pages(Napi::Env env, Napi::Object exports);

}  // namespace themis::binding
