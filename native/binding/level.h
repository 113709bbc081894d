// LevelDB for JavaScript: handles, snapshots and scans by number, and calls that run in a thread
// and resolve a promise. leveldb/store.h describes the layout of entries.
#pragma once

#include <napi.h>

namespace themis::binding {

struct Level;  // an open handle

// The functions as an object; nothing where the addon was built without LevelDB.
void add_level(Napi::Env env, Napi::Object exports);

}  // namespace themis::binding
