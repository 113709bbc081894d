// LevelDB for JavaScript: handles, snapshots and scans by number, and calls that run in a thread
// and resolve a promise. leveldb/store.h describes the layout of entries.
#pragma once

#include <napi.h>

namespace themis::binding {

struct Level;  // an open handle

// Adds `level`, an object with the functions.
void add_level(Napi::Env env, Napi::Object exports);

}  // namespace themis::binding
