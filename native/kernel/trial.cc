// The trial. Candidates take turns within each round and are judged by their median, so a busy host
// slows all alike. A candidate must win by a margin, or the default stays.
#include "trial.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>

#include "coding.h"
#include "coding_build.h"
#include "tuning.h"

#if defined(__x86_64__) || defined(_M_X64)
#include <emmintrin.h>
#endif

namespace themis::kernel {

namespace {

constexpr size_t kRounds = 9;
constexpr size_t kShardBytes = 64 * 1024;

// A rival's time counts this many times.
constexpr double kMargin = 1.02;
constexpr double kCoderMargin = 1.05;

struct Shape {
  size_t sources, targets;
};
constexpr Shape kNarrow = {4, 2}, kWide = {10, 4};
static_assert(kNarrow.sources <= kNarrowSourcesMax && kWide.sources > kNarrowSourcesMax);

// The last one counts for the fastest coder.
std::atomic<size_t> coded_bytes[kCodersMax + 1];

Matrix matrix_for(Shape shape) {
  Matrix matrix;
  for (size_t shard = 0; shard < shape.sources + shape.targets; shard += 1) {
    auto& list = shard < shape.sources ? matrix.sources : matrix.targets;
    list.push_back(static_cast<uint8_t>(shard));
  }
  for (size_t i = 1; i <= shape.sources * shape.targets; i += 1) {
    matrix.coefficients.push_back(static_cast<uint8_t>(i * i * 37 + 1));
  }
  return matrix;
}

// Streaming stores move lines out of all caches. Other processors have none, and run the trial in
// their caches.
void evict([[maybe_unused]] uint8_t* bytes, [[maybe_unused]] size_t length) {
#if defined(__x86_64__) || defined(_M_X64)
  for (size_t at = 0; at < length; at += sizeof(__m128i)) {
    const auto words = static_cast<long long>((at + 1) * 0x9E3779B97F4A7C15u);
    _mm_stream_si128(reinterpret_cast<__m128i*>(bytes + at), _mm_set1_epi64x(words));
  }
  _mm_mfence();
#endif
}

struct Candidate {
  const CodingPlan* plan;
  Prefetch prefetch;
  double margin;
};

class Trial {
 public:
  // Not zeros, on which memory is faster.
  Trial() : memory_((kWide.sources + kWide.targets) * kShardBytes + kLine, 0x5A) {
    stripe_ = {memory_.data() + distance_to_line(memory_.data()), kShardBytes, kShardBytes};
    evict(stripe_.base, memory_.size() - kLine);
  }

  const Coder& choose_coder() {
    std::vector<CodingPlan> plans;
    for (const Coder* coder : coders()) {
      if (coder == &kCoderScalar || !is_usable(*coder)) continue;
      plans.emplace_back(*coder, matrix_for(kWide));
    }
    if (plans.size() < 2) return best_coder();
    std::vector<Candidate> candidates;
    for (const CodingPlan& plan : plans) {
      const Prefetch prefetch = prefetch_for(plan.coder(), Load::kLarge, kWide.sources);
      candidates.push_back({&plan, prefetch, candidates.empty() ? 1 : kCoderMargin});
    }
    return winner(candidates, Load::kCached).plan->coder();
  }

  void choose_prefetch(const CodingPlan& plan, Load load) {
    const size_t sources = plan.sources().size();
    const Prefetch present = prefetch_for(plan.coder(), load, sources);
    std::vector<Candidate> candidates;
    for (const Prefetch& prefetch : kPrefetches) {
      const bool is_present = prefetch.first == present.first && prefetch.second == present.second;
      candidates.push_back({&plan, prefetch, is_present ? 1 : kMargin});
    }
    set_prefetch(plan.coder(), load, sources, winner(candidates, load).prefetch);
  }

 private:
  double time(const Candidate& candidate, Load load) {
    if (load == Load::kCached) {
      multiply_by(*candidate.plan, stripe_, candidate.prefetch);
    } else {
      evict(stripe_.base, (candidate.plan->highest_shard() + 1) * kShardBytes);
    }
    const auto start = std::chrono::steady_clock::now();
    multiply_by(*candidate.plan, stripe_, candidate.prefetch);
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  }

  Candidate winner(const std::vector<Candidate>& candidates, Load load) {
    std::vector<std::array<double, kRounds>> times(candidates.size());
    for (size_t round = 0; round < kRounds; round += 1) {
      for (size_t i = 0; i < candidates.size(); i += 1) {
        const size_t turn = (i + round) % candidates.size();
        times[turn][round] = time(candidates[turn], load) * candidates[turn].margin;
      }
    }
    size_t best = 0;
    for (size_t i = 0; i < candidates.size(); i += 1) {
      std::sort(times[i].begin(), times[i].end());
      if (times[i][kRounds / 2] < times[best][kRounds / 2]) best = i;
    }
    return candidates[best];
  }

  std::vector<uint8_t> memory_;
  Stripe stripe_;
};

}  // namespace

bool is_trial_due(const Coder* coder, size_t bytes) {
  std::atomic<size_t>& count = coded_bytes[coder == nullptr ? kCodersMax : index_of(*coder)];
  if (count.load(std::memory_order_relaxed) >= kBytesBeforeTrial) return false;
  const size_t before = count.fetch_add(bytes, std::memory_order_relaxed);
  return before < kBytesBeforeTrial && before + bytes >= kBytesBeforeTrial;
}

void run_trial(const Coder* coder) {
  Trial trial;
  if (coder == nullptr) {
    coder = &trial.choose_coder();
    set_fastest_coder(*coder);
  }
  // It does not prefetch.
  if (coder == &kCoderScalar) return;
  for (const Shape shape : {kNarrow, kWide}) {
    const CodingPlan plan(*coder, matrix_for(shape));
    for (const Load load : {Load::kCached, Load::kLarge}) trial.choose_prefetch(plan, load);
  }
}

}  // namespace themis::kernel
