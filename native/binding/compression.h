// Snappy, which LevelDB's sources bring along, for the frames of large values.
#pragma once

#include <napi.h>

namespace themis::binding {

// Adds `snappy`:
//   compress(bytes)              a new Buffer with one Snappy block
//   decompress(block, target)    false unless the block is sound and fills `target` exactly
void add_compression(Napi::Env env, Napi::Object exports);

}  // namespace themis::binding
