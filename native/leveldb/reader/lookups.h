// Gets of the newest versions of several keys.
#pragma once

#include "sources.h"

namespace themis::store {

struct Lookup {
  Slice key;
  Found found;

  // The progress of `look_up`.
  uint32_t hash;
  const FileMetaData* table;
  CachedNode* leaf;
  CachedBlock* block;
};

// Sets `found` of each, or gives up. It takes each step for all keys before the next step, so that
// their misses of the processor's cache overlap. The sources are not those of a snapshot.
void look_up(const Sources& sources, Lookup* first, size_t count);

}  // namespace themis::store
