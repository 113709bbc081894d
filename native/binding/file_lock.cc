// Glue of one system call, fcntl(F_OFD_SETLK), over the whole of a file.
#include "file_lock.h"

#include "../system.h"

#ifndef THEMIS_LINUX

namespace themis::binding {

void add_file_lock(Napi::Env, Napi::Object) {}

}  // namespace themis::binding

#else

#include <fcntl.h>

#include <cerrno>
#include <climits>

#include "arguments.h"

namespace themis::binding {

namespace {

napi_value file_lock(napi_env env, napi_callback_info info) {
  napi_value values[2];
  size_t count = 2;
  uint64_t descriptor = 0;
  bool is_locked = false;
  if (napi_get_cb_info(env, info, &count, values, nullptr, nullptr) != napi_ok || count < 2 ||
      !read_integer(env, values[0], INT_MAX, descriptor) ||
      napi_get_value_bool(env, values[1], &is_locked) != napi_ok) {
    return refuse(env, "fileLock takes (descriptor, isLocked)");
  }
  struct flock whole = {};
  const int flags = fcntl(static_cast<int>(descriptor), F_GETFL);
  // The system refuses an exclusive lock where nothing can be written.
  const short locked = flags >= 0 && (flags & O_ACCMODE) == O_RDONLY ? F_RDLCK : F_WRLCK;
  whole.l_type = is_locked ? locked : F_UNLCK;
  whole.l_whence = SEEK_SET;
  const int status = fcntl(static_cast<int>(descriptor), F_OFD_SETLK, &whole);
  napi_value result = nullptr;
  napi_create_int32(env, status == 0 ? 0 : -errno, &result);
  return result;
}

}  // namespace

void add_file_lock(Napi::Env env, Napi::Object exports) {
  napi_value function = nullptr;
  const napi_status status =
      napi_create_function(env, "fileLock", NAPI_AUTO_LENGTH, file_lock, nullptr, &function);
  NAPI_THROW_IF_FAILED_VOID(env, status);
  exports.Set("fileLock", Napi::Value(env, function));
}

}  // namespace themis::binding

#endif
