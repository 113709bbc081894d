// Glue of the calls that decide whether a file takes space: fallocate, and FSCTL_SET_SPARSE.
#include "allocation.h"

#include "../system.h"

#if defined(__MINGW32__)

#include "../windows/calls.h"
#include "arguments.h"

namespace themis::binding {

namespace {

Napi::Value make_sparse(const Napi::CallbackInfo& call) {
  if (!call[0].IsString()) return {call.Env(), refuse(call.Env(), "makeSparse takes (path)")};
  return Napi::Boolean::New(call.Env(), store::make_sparse(call[0].As<Napi::String>()) == 0);
}

}  // namespace

void add_allocation(Napi::Env env, Napi::Object exports) {
  exports.Set("makeSparse", Napi::Function::New<make_sparse>(env, "makeSparse"));
}

}  // namespace themis::binding

#elif !defined(THEMIS_LINUX)

namespace themis::binding {

void add_allocation(Napi::Env, Napi::Object) {}

}  // namespace themis::binding

#else

#include <fcntl.h>

#include <climits>

#include "arguments.h"

namespace themis::binding {

namespace {

napi_value allocate(napi_env env, napi_callback_info info) {
  napi_value values[2];
  size_t count = 2;
  uint64_t descriptor = 0;
  uint64_t length = 0;
  if (napi_get_cb_info(env, info, &count, values, nullptr, nullptr) != napi_ok || count < 2 ||
      !read_integer(env, values[0], INT_MAX, descriptor) ||
      !read_integer(env, values[1], INT_MAX, length)) {
    return refuse(env, "allocate takes (descriptor, length)");
  }
  const int status = fallocate(static_cast<int>(descriptor), 0, 0, static_cast<off_t>(length));
  napi_value result = nullptr;
  napi_get_boolean(env, status == 0, &result);
  return result;
}

}  // namespace

void add_allocation(Napi::Env env, Napi::Object exports) {
  napi_value function = nullptr;
  const napi_status status =
      napi_create_function(env, "allocate", NAPI_AUTO_LENGTH, allocate, nullptr, &function);
  NAPI_THROW_IF_FAILED_VOID(env, status);
  exports.Set("allocate", Napi::Value(env, function));
}

}  // namespace themis::binding

#endif
