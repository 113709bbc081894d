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

#include "../leveldb/leveldb.h"

#include <fcntl.h>
#include <snappy.h>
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

#ifdef THEMIS_LINUX
#include <sys/syscall.h>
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
// Bounds the memory of a piece: no stripe of a manifest is longer.
constexpr uint64_t kStripeBytesMax = 16 << 20;
// As frameBytes in src/storage/blob/stripe-layout.ts.
constexpr size_t kFrameBytes = 256 * 1024;
// Bytes read and verified at a time, so that they are still in the cache when verified.
constexpr size_t kChunkBytes = 256 * 1024;

struct Source {
  std::shared_ptr<VolumeFile> volume;
  off_t offset;
  kernel::Fragment fragment;
};

// See AddonPiece in src/runtime/kernel/fragment-reads.ts.
struct Piece {
  size_t fragment_bytes, from, to, skip, framed_bytes;
  std::vector<Source> sources;
  // Its targets are the lost fragments; without any, the sources hold the range in their order.
  kernel::Matrix matrix;
  std::vector<size_t> frames;
  View<uint8_t> target;
  bool is_read = false;
};

// Bytes [from, to) of a fragment's data.
struct Range {
  size_t from, to;
};

using Memory = std::unique_ptr<uint8_t[]>;

ssize_t read_cached([[maybe_unused]] int descriptor, [[maybe_unused]] const iovec* parts,
                    [[maybe_unused]] int count, [[maybe_unused]] off_t position) {
#if defined(THEMIS_LINUX) && defined(__LP64__)
  // Older C libraries have neither preadv2 nor the name of RWF_NOWAIT.
  constexpr int kNoWait = 8;
  return syscall(SYS_preadv2, descriptor, parts, count, position, 0, kNoWait);
#else
  errno = ENOTSUP;
  return -1;
#endif
}

