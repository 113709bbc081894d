// Reads parts of stripes directly into their targets: verifies the fragments, computes lost ones
// and decompresses frames. No JavaScript touches intact bytes.
#pragma once

#include <napi.h>

namespace themis::binding {

// volumeOpen, volumeClose and fragmentsRead; nothing where the system has no preadv.
// FragmentReads in src/runtime/kernel/fragment-reads.ts describes them.
void add_fragment_reads(Napi::Env env, Napi::Object exports);

}  // namespace themis::binding
