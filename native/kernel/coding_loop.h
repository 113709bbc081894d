// The pass, written once. A file of one instruction set defines THEMIS_CODER_TARGET (the attribute
// of all its functions) and a struct Vectors, then includes this inside its anonymous namespace:
//
//   Vector, kBytes                    a register, and its bytes
//   lanes(rows)                       how many registers of each source a step takes; even
//   kCachedLanes                      0, or the lanes of a second loop, which never prefetches
//   zero, load, store
//   Operand, prepare(Vector)          a source as multiplication takes it
//   Coefficient, kCoefficientBytes, coefficient(tables)
//   add(sum, coefficient, operand)    sum + product
//   differs(Vector, Vector)
//   kIsAffine                         true if a product is one instruction
//   add_two(...)                      if so: sum + two products
//   plus(Vector, Vector)              if not: the sum, for paired passes

// The sums of `Rows` rows over one step. All functions are inlined, so the sums stay in registers.
// `V` is Vectors; as a parameter it may lack the functions that a pass does not use.
template <typename V, size_t Rows, size_t Lanes, bool Paired>
class Step {
 public:
  static constexpr size_t kBytes = Lanes * V::kBytes;

  THEMIS_CODER_INLINE void compute(const CodingPass& pass, size_t at) {
    start(pass, at);
    pin();
    const size_t count = pass.source_count;
    if (THEMIS_RARELY((count & 1) != 0)) {
      const uint8_t* last = pass.sources[count - 1] + at;
      prefetch(last, pass.prefetch.first);
      add_one(last, pass.tables + (count - 1) * kColumnBytes);
    }
    if constexpr (V::kIsAffine) {
      add_pairs_unrolled(pass, at);
    } else {
      const uint8_t* tables = pass.tables;
      const uint8_t* const* end = pass.sources + count / 2 * 2;
      for (const uint8_t* const* pair = pass.sources; pair != end; pair += 2) {
        add_pair(pair, tables, at, pass.prefetch.first);
        tables += 2 * kColumnBytes;
      }
    }
    pin();
    add_even_rows_to_odd();
  }

  THEMIS_CODER_INLINE void store(uint8_t* const* targets, size_t at) const {
    THEMIS_UNROLL
    for (size_t row = 0; row < Rows; row += 1) {
      uint8_t* target = targets[row] + at;
      THEMIS_UNROLL
      for (size_t lane = 0; lane < Lanes; lane += 1) {
        V::store(target + lane * V::kBytes, sums_[row][lane]);
      }
    }
  }

  THEMIS_CODER_INLINE bool differs(uint8_t* const* targets, size_t at) const {
    bool differs = false;
    THEMIS_UNROLL
    for (size_t row = 0; row < Rows; row += 1) {
      THEMIS_UNROLL
      for (size_t lane = 0; lane < Lanes; lane += 1) {
        differs |= V::differs(sums_[row][lane], load(targets[row] + at, lane));
      }
    }
    return differs;
  }

  // Fetches a later step into the first cache. Also at distance 0: a branch would cost more.
  THEMIS_CODER_INLINE static void prefetch(const uint8_t* bytes, size_t distance) {
    if constexpr (Lanes != V::kCachedLanes) {
      THEMIS_UNROLL
      for (size_t line = 0; line < kBytes; line += kLine) {
        THEMIS_PREFETCH_FIRST(bytes + distance + line);
      }
    }
  }

 private:
  static constexpr size_t kColumnBytes = Rows * V::kCoefficientBytes;

  THEMIS_CODER_INLINE static typename V::Vector load(const uint8_t* bytes, size_t lane) {
    return V::load(bytes + lane * V::kBytes);
  }

  THEMIS_CODER_INLINE void start(const CodingPass& pass, size_t at) {
    if (THEMIS_RARELY(pass.initial != nullptr)) {
      THEMIS_UNROLL
      for (size_t i = 0; i < Rows * Lanes; i += 1) {
        sums_[i / Lanes][i % Lanes] = load(pass.initial[i / Lanes] + at, i % Lanes);
      }
      add_even_rows_to_odd();
    } else {
      THEMIS_UNROLL
      for (size_t i = 0; i < Rows * Lanes; i += 1) sums_[i / Lanes][i % Lanes] = V::zero();
    }
  }

