// Glue of one system call, fallocate.
#include "allocation.h"

#ifndef __linux__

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
