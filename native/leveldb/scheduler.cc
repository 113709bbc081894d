// A job may stand in the queues of both threads; the first one that reaches it runs it.
#include "scheduler.h"

#include <pthread.h>
#include <unistd.h>
#ifdef THEMIS_LINUX
#include <sys/prctl.h>
#include <sys/syscall.h>
#endif

#include <mutex>
#include <utility>

#include "internals.h"

namespace themis::store {

// Outlives the folder while a queue or the sleeping thread refers to it.
struct Scheduler::Shared {
  std::mutex mutex;
  enum class Phase { kOpening, kSleeping, kBegun } phase = Phase::kOpening;
  // Of the job that waits; `run` is null for none.
  void (*run)(void*) = nullptr;
  void* db = nullptr;
  uint64_t serial = 0;
  // The folder is in the queue of the thread for compactions.
  bool awaits_turn = false;
  bool is_held = false;
};

namespace {

using Shared = Scheduler::Shared;

constexpr int kFirstMicroseconds = 500'000;

// The serial of a ticket for whichever job waits when the folder's turn comes.
constexpr uint64_t kAnyJob = 0;

struct Ticket {
  const std::shared_ptr<Shared> shared;
  const uint64_t serial;
};

// So that `top -H` and /proc tell LevelDB's background work from that of Node.js.
void name_thread() {
#ifdef THEMIS_LINUX
  // Not pthread_setname_np, which older C libraries keep in another file.
  syscall(SYS_prctl, PR_SET_NAME, "themis-tables");
#endif
}

void run_job(void* owned) {
  name_thread();
  const std::unique_ptr<Ticket> ticket(static_cast<Ticket*>(owned));
  Shared& shared = *ticket->shared;
  void (*run)(void*) = nullptr;
  void* db = nullptr;
  {
    const std::lock_guard<std::mutex> lock(shared.mutex);
    const bool is_turn = ticket->serial == kAnyJob;
    if (is_turn) shared.awaits_turn = false;
    if (is_turn ? !shared.is_held : shared.serial == ticket->serial) std::swap(run, shared.run);
    if (run == nullptr) return;
    db = shared.db;
  }
  run(db);
}

// Under the mutex.
void enqueue(const std::shared_ptr<Shared>& shared, leveldb::Env& thread) {
  if (shared->run != nullptr) thread.Schedule(run_job, new Ticket{shared, shared->serial});
}

// Under the mutex.
void await_turn(const std::shared_ptr<Shared>& shared) {
  if (shared->run == nullptr || shared->awaits_turn) return;
  shared->awaits_turn = true;
  leveldb::Env::Default()->Schedule(run_job, new Ticket{shared, kAnyJob});
}

void begin_now(const std::shared_ptr<Shared>& shared) {
  if (shared->phase != Shared::Phase::kBegun) await_turn(shared);
  shared->phase = Shared::Phase::kBegun;
}

void* begin_later(void* owned) {
  const std::unique_ptr<Ticket> ticket(static_cast<Ticket*>(owned));
  usleep(kFirstMicroseconds);
  const std::lock_guard<std::mutex> lock(ticket->shared->mutex);
  begin_now(ticket->shared);
  return nullptr;
}

void begin_soon(const std::shared_ptr<Shared>& shared) {
  shared->phase = Shared::Phase::kSleeping;
  auto* const ticket = new Ticket{shared, kAnyJob};
  pthread_t thread;
  if (pthread_create(&thread, nullptr, begin_later, ticket) == 0) {
    pthread_detach(thread);
  } else {
    delete ticket;
    begin_now(shared);
  }
}

}  // namespace

Scheduler::Scheduler(leveldb::Env& flushing) : flushing_(flushing), shared_(new Shared) {}

void Scheduler::schedule(void (*run)(void*), void* db) {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  shared_->run = run;
  shared_->db = db;
  shared_->serial += 1;
  if (Internals::full_memtable(*static_cast<DBImpl*>(db)) != nullptr) {
    enqueue(shared_, flushing_);
  } else if (shared_->phase == Shared::Phase::kBegun) {
    await_turn(shared_);
  } else if (shared_->phase == Shared::Phase::kOpening) {
    begin_soon(shared_);
  }
}

void Scheduler::hurry() {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  enqueue(shared_, flushing_);
}

void Scheduler::begin() {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  if (std::exchange(shared_->is_held, false)) await_turn(shared_);
  begin_now(shared_);
}

void Scheduler::hold() {
  const std::lock_guard<std::mutex> lock(shared_->mutex);
  shared_->is_held = true;
}

}  // namespace themis::store
