// Glue and system calls of fragment reads. kernel/fragment.h has the format.
#include "fragment_reads.h"

#include "../system.h"
#include "volume_file.h"

#ifdef _WIN32

namespace themis::binding {

VolumeFile::~VolumeFile() = default;
int VolumeFile::descriptor() { return -1; }
void add_fragment_reads(Napi::Env, Napi::Object) {}

}  // namespace themis::binding

#else

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <vector>

#include "../kernel/coding.h"
#include "../kernel/fragment.h"
#include "arguments.h"
#include "state.h"

#if defined(THEMIS_LINUX) && defined(RWF_NOWAIT)
// Older C libraries than the one that is compiled against may lack it.
extern "C" ssize_t preadv2(int, const iovec*, int, off_t, int) __attribute__((weak));
#endif

namespace themis::binding {

VolumeFile::~VolumeFile() {
  if (descriptor_ >= 0) close(descriptor_);
}

int VolumeFile::descriptor() {
  if (descriptor_ >= 0) return descriptor_;
  const std::lock_guard<std::mutex> lock(opening_);
  if (descriptor_ < 0) descriptor_ = open(path_.c_str(), O_RDONLY | O_CLOEXEC);
  return descriptor_;
}

namespace {

constexpr uint64_t kNumberMax = (uint64_t{1} << 53) - 1;
constexpr size_t kReadColumns = 10;
constexpr size_t kRowsMax = 4096;
// Bytes read and verified at a time, so that they are still in the cache when verified.
constexpr size_t kChunkBytes = 256 * 1024;

struct Row {
  std::shared_ptr<VolumeFile> volume;
  off_t offset;
  uint8_t* target;
  kernel::Fragment fragment;
  bool is_read;
};

// Fragments that are computed from rows.
struct Rebuild {
  size_t first_row;
  kernel::CodingPlan plan;
  std::vector<uint8_t*> targets;
};

struct Job {
  napi_async_work work = nullptr;
  napi_ref targets = nullptr;
  napi_ref done = nullptr;
  std::vector<Row> rows;
  std::vector<Rebuild> rebuilds;
};

// Fills all parts, modifying `parts`. False on an error or at the end of the file.
bool read_whole(int descriptor, iovec* parts, int count, off_t position) {
  while (count > 0) {
    const ssize_t came = preadv(descriptor, parts, count, position);
    if (came < 0 && errno == EINTR) continue;
    if (came <= 0) return false;
    position += came;
    size_t rest = static_cast<size_t>(came);
    while (count > 0 && rest >= parts->iov_len) {
      rest -= parts->iov_len;
      parts += 1;
      count -= 1;
    }
    if (count > 0) {
      parts->iov_base = static_cast<uint8_t*>(parts->iov_base) + rest;
      parts->iov_len -= rest;
    }
  }
  return true;
}

bool read_row(const Row& row) {
  static const kernel::Crc32c crc32c = kernel::best_crc32c();
  alignas(64) static thread_local uint8_t header[kernel::kFragmentHeaderBytes];
  const kernel::Fragment& fragment = row.fragment;
  const int descriptor = row.volume->descriptor();
  if (descriptor < 0) return false;
  const size_t block = fragment.block_bytes;
  const size_t chunk = std::max(block, kChunkBytes / block * block);
  for (size_t at = 0; at < fragment.bytes; at += chunk) {
    const size_t end = std::min<size_t>(at + chunk, fragment.bytes);
    iovec parts[] = {{header, sizeof(header)}, {row.target + at, end - at}};
    const bool is_first = at == 0;
    const off_t position = row.offset + static_cast<off_t>(is_first ? 0 : sizeof(header) + at);
    if (!read_whole(descriptor, is_first ? parts : parts + 1, is_first ? 2 : 1, position)) {
      return false;
    }
    if (is_first && !kernel::is_header_of(crc32c, header, fragment)) return false;
    for (size_t from = at; from < end; from += block) {
      const uint32_t crc = crc32c(row.target + from, std::min(block, end - from), 0);
      if (crc != kernel::block_checksum(header, from / block)) return false;
    }
  }
  return true;
}

// True if the start of a fragment is in the page cache, or if that is unknown.
[[maybe_unused]] bool is_cached([[maybe_unused]] const Row& row) {
#if defined(THEMIS_LINUX) && defined(RWF_NOWAIT)
  if (preadv2 == nullptr) return true;
  uint8_t byte;
  iovec part = {&byte, 1};
  const int descriptor = row.volume->descriptor();
  return descriptor < 0 || preadv2(descriptor, &part, 1, row.offset, RWF_NOWAIT) != -1 ||
         errno != EAGAIN;
#else
  return true;
#endif
}

// Prefetches all uncached fragments at once; read in sequence, each would wait for the disk.
void fetch([[maybe_unused]] const std::vector<Row>& rows) {
#ifdef THEMIS_LINUX
  for (const Row& row : rows) {
    if (is_cached(row)) continue;
    const off_t length = static_cast<off_t>(kernel::kFragmentHeaderBytes + row.fragment.bytes);
    posix_fadvise(row.volume->descriptor(), row.offset, length, POSIX_FADV_WILLNEED);
  }
#endif
}

void make(const Rebuild& rebuild, const std::vector<Row>& rows) {
  const uint8_t* sources[kernel::kShardsMax];
  const size_t count = rebuild.plan.sources().size();
  for (size_t i = 0; i < count; i += 1) {
    const Row& row = rows[rebuild.first_row + i];
    if (!row.is_read) return;
    sources[i] = row.target;
  }
  const size_t length = rows[rebuild.first_row].fragment.bytes;
  kernel::multiply_at(rebuild.plan, sources, rebuild.targets.data(), length);
}

void execute(napi_env, void* data) {
  Job* job = static_cast<Job*>(data);
  fetch(job->rows);
  for (Row& row : job->rows) row.is_read = read_row(row);
  for (const Rebuild& rebuild : job->rebuilds) make(rebuild, job->rows);
}

void remove(napi_env env, Job* job) {
  if (job->targets != nullptr) napi_delete_reference(env, job->targets);
  if (job->done != nullptr) napi_delete_reference(env, job->done);
  if (job->work != nullptr) napi_delete_async_work(env, job->work);
  delete job;
}

void complete(napi_env env, napi_status, void* data) {
  Job* job = static_cast<Job*>(data);
  napi_value done = nullptr, failed = nullptr, global = nullptr;
  uint32_t failures = 0;
  const bool can_tell = napi_get_reference_value(env, job->done, &done) == napi_ok &&
                        napi_create_array(env, &failed) == napi_ok &&
                        napi_get_global(env, &global) == napi_ok;
  for (size_t i = 0; can_tell && i < job->rows.size(); i += 1) {
    napi_value row = nullptr;
    if (job->rows[i].is_read) continue;
    napi_create_uint32(env, static_cast<uint32_t>(i), &row);
    napi_set_element(env, failed, failures++, row);
  }
  remove(env, job);
  if (can_tell) napi_call_function(env, global, done, 1, &failed, nullptr);
}

// The arguments of a call, apart from the numbers.
struct Source {
  napi_env env;
  State* state;
  View<const uint8_t> cluster_id;
  napi_value targets;
};

// [at, at + length) of a target; null when there is no such place.
uint8_t* place_in(const Source& source, uint64_t index, uint64_t at, uint64_t length) {
  napi_value target = nullptr;
  View<uint8_t> memory;
  const auto element = static_cast<uint32_t>(index);
  if (napi_get_element(source.env, source.targets, element, &target) != napi_ok ||
      !read_view(source.env, target, napi_uint8_array, memory) || at > memory.length ||
      length > memory.length - at) {
    return nullptr;
  }
  return memory.data + at;
}

bool integer(double number, uint64_t max, uint64_t& result) {
  if (!(number >= 0 && number <= static_cast<double>(max))) return false;
  result = static_cast<uint64_t>(number);
  return static_cast<double>(result) == number;
}

// Null, or why the row is refused.
const char* read_numbers(const Source& source, const double* numbers, Row& row) {
  uint64_t volume, offset, index, at, bytes, block, blob, stripe, number, digest;
  const struct {
    uint64_t* value;
    uint64_t max;
  } columns[kReadColumns] = {
      {&volume, kNumberMax}, {&offset, kNumberMax}, {&index, UINT32_MAX}, {&at, UINT32_MAX},
      {&bytes, UINT32_MAX},  {&block, UINT32_MAX},  {&blob, kNumberMax},  {&stripe, UINT32_MAX},
      {&number, UINT8_MAX},  {&digest, UINT32_MAX},
  };
  for (size_t i = 0; i < kReadColumns; i += 1) {
    if (!integer(numbers[i], columns[i].max, *columns[i].value)) return "a row is no row";
  }
  const std::shared_ptr<VolumeFile>* file = source.state->volumes.find(volume);
  if (file == nullptr) return "the volume is not open";
  row.target = place_in(source, index, at, bytes);
  if (row.target == nullptr) return "a row leaves its target";
  row.volume = *file;
  row.offset = static_cast<off_t>(offset);
  row.fragment.blob = blob;
  row.fragment.stripe = static_cast<uint32_t>(stripe);
  row.fragment.number = static_cast<uint8_t>(number);
  row.fragment.digest = static_cast<uint32_t>(digest);
  row.fragment.bytes = static_cast<uint32_t>(bytes);
  row.fragment.block_bytes = static_cast<uint32_t>(block);
  std::memcpy(row.fragment.cluster_id, source.cluster_id.data, kernel::kClusterIdBytes);
  row.is_read = false;
  return kernel::has_table(row.fragment) ? nullptr : "a fragment is too long";
}

// Reads one rebuild from `numbers` and advances past it. Returns null, or the reason to refuse.
const char* read_rebuild(const Source& source, const double*& numbers, const double* end,
                         Job& job) {
  uint64_t first = 0, count = 0, lost = 0, target = 0;
  constexpr ptrdiff_t kFixed = 4;
  if (end - numbers < kFixed || !integer(numbers[0], job.rows.size(), first) ||
      !integer(numbers[1], job.rows.size() - first, count) ||
      !integer(numbers[2], kernel::kShardsMax, lost) || !integer(numbers[3], UINT32_MAX, target) ||
      count == 0 || lost == 0 || count + lost > kernel::kShardsMax) {
    return "a rebuild is none";
  }
  numbers += kFixed;
  if (static_cast<uint64_t>(end - numbers) < lost + lost * count) return "a rebuild ends early";
  const uint32_t bytes = job.rows[first].fragment.bytes;
  kernel::Matrix matrix;
  for (uint64_t i = 0; i < count; i += 1) {
    if (job.rows[first + i].fragment.bytes != bytes) return "a rebuild has rows of two lengths";
    matrix.sources.push_back(static_cast<uint8_t>(i));
  }
  std::vector<uint8_t*> targets;
  for (uint64_t i = 0; i < lost; i += 1) {
    uint64_t at = 0;
    matrix.targets.push_back(static_cast<uint8_t>(count + i));
    if (!integer(*numbers++, kNumberMax, at)) return "a rebuild is none";
    targets.push_back(place_in(source, target, at, bytes));
    if (targets.back() == nullptr) return "a rebuild leaves its target";
  }
  for (uint64_t i = 0; i < lost * count; i += 1) {
    uint64_t coefficient = 0;
    if (!integer(*numbers++, UINT8_MAX, coefficient)) return "a coefficient is no byte";
    matrix.coefficients.push_back(static_cast<uint8_t>(coefficient));
  }
  const kernel::Coder& coder = kernel::fastest_coder();
  job.rebuilds.push_back({static_cast<size_t>(first), {coder, matrix}, std::move(targets)});
  return nullptr;
}

// Null, or why they are refused.
const char* read_job(const Source& source, View<const double> rows, View<const double> rebuilds,
                     Job& job) {
  const size_t count = rows.length / kReadColumns;
  if (count == 0 || count > kRowsMax || rows.length % kReadColumns != 0) {
    return "rows is not 1 to 4096 rows";
  }
  job.rows.resize(count);
  for (size_t i = 0; i < count; i += 1) {
    const char* reason = read_numbers(source, rows.data + i * kReadColumns, job.rows[i]);
    if (reason != nullptr) return reason;
  }
  const double* numbers = rebuilds.data;
  const double* end = rebuilds.data + rebuilds.length;
  while (numbers < end) {
    if (const char* reason = read_rebuild(source, numbers, end, job)) return reason;
  }
  return nullptr;
}

napi_value volume_open(napi_env env, napi_callback_info info) {
  napi_value value = nullptr;
  size_t count = 1, length = 0;
  State* state = state_of(env);
  if (napi_get_cb_info(env, info, &count, &value, nullptr, nullptr) != napi_ok || count < 1 ||
      state == nullptr || napi_get_value_string_utf8(env, value, nullptr, 0, &length) != napi_ok) {
    return refuse(env, "volumeOpen takes a path");
  }
  std::string path(length, '\0');
  napi_get_value_string_utf8(env, value, path.data(), length + 1, &length);
  if (state->volumes.is_full()) return refuse(env, "too many volumes are open; close one");
  uint64_t number = 0;
  std::shared_ptr<VolumeFile> file(new VolumeFile(std::move(path)));
  state->volumes.add(std::make_unique<std::shared_ptr<VolumeFile>>(std::move(file)), number);
  napi_value result = nullptr;
  napi_create_double(env, static_cast<double>(number), &result);
  return result;
}

napi_value volume_close(napi_env env, napi_callback_info info) {
  napi_value value = nullptr;
  size_t count = 1;
  uint64_t number = 0;
  State* state = state_of(env);
  if (napi_get_cb_info(env, info, &count, &value, nullptr, nullptr) != napi_ok || count < 1 ||
      state == nullptr || !read_integer(env, value, kNumberMax, number)) {
    return refuse(env, "volumeClose takes the number of a volume");
  }
  if (state->volumes.remove(number) == nullptr) return refuse(env, "the volume is not open");
  return nullptr;
}

napi_value fragments_read(napi_env env, napi_callback_info info) {
  napi_value values[5];
  size_t count = 5;
  View<const double> rows, rebuilds;
  Source source{env, state_of(env), {}, nullptr};
  napi_valuetype type = napi_undefined;
  if (napi_get_cb_info(env, info, &count, values, nullptr, nullptr) != napi_ok || count < 5 ||
      source.state == nullptr || !read_view(env, values[0], napi_float64_array, rows) ||
      !read_view(env, values[1], napi_float64_array, rebuilds) ||
      !read_view(env, values[2], napi_uint8_array, source.cluster_id) ||
      source.cluster_id.length != kernel::kClusterIdBytes ||
      napi_typeof(env, values[4], &type) != napi_ok || type != napi_function) {
    return refuse(env, "fragmentsRead takes (rows, rebuilds, clusterId, targets, done)");
  }
  source.targets = values[3];
  auto job = std::make_unique<Job>();
  if (const char* reason = read_job(source, rows, rebuilds, *job)) return refuse(env, reason);
  napi_value name = nullptr;
  Job* queued = job.release();
  const bool is_queued =
      napi_create_reference(env, values[3], 1, &queued->targets) == napi_ok &&
      napi_create_reference(env, values[4], 1, &queued->done) == napi_ok &&
      napi_create_string_utf8(env, "themis:read", NAPI_AUTO_LENGTH, &name) == napi_ok &&
      napi_create_async_work(env, nullptr, name, execute, complete, queued, &queued->work) ==
          napi_ok &&
      napi_queue_async_work(env, queued->work) == napi_ok;
  if (is_queued) return nullptr;
  remove(env, queued);
  return refuse(env, "the read cannot be queued");
}

}  // namespace

void add_fragment_reads(Napi::Env env, Napi::Object exports) {
  const struct {
    const char* name;
    napi_callback callback;
  } functions[] = {
      {"volumeOpen", volume_open},
      {"volumeClose", volume_close},
      {"fragmentsRead", fragments_read},
  };
  for (const auto& [name, callback] : functions) {
    napi_value function = nullptr;
    const napi_status status =
        napi_create_function(env, name, NAPI_AUTO_LENGTH, callback, nullptr, &function);
    NAPI_THROW_IF_FAILED_VOID(env, status);
    exports.Set(name, Napi::Value(env, function));
  }
}

}  // namespace themis::binding

#endif
