// Glue of one system call, madvise.
#include "pages.h"

#include "../system.h"

#if !defined(THEMIS_LINUX) && !defined(THEMIS_DARWIN)

namespace themis::binding {

void add_pages(Napi::Env, Napi::Object) {}

}  // namespace themis::binding

#else

#include <sys/mman.h>
#include <unistd.h>

#include "arguments.h"

namespace themis::binding {

namespace {

#ifdef THEMIS_DARWIN
constexpr int kAdvice = MADV_FREE;
#else
constexpr int kAdvice = MADV_DONTNEED;
#endif

napi_value discard(napi_env env, napi_callback_info info) {
  napi_value value = nullptr;
  size_t count = 1;
  View<uint8_t> bytes;
  if (napi_get_cb_info(env, info, &count, &value, nullptr, nullptr) != napi_ok || count < 1 ||
      !read_view(env, value, napi_uint8_array, bytes)) {
    return refuse(env, "discard takes a Uint8Array");
  }
  const auto mask = static_cast<uintptr_t>(sysconf(_SC_PAGESIZE)) - 1;
  const auto start = reinterpret_cast<uintptr_t>(bytes.data);
  const uintptr_t from = (start + mask) & ~mask, to = (start + bytes.length) & ~mask;
  // After a failure, as with locked pages, they merely stay in memory.
  if (from < to) madvise(reinterpret_cast<void*>(from), to - from, kAdvice);
  return nullptr;
}

}  // namespace

void add_pages(Napi::Env env, Napi::Object exports) {
  napi_value function = nullptr;
  const napi_status status =
      napi_create_function(env, "discard", NAPI_AUTO_LENGTH, discard, nullptr, &function);
  NAPI_THROW_IF_FAILED_VOID(env, status);
  exports.Set("discard", Napi::Value(env, function));
}

}  // namespace themis::binding

#endif
