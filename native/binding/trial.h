// Starts the trial of coders (kernel/trial.h) in a thread of libuv's pool when it is due.
#pragma once

#include <node_api.h>

#include "../kernel/coder.h"

namespace themis::binding {

// Counts `bytes` of sources for `coder`, or with null for the fastest one. Never fails: without a
// trial the defaults stay.
void count_for_trial(napi_env env, const kernel::Coder* coder, size_t bytes);

}  // namespace themis::binding