// Fills all parts, modifying `parts`. False on an error or at the end of the file.
bool read_whole(int descriptor, iovec* parts, int count, off_t position, bool may_wait) {
  while (count > 0) {
    const ssize_t came = may_wait ? preadv(descriptor, parts, count, position)
                                  : read_cached(descriptor, parts, count, position);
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

// Only whole blocks can be verified. Those that reach beyond the range are read beside the target.
bool read_range(const Source& source, Range range, uint8_t* target, bool may_wait) {
  static const kernel::Crc32c crc32c = kernel::best_crc32c();
  alignas(64) uint8_t header[kernel::kFragmentHeaderBytes];
  const kernel::Fragment& fragment = source.fragment;
  const int descriptor = may_wait ? source.volume->descriptor() : source.volume->opened();
  if (descriptor < 0) return false;
  const size_t block = fragment.block_bytes, first = range.from / block * block;
  const size_t chunk = std::max(block, kChunkBytes / block * block);
  const size_t inner_end = range.to == fragment.bytes ? range.to : range.to / block * block;
  iovec head = {header, sizeof(header)};
  if (first > 0 && !read_whole(descriptor, &head, 1, source.offset, may_wait)) return false;
  for (size_t at = first, end; at < range.to; at = end) {
    const bool is_edge = at < range.from || at >= inner_end;
    end = is_edge ? std::min<size_t>(at + block, fragment.bytes) : std::min(at + chunk, inner_end);
    const Memory edge(is_edge ? new uint8_t[end - at] : nullptr);
    uint8_t* const data = is_edge ? edge.get() : target + (at - range.from);
    iovec parts[] = {{header, sizeof(header)}, {data, end - at}};
    const int skipped = at == 0 ? 0 : 1;
    const off_t position = source.offset + static_cast<off_t>(skipped * sizeof(header) + at);
    if (!read_whole(descriptor, parts + skipped, 2 - skipped, position, may_wait)) return false;
    if (at == first && !kernel::is_header_of(crc32c, header, fragment)) return false;
    for (size_t from = at; from < end; from += block) {
      const uint32_t crc = crc32c(data + (from - at), std::min(block, end - from), 0);
      if (crc != kernel::block_checksum(header, from / block)) return false;
    }
    const size_t from = std::max(at, range.from), to = std::min(end, range.to);
    if (is_edge) std::memcpy(target + (from - range.from), data + (from - at), to - from);
  }
  return true;
}

// The part of a source that the piece reads. A rebuild reads the same part of all.
Range range_of(const Piece& piece, size_t source) {
  const size_t bytes = piece.fragment_bytes, first = piece.from / bytes;
  const bool is_rebuilt = !piece.matrix.targets.empty();
  if (is_rebuilt && piece.to > (first + 1) * bytes) return {0, bytes};
  const size_t base = (first + (is_rebuilt ? 0 : source)) * bytes;
  return {std::max(piece.from, base) - base, std::min(piece.to - base, bytes)};
}

// Prefetches all uncached sources at once; read in sequence, each would wait for the disk.
void prefetch([[maybe_unused]] const Piece& piece) {
#ifdef THEMIS_LINUX
  for (size_t i = 0; i < piece.sources.size(); i += 1) {
    const Range range = range_of(piece, i);
    const int descriptor = piece.sources[i].volume->descriptor();
    const off_t from = piece.sources[i].offset + static_cast<off_t>(range.from);
    const auto length = static_cast<off_t>(kernel::kFragmentHeaderBytes + range.to - range.from);
    uint8_t byte;
    const iovec part = {&byte, 1};
    if (read_cached(descriptor, &part, 1, from + length - 1) != -1 || errno != EAGAIN) continue;
    posix_fadvise(descriptor, from, length, POSIX_FADV_WILLNEED);
  }
#endif
}

bool read_sources(const Piece& piece, uint8_t* stored, bool may_wait) {
  for (size_t i = 0; i < piece.sources.size(); i += 1) {
    const Range range = range_of(piece, i);
    if (!read_range(piece.sources[i], range, stored, may_wait)) return false;
    stored += range.to - range.from;
  }
  return true;
}

// Fragments that lie wholly within the piece are read or computed in place, the others beside it.
bool rebuild(const Piece& piece, uint8_t* stored, bool may_wait) {
  const Range range = range_of(piece, 0);
  const size_t width = range.to - range.from, count = piece.sources.size();
  std::vector<uint8_t> numbers = piece.matrix.sources;
  numbers.insert(numbers.end(), piece.matrix.targets.begin(), piece.matrix.targets.end());
  const auto start_of = [&](size_t i) { return numbers[i] * piece.fragment_bytes + range.from; };
  std::vector<Memory> beside(numbers.size());
  uint8_t* places[kernel::kShardsMax];
  for (size_t i = 0; i < numbers.size(); i += 1) {
    const bool is_within = start_of(i) >= piece.from && start_of(i) + width <= piece.to;
    if (!is_within) beside[i].reset(new uint8_t[width]);
    places[i] = is_within ? stored + (start_of(i) - piece.from) : beside[i].get();
    if (i < count && !read_range(piece.sources[i], range, places[i], may_wait)) return false;
  }
  kernel::multiply_at({kernel::fastest_coder(), piece.matrix}, places, places + count, width);
  for (size_t i = 0; i < numbers.size(); i += 1) {
    const size_t from = std::max(start_of(i), piece.from);
    const size_t to = std::min(start_of(i) + width, piece.to);
    if (beside[i] == nullptr || from >= to) continue;
    std::memcpy(stored + (from - piece.from), places[i] + (from - start_of(i)), to - from);
  }
  return true;
}

bool decompress(const Piece& piece, const uint8_t* stored) {
  const size_t end = piece.skip + piece.target.length;
  for (size_t i = 0; i < piece.frames.size(); stored += piece.frames[i], i += 1) {
    const size_t at = i * kFrameBytes, bytes = std::min(kFrameBytes, piece.framed_bytes - at);
    const size_t from = std::max(at, piece.skip), to = std::min(at + bytes, end);
    uint8_t* const target = piece.target.data + (from - piece.skip);
    if (piece.frames[i] == bytes) {
      std::memcpy(target, stored + (from - at), to - from);
      continue;
    }
    const Memory edge(to - from < bytes ? new uint8_t[bytes] : nullptr);
    const auto* block = reinterpret_cast<const char*>(stored);
    auto* const frame = reinterpret_cast<char*>(edge ? edge.get() : target);
    size_t length = 0;
    if (!snappy::GetUncompressedLength(block, piece.frames[i], &length) || length != bytes ||
        !snappy::RawUncompress(block, piece.frames[i], frame)) {
      return false;
    }
    if (edge) std::memcpy(target, frame + (from - at), to - from);
  }
  return true;
}

bool read_piece(const Piece& piece, bool may_wait) {
  const Memory framed(piece.frames.empty() ? nullptr : new uint8_t[piece.to - piece.from]);
  uint8_t* const stored = framed ? framed.get() : piece.target.data;
  const auto read = piece.matrix.targets.empty() ? read_sources : rebuild;
  return read(piece, stored, may_wait) && (!framed || decompress(piece, stored));
}

struct Job {
  napi_async_work work = nullptr;
  napi_ref targets = nullptr;
  napi_ref done = nullptr;
  std::vector<Piece> pieces;
};

void execute(napi_env, void* data) {
  Job* job = static_cast<Job*>(data);
  for (const Piece& piece : job->pieces) prefetch(piece);
  for (Piece& piece : job->pieces) piece.is_read = read_piece(piece, true);
}

void remove(napi_env env, Job* job) {
  if (job->targets != nullptr) napi_delete_reference(env, job->targets);
  if (job->done != nullptr) napi_delete_reference(env, job->done);
  if (job->work != nullptr) napi_delete_async_work(env, job->work);
  delete job;
}

void complete(napi_env env, napi_status, void* data) {
  Job* job = static_cast<Job*>(data);
  napi_value done = nullptr, results = nullptr, global = nullptr;
  const bool can_call = napi_get_reference_value(env, job->done, &done) == napi_ok &&
                        napi_create_array(env, &results) == napi_ok &&
                        napi_get_global(env, &global) == napi_ok;
  for (uint32_t i = 0; can_call && i < job->pieces.size(); i += 1) {
    napi_value is_read = nullptr;
    napi_get_boolean(env, job->pieces[i].is_read, &is_read);
    napi_set_element(env, results, i, is_read);
  }
  remove(env, job);
  if (can_call) napi_call_function(env, global, done, 1, &results, nullptr);
}

// Takes integers from an array. After one that is missing or out of range, all are 0.
struct Numbers {
  View<const double> rest;
  bool is_sound = true;

  uint64_t take(uint64_t max) {
    const double number = rest.length > 0 ? *rest.data : -1;
    is_sound = is_sound && number >= 0 && number <= static_cast<double>(max) &&
               number == static_cast<double>(static_cast<uint64_t>(number));
    if (!is_sound) return 0;
    rest = {rest.data + 1, rest.length - 1};
    return static_cast<uint64_t>(number);
  }
};

// True if the piece writes all of its target and nothing else.
bool fits(const Piece& piece) {
  if (piece.from >= piece.to || piece.sources.empty()) return false;
  const size_t first = piece.from / piece.fragment_bytes;
  const size_t last = (piece.to - 1) / piece.fragment_bytes;
  const auto is_wanted = [&](uint8_t number) { return number >= first && number <= last; };
  const auto wanted = [&](const std::vector<uint8_t>& numbers) {
    return static_cast<size_t>(std::count_if(numbers.begin(), numbers.end(), is_wanted));
  };
  const kernel::Matrix& matrix = piece.matrix;
  const bool is_rebuilt = !matrix.targets.empty();
  if (is_rebuilt && !kernel::is_matrix(matrix)) return false;
  const size_t count =
      is_rebuilt ? wanted(matrix.sources) + wanted(matrix.targets) : piece.sources.size();
  if (count != last - first + 1) return false;
  if (piece.frames.empty()) return piece.target.length == piece.to - piece.from;
  size_t stored = 0;
  for (const size_t frame : piece.frames) stored += frame;
  const size_t end = piece.skip + piece.target.length;
  const size_t last_frame = (piece.frames.size() - 1) * kFrameBytes;
  return stored == piece.to - piece.from && piece.skip < kFrameBytes && end > last_frame &&
         end <= piece.framed_bytes && piece.framed_bytes <= last_frame + kFrameBytes;
}

// Takes what writePiece has written.
bool take_piece(Numbers& numbers, State& state, const uint8_t* cluster_id, Piece& piece) {
  kernel::Fragment fragment = {};
  std::memcpy(fragment.cluster_id, cluster_id, kernel::kClusterIdBytes);
  fragment.blob = numbers.take(kNumberMax);
  fragment.stripe = static_cast<uint32_t>(numbers.take(UINT32_MAX));
  fragment.block_bytes = static_cast<uint32_t>(numbers.take(UINT32_MAX));
  piece.fragment_bytes = fragment.bytes = static_cast<uint32_t>(numbers.take(kStripeBytesMax));
  for (size_t* bytes : {&piece.from, &piece.to, &piece.skip, &piece.framed_bytes}) {
    *bytes = numbers.take(kStripeBytesMax);
  }
  for (uint64_t left = numbers.take(kernel::kShardsMax); left > 0; left -= 1) {
    const std::shared_ptr<VolumeFile>* volume = state.volumes.find(numbers.take(kNumberMax));
    if (volume == nullptr) return false;
    const auto offset = static_cast<off_t>(numbers.take(kNumberMax));
    fragment.number = static_cast<uint8_t>(numbers.take(UINT8_MAX));
    fragment.digest = static_cast<uint32_t>(numbers.take(UINT32_MAX));
    piece.sources.push_back({*volume, offset, fragment});
    piece.matrix.sources.push_back(fragment.number);
  }
  piece.frames.resize(numbers.take(kStripeBytesMax / kFrameBytes));
  for (size_t& frame : piece.frames) frame = numbers.take(kFrameBytes);
  piece.matrix.targets.resize(numbers.take(kernel::kShardsMax - piece.sources.size()));
  piece.matrix.coefficients.resize(piece.matrix.targets.size() * piece.sources.size());
  for (auto* bytes : {&piece.matrix.targets, &piece.matrix.coefficients}) {
    for (uint8_t& byte : *bytes) byte = static_cast<uint8_t>(numbers.take(UINT8_MAX));
  }
  return numbers.is_sound && kernel::has_table(fragment) && fits(piece);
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
  napi_value values[4];
  size_t count = 4;
  Numbers numbers;
  View<const uint8_t> cluster_id;
  uint32_t pieces = 0;
  napi_valuetype type = napi_undefined;
  State* state = state_of(env);
  if (napi_get_cb_info(env, info, &count, values, nullptr, nullptr) != napi_ok ||
      state == nullptr || !read_view(env, values[0], napi_float64_array, numbers.rest) ||
      !read_view(env, values[1], napi_uint8_array, cluster_id) ||
      cluster_id.length != kernel::kClusterIdBytes ||
      napi_get_array_length(env, values[2], &pieces) != napi_ok ||
      napi_typeof(env, values[3], &type) != napi_ok ||
      (type != napi_function && type != napi_undefined)) {
    return refuse(env, "fragmentsRead takes (pieces, clusterId, targets, done)");
  }
  auto job = std::make_unique<Job>();
  for (uint32_t i = 0; i < pieces; i += 1) {
    Piece& piece = job->pieces.emplace_back();
    napi_value target = nullptr;
    if (napi_get_element(env, values[2], i, &target) != napi_ok ||
        !read_view(env, target, napi_uint8_array, piece.target) ||
        !take_piece(numbers, *state, cluster_id.data, piece)) {
      return refuse(env, "a piece is malformed, or does not fit its target");
    }
  }
  napi_value result = nullptr;
  if (type == napi_undefined) {
    const auto read = [](const Piece& piece) { return read_piece(piece, false); };
    napi_get_boolean(env, std::all_of(job->pieces.begin(), job->pieces.end(), read), &result);
    return result;
  }
  napi_value name = nullptr;
  Job* queued = job.release();
  const bool is_queued =
      napi_create_reference(env, values[2], 1, &queued->targets) == napi_ok &&
      napi_create_reference(env, values[3], 1, &queued->done) == napi_ok &&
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
