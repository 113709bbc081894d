// The trial as asynchronous work of Node-API, so that an environment waits for it before it ends.
#include "trial.h"

#include "../kernel/trial.h"

namespace themis::binding {

namespace {

struct Job {
  const kernel::Coder* coder;
  napi_async_work work;
};

void execute(napi_env, void* data) { kernel::run_trial(static_cast<Job*>(data)->coder); }

void complete(napi_env env, napi_status, void* data) {
  const Job* job = static_cast<Job*>(data);
  if (job->work != nullptr) napi_delete_async_work(env, job->work);
  delete job;
}

}  // namespace

void count_for_trial(napi_env env, const kernel::Coder* coder, size_t bytes) {
  if (!kernel::is_trial_due(coder, bytes)) return;
  Job* job = new Job{coder, nullptr};
  napi_value name = nullptr;
  const bool is_queued =
      napi_create_string_utf8(env, "themis:trial", NAPI_AUTO_LENGTH, &name) == napi_ok &&
      napi_create_async_work(env, nullptr, name, execute, complete, job, &job->work) == napi_ok &&
      napi_queue_async_work(env, job->work) == napi_ok;
  if (!is_queued) complete(env, napi_cancelled, job);
}

}  // namespace themis::binding
