// The addon's entry point. Glue and reads are in binding/, arithmetic in kernel/. Its state is per
// environment, so any number of threads may load it.
#include <napi.h>

#include "binding/allocation.h"
#include "binding/compression.h"
#include "binding/file_lock.h"
#include "binding/file_writes.h"
#include "binding/fragment_reads.h"
#include "binding/level.h"
#include "binding/pages.h"
#include "binding/quotas.h"
#include "binding/slabs.h"
#include "binding/state.h"
#include "binding/tiers.h"
#include "system.h"

#ifdef THEMIS_DARWIN
#include <dlfcn.h>
#endif

namespace {

#ifdef THEMIS_DARWIN
// LevelDB's threads outlive the thread that loaded the addon, so the addon must stay loaded. The
// linkers for macOS have no `-z nodelete`; a handle that is never closed has the same effect.
bool pin_module() {
  Dl_info module = {};
  return dladdr(reinterpret_cast<void*>(&pin_module), &module) != 0 &&
         dlopen(module.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE) != nullptr;
}
#endif

Napi::Object initialize(Napi::Env env, Napi::Object exports) {
#ifdef __MINGW32__
  // The first call of a delayed import resolves it, and dlltool's stub for that does not save the
  // floating-point registers. This is the one imported function that takes a double.
  Napi::Number::New(env, 0);
#endif
#ifdef THEMIS_DARWIN
  if (!pin_module()) {
    napi_throw_error(env, "ERR_DLOPEN_FAILED", "The addon cannot keep itself loaded");
    return exports;
  }
#endif
  if (!themis::binding::create_state(env)) {
    Napi::Error::New(env, "The addon's state cannot be created").ThrowAsJavaScriptException();
    return exports;
  }
  exports.Set("kernels", themis::binding::kernels(env));  // the tiers that run here, best first
  exports.Set("refused", themis::binding::refused(env));  // the tiers that do not, and why
  exports.Set("coders", themis::binding::coders(env));  // the same for Reed-Solomon coding
  exports.Set("refusedCoders", themis::binding::refused_coders(env));
  exports.Set("slabOpen", themis::binding::slab_open_function(env));
  exports.Set("slabClose", themis::binding::slab_close_function(env));
  themis::binding::add_fragment_reads(env, exports);
  themis::binding::add_file_lock(env, exports);
  themis::binding::add_pages(env, exports);
  themis::binding::add_allocation(env, exports);
  themis::binding::add_file_writes(env, exports);
  themis::binding::add_quotas(env, exports);
  themis::binding::add_level(env, exports);
  themis::binding::add_compression(env, exports);
  return exports;
}

}  // namespace

NODE_API_MODULE(themis, initialize)