  // Where branches join, gcc would otherwise keep each sum twice, as signed and as unsigned words.
  THEMIS_CODER_INLINE void pin() {
    THEMIS_UNROLL
    for (size_t i = 0; i < Rows * Lanes; i += 1) {
      typename V::Vector sum = sums_[i / Lanes][i % Lanes];
      THEMIS_PIN(sum);
      sums_[i / Lanes][i % Lanes] = sum;
    }
  }

  // Converts between rows and paired rows, in either direction.
  THEMIS_CODER_INLINE void add_even_rows_to_odd() {
    if constexpr (Paired) {
      THEMIS_UNROLL
      for (size_t row = 1; row < Rows; row += 2) {
        THEMIS_UNROLL
        for (size_t lane = 0; lane < Lanes; lane += 1) {
          sums_[row][lane] = V::plus(sums_[row][lane], sums_[row - 1][lane]);
        }
      }
    }
  }

  // Adds the products of two neighbouring vectors to every `Stride`th row. Two at a time, since
  // the operands of more do not fit into sixteen registers beside the sums.
  template <size_t Stride>
  THEMIS_CODER_INLINE void add(size_t lane, typename V::Vector left, typename V::Vector right,
                               const uint8_t* tables) {
    THEMIS_PIN(left);
    THEMIS_PIN(right);
    const typename V::Operand operands[] = {V::prepare(left), V::prepare(right)};
    THEMIS_UNROLL
    for (size_t row = 0; row < Rows; row += Stride) {
      const auto c = V::coefficient(tables + row * V::kCoefficientBytes);
      THEMIS_UNROLL
      for (size_t i = 0; i < 2; i += 1) {
        typename V::Vector sum = V::add(sums_[row][lane + i], c, operands[i]);
        THEMIS_PIN(sum);
        sums_[row][lane + i] = sum;
      }
    }
    THEMIS_RELOAD();
  }

  THEMIS_CODER_INLINE void add_one(const uint8_t* source, const uint8_t* tables) {
    THEMIS_UNROLL
    for (size_t lane = 0; lane < Lanes; lane += 2) {
      add<1>(lane, load(source, lane), load(source, lane + 1), tables);
    }
  }

  THEMIS_CODER_INLINE void add_two(const uint8_t* x, const uint8_t* y, const uint8_t* tables) {
    typename V::Operand a[Lanes], b[Lanes];
    THEMIS_UNROLL
    for (size_t lane = 0; lane < Lanes; lane += 1) {
      a[lane] = V::prepare(load(x, lane));
      b[lane] = V::prepare(load(y, lane));
    }
    THEMIS_UNROLL
    for (size_t row = 0; row < Rows; row += 1) {
      const auto c = V::coefficient(tables + row * V::kCoefficientBytes);
      const auto d = V::coefficient(tables + kColumnBytes + row * V::kCoefficientBytes);
      THEMIS_UNROLL
      for (size_t lane = 0; lane < Lanes; lane += 1) {
        typename V::Vector sum = V::add_two(sums_[row][lane], c, a[lane], d, b[lane]);
        THEMIS_PIN(sum);
        sums_[row][lane] = sum;
      }
    }
  }

  THEMIS_CODER_INLINE void add_pair(const uint8_t* const* pair, const uint8_t* tables, size_t at,
                                    size_t distance) {
    const uint8_t *x = pair[0] + at, *y = pair[1] + at;
    prefetch(x, distance);
    prefetch(y, distance);
    if constexpr (V::kIsAffine) {
      add_two(x, y, tables);
    } else if constexpr (Paired) {
      THEMIS_UNROLL
      for (size_t lane = 0; lane < Lanes; lane += 2) {
        add<2>(lane, load(y, lane), load(y, lane + 1), tables + kColumnBytes);
        add<1>(lane, V::plus(load(x, lane), load(y, lane)),
               V::plus(load(x, lane + 1), load(y, lane + 1)), tables);
      }
    } else {
      add_one(x, tables);
      add_one(y, tables + kColumnBytes);
    }
  }

