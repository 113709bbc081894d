// Reads fragments in libuv's thread pool, directly into their targets, and verifies them there. No
// JavaScript touches intact bytes.
#pragma once

#include <napi.h>

namespace themis::binding {

// volumeOpen, volumeClose and fragmentsRead; nothing where the system has no preadv.
//
//   volumeOpen:    (path: string) => number; the file is opened with the first read
//   volumeClose:   (volume: number) => undefined; reads that run go on
//   fragmentsRead: (rows: Float64Array, rebuilds: Float64Array, clusterId: Uint8Array,
//                   targets: Uint8Array[], done: (failed: number[]) => void) => undefined
//
// A row is 10 numbers: volume, offset of the header in it, index of the target, offset in the
// target, bytes of data, bytes of a block, blob, stripe, number, digest. `failed` are the rows that
// could not be read or do not match; the contents of their targets are undefined.
//
// A rebuild makes lost fragments from rows that were read: the first row, how many rows, how many
// are lost, index of the target; for each lost one its offset in the target; the coefficients, a
// row of them for each lost one. When one of its rows fails, it is left out.
void add_fragment_reads(Napi::Env env, Napi::Object exports);

}  // namespace themis::binding
