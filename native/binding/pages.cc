// Glue of one system call, madvise, and of one counter.
#include "pages.h"

#include "../system.h"
#include "arguments.h"
#include "state.h"

#if defined(THEMIS_LINUX) || defined(THEMIS_DARWIN)
#include <sys/mman.h>
#include <unistd.h>
#endif

namespace themis::binding {

namespace {

napi_value only_argument(napi_env env, napi_callback_info info) {
  napi_value value = nullptr;
  size_t count = 1;
  return napi_get_cb_info(env, info, &count, &value, nullptr, nullptr) == napi_ok ? value : nullptr;
}

napi_value add_cache_sharers(napi_env env, napi_callback_info info) {
  int32_t change = 0;
  if (napi_get_value_int32(env, only_argument(env, info), &change) != napi_ok || change < -1 ||
      change > 1) {
    return refuse(env, "addCacheSharers takes -1, 0 or 1");
  }
  napi_value sharers = nullptr;
  napi_create_int32(env, state_of(env)->cache_sharers.add(change), &sharers);
  return sharers;
}

#if defined(THEMIS_LINUX) || defined(THEMIS_DARWIN)
template <int kAdvice>
napi_value advise(napi_env env, napi_callback_info info) {
  View<uint8_t> bytes;
  if (!read_view(env, only_argument(env, info), napi_uint8_array, bytes)) {
    return refuse(env, "discard and preferHugePages take a Uint8Array");
  }
  const auto mask = static_cast<uintptr_t>(sysconf(_SC_PAGESIZE)) - 1;
  const auto start = reinterpret_cast<uintptr_t>(bytes.data);
  const uintptr_t from = (start + mask) & ~mask, to = (start + bytes.length) & ~mask;
  // After a failure, as with locked pages, they merely stay as they are.
  if (from < to) madvise(reinterpret_cast<void*>(from), to - from, kAdvice);
  return nullptr;
}
#endif

void add(Napi::Env env, Napi::Object exports, const char* name, napi_callback call) {
  napi_value function = nullptr;
  const napi_status status =
      napi_create_function(env, name, NAPI_AUTO_LENGTH, call, nullptr, &function);
  NAPI_THROW_IF_FAILED_VOID(env, status);
  exports.Set(name, Napi::Value(env, function));
}

}  // namespace

void add_pages(Napi::Env env, Napi::Object exports) {
  add(env, exports, "addCacheSharers", add_cache_sharers);
#if defined(THEMIS_LINUX)
  add(env, exports, "discard", advise<MADV_DONTNEED>);
  add(env, exports, "preferHugePages", advise<MADV_HUGEPAGE>);
#elif defined(THEMIS_DARWIN)
  add(env, exports, "discard", advise<MADV_FREE>);
#endif
}

}  // namespace themis::binding