  // With products of one instruction, memory is the limit, so every source has a load instruction
  // of its own: AMD's prefetchers identify a stream by the address of the instruction that reads
  // it, and one instruction that takes turns among ten sources looks like no stream at all. One
  // sequence of ten pairs is entered where the number of pairs says. Lookups are faster in a loop,
  // which fits the cache of decoded instructions.
  THEMIS_CODER_INLINE void add_pairs_unrolled(const CodingPass& pass, size_t at) {
    const size_t distance = pass.prefetch.first;
#define THEMIS_PAIR(pair)                                                                   \
  case pair + 1:                                                                            \
    add_pair(pass.sources + 2 * pair, pass.tables + 2 * pair * kColumnBytes, at, distance); \
    [[fallthrough]];
    switch (pass.source_count / 2) {
      THEMIS_PAIR(9)
      THEMIS_PAIR(8)
      THEMIS_PAIR(7)
      THEMIS_PAIR(6)
      THEMIS_PAIR(5)
      THEMIS_PAIR(4)
      THEMIS_PAIR(3)
      THEMIS_PAIR(2)
      THEMIS_PAIR(1)
      THEMIS_PAIR(0)
      default:
        break;
    }
#undef THEMIS_PAIR
  }

  typename V::Vector sums_[Rows][Lanes];
};

// Returns the position of the first step at which a target differs, or else `end`. `pass` is a
// copy, which stores to the targets cannot change, so its fields stay in registers. Sink::kStore
// has a loop of its own (`Stores`), since in cache every branch counts.
template <size_t Rows, size_t Lanes, bool Paired, bool Stores>
THEMIS_CODER_TARGET size_t run_steps(const CodingPass pass, size_t at, size_t end) {
  using ThisStep = Step<Vectors, Rows, Lanes, Paired>;
  uint8_t* targets[Rows];
  THEMIS_UNROLL
  for (size_t row = 0; row < Rows; row += 1) targets[row] = pass.targets[row];
  for (; at < end; at += ThisStep::kBytes) {
    if (THEMIS_RARELY(pass.prefetch.second != 0) && at % kLine == 0) {
      for (size_t i = 0; i < pass.source_count; i += 1) {
        THEMIS_UNROLL
        for (size_t line = 0; line < ThisStep::kBytes; line += kLine) {
          THEMIS_PREFETCH_SECOND(pass.sources[i] + at + pass.prefetch.second + line);
        }
      }
    }
    ThisStep step;
    step.compute(pass, at);
    THEMIS_UNROLL
    for (size_t row = 0; row < Rows; row += 1) {
      ThisStep::prefetch(targets[row] + at, pass.prefetch.first);
    }
    if constexpr (Stores) {
      step.store(targets, at);
    } else if (step.differs(targets, at)) {
      return at;
    }
  }
  return end;
}

template <size_t Rows, size_t Lanes, bool Paired>
size_t run_lanes(const CodingPass& pass) {
  constexpr size_t step = Lanes * Vectors::kBytes, unit = step < kLine ? kLine : step;
  static_assert(unit <= kStepMax && 2 * step >= kLine);
  constexpr RunPass self = run_lanes<Rows, Lanes, Paired>;
  const size_t end = pass.length / unit * unit;
  const auto steps = pass.sink == Sink::kStore ? run_steps<Rows, Lanes, Paired, true>
                                               : run_steps<Rows, Lanes, Paired, false>;
  for (size_t at = steps(pass, 0, end); at < end; at = steps(pass, at + step, end)) {
    // There is none if another thread has changed the bytes meanwhile.
    const size_t difference = run_on_copies(self, Rows, unit, pass, at, step);
    if (difference != kNoDifference) return difference;
  }
  if (end == pass.length) return kNoDifference;
  return run_on_copies(self, Rows, unit, pass, end, pass.length - end);
}

template <size_t Rows, bool Paired = false, typename V = Vectors>
size_t run(const CodingPass& pass) {
  if constexpr (V::kCachedLanes != 0) {
    const bool is_cached = pass.prefetch.first == 0 && pass.prefetch.second == 0;
    if (is_cached) return run_lanes<Rows, V::kCachedLanes, Paired>(pass);
  }
  return run_lanes<Rows, V::lanes(Rows), Paired>(pass);
}
