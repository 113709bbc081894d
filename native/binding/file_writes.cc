// The caller makes the first write, and a helper thread each of the others. The process keeps its
// helpers. A write that finds none idle starts one, so a hung drive delays no other call.
//
// The writes are plain calls of the C library, not io_submit: tracers and preloaded libraries see
// them, and they need no kernel resource that may be used up or forbidden.
#include "file_writes.h"

#include "../system.h"

#ifndef THEMIS_LINUX

namespace themis::binding {

void add_file_writes(Napi::Env, Napi::Object) {}

}  // namespace themis::binding

#else

#include <linux/prctl.h>
#include <pthread.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <mutex>
#include <vector>

#include "arguments.h"

namespace themis::binding {

namespace {

constexpr uint64_t kPositionMax = (uint64_t{1} << 53) - 1;

// std::condition_variable lies in the C++ library, against which a prebuild does not link.
struct Condition {
  pthread_cond_t handle = PTHREAD_COND_INITIALIZER;

  ~Condition() { pthread_cond_destroy(&handle); }
  void notify_one() { pthread_cond_signal(&handle); }

  template <typename Predicate>
  void wait(std::unique_lock<std::mutex>& lock, Predicate holds) {
    while (!holds()) pthread_cond_wait(&handle, lock.mutex()->native_handle());
  }
};

struct Call {
  size_t unfinished = 0;  // writes that helpers have yet to finish
  Condition finished;
};

struct Write {
  int descriptor = -1;
  off_t position = 0;
  std::vector<iovec> parts;
  ssize_t result = 0;
  Call* call = nullptr;

  void perform() {
    do result = pwritev(descriptor, parts.data(), static_cast<int>(parts.size()), position);
    while (result < 0 && errno == EINTR);
    if (result < 0) result = -errno;
  }
};

// Invariant: each waiting write has a helper that is idle or starting.
struct Helpers {
  std::mutex mutex;  // also guards every Call
  Condition has_work;
  std::vector<Write*> waiting;
  size_t spare = 0;  // idle helpers that no waiting write counts on
};

// Never destroyed, because its threads outlive `exit`.
Helpers& helpers() {
  static Helpers* const all = new Helpers;
  return *all;
}

void* help(void*) {
  syscall(SYS_prctl, PR_SET_NAME, "themis-write", 0, 0, 0);
  Helpers& all = helpers();
  std::unique_lock<std::mutex> lock(all.mutex);
  for (;;) {
    all.has_work.wait(lock, [&] { return !all.waiting.empty(); });
    Write* const write = all.waiting.back();
    all.waiting.pop_back();
    lock.unlock();
    write->perform();
    lock.lock();
    all.spare += 1;
    write->call->unfinished -= 1;
    // Under the lock, because the caller destroys the Call once it sees 0.
    if (write->call->unfinished == 0) write->call->finished.notify_one();
  }
}

// False if the process cannot start a thread.
bool hand_over(Write& write, Call& call) {
  Helpers& all = helpers();
  {
    const std::lock_guard<std::mutex> lock(all.mutex);
    pthread_t thread;
    if (all.spare > 0) {
      all.spare -= 1;
    } else if (pthread_create(&thread, nullptr, help, nullptr) == 0) {
      pthread_detach(thread);
    } else {
      return false;
    }
    write.call = &call;
    call.unfinished += 1;
    all.waiting.push_back(&write);
  }
  all.has_work.notify_one();
  return true;
}

void perform_all(std::vector<Write>& writes) {
  Call call;
  for (size_t at = 1; at < writes.size(); at += 1) {
    if (!hand_over(writes[at], call)) writes[at].perform();
  }
  if (!writes.empty()) writes[0].perform();
  std::unique_lock<std::mutex> lock(helpers().mutex);
  call.finished.wait(lock, [&] { return call.unfinished == 0; });
}

bool read_write(napi_env env, const napi_value (&arrays)[3], uint32_t at, Write& write) {
  napi_value fields[3];
  for (size_t field = 0; field < 3; field += 1) {
    if (napi_get_element(env, arrays[field], at, &fields[field]) != napi_ok) return false;
  }
  uint64_t descriptor = 0, position = 0;
  uint32_t count = 0;
  if (!read_integer(env, fields[0], INT_MAX, descriptor) ||
      !read_integer(env, fields[1], kPositionMax, position) ||
      napi_get_array_length(env, fields[2], &count) != napi_ok) {
    return false;
  }
  write.descriptor = static_cast<int>(descriptor);
  write.position = static_cast<off_t>(position);
  for (uint32_t part = 0; part < count; part += 1) {
    napi_value source = nullptr;
    View<uint8_t> bytes;
    if (napi_get_element(env, fields[2], part, &source) != napi_ok ||
        !read_view(env, source, napi_uint8_array, bytes)) {
      return false;
    }
    write.parts.push_back({bytes.data, bytes.length});
  }
  return true;
}

napi_value write_files(napi_env env, napi_callback_info info) {
  constexpr char kUsage[] = "writeFiles takes (descriptors, positions, sources)";
  napi_value arrays[3];
  size_t count = 3;
  uint32_t files = 0;
  if (napi_get_cb_info(env, info, &count, arrays, nullptr, nullptr) != napi_ok || count < 3 ||
      napi_get_array_length(env, arrays[0], &files) != napi_ok) {
    return refuse(env, kUsage);
  }
  std::vector<Write> writes;
  for (uint32_t at = 0; at < files; at += 1) {
    if (!read_write(env, arrays, at, writes.emplace_back())) return refuse(env, kUsage);
  }
  perform_all(writes);
  napi_value results = nullptr;
  napi_create_array_with_length(env, files, &results);
  for (uint32_t at = 0; at < files; at += 1) {
    napi_value result = nullptr;
    napi_create_int64(env, writes[at].result, &result);
    napi_set_element(env, results, at, result);
  }
  return results;
}

}  // namespace

void add_file_writes(Napi::Env env, Napi::Object exports) {
  napi_value function = nullptr;
  const napi_status status =
      napi_create_function(env, "writeFiles", NAPI_AUTO_LENGTH, write_files, nullptr, &function);
  NAPI_THROW_IF_FAILED_VOID(env, status);
  exports.Set("writeFiles", Napi::Value(env, function));
}

}  // namespace themis::binding

#endif
