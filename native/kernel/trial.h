// A short trial on this host that chooses the settings of tuning.h. It takes under 1 MiB and about
// a tenth of a second on a 2 GHz Xeon, so it must not run on an event loop. Coding goes on
// meanwhile.
#pragma once

#include "coder.h"

namespace themis::kernel {

// Bytes of sources after which a trial is worth its time.
inline constexpr size_t kBytesBeforeTrial = 64 * 1024 * 1024;

// Counts the bytes that `coder` has coded, or with null whichever is the fastest. Returns true once
// in a process: when they reach kBytesBeforeTrial.
bool is_trial_due(const Coder* coder, size_t bytes);

// Chooses the prefetch distances of `coder`, which this CPU must run. With null it first chooses
// the fastest among the coders that pass their self-test.
void run_trial(const Coder* coder);

}  // namespace themis::kernel
