// Writes the parity of a table, and repairs a table by it.
#include "table_parity.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <vector>

#include "../kernel/coding.h"
#include "../kernel/gf256.h"

namespace themis::store {

namespace {

constexpr size_t kDataRows = 64;
constexpr size_t kParityRows = 4;
constexpr size_t kRows = kDataRows + kParityRows;
// Stripes that are encoded at once, in about 1 MiB of memory.
constexpr size_t kWindowStripes = 4;
// Pages that one read verifies.
constexpr size_t kRunPages = 256;

struct End {
  char magic[8];
  uint64_t table_bytes;
  uint32_t version;
  uint32_t crc;
};
static_assert(sizeof(End) == 24);
constexpr End kEnd = {{'T', 'H', 'E', 'M', 'I', 'S', 'T', 'P'}, 0, 1, 0};

constexpr uint64_t kNoPage = UINT64_MAX;

struct Layout {
  explicit Layout(uint64_t table_bytes)
      : data_pages((table_bytes + kPageBytes - 1) / kPageBytes),
        stripes((data_pages + kDataRows - 1) / kDataRows),
        pages(data_pages + kParityRows * stripes) {}

  // The length of a file determines its layout, so damage in its end costs no parity.
  static Layout of_file(uint64_t file_bytes) {
    const uint64_t all_pages = (file_bytes - sizeof(End)) / (kPageBytes + sizeof(uint32_t));
    const uint64_t parity_pages = kParityRows * ((all_pages + kRows - 1) / kRows);
    return Layout((all_pages - std::min(all_pages, parity_pages)) * kPageBytes);
  }

  uint64_t page_at(size_t row, uint64_t stripe) const {
    if (row >= kDataRows) return data_pages + (row - kDataRows) * stripes + stripe;
    const uint64_t page = row * stripes + stripe;
    return page < data_pages ? page : kNoPage;
  }
  uint64_t stripe_of(uint64_t page) const {
    return (page < data_pages ? page : page - data_pages) % stripes;
  }
  uint64_t file_bytes() const { return pages * (kPageBytes + sizeof(uint32_t)) + sizeof(End); }

  const uint64_t data_pages, stripes, pages;
};

uint32_t crc_of(const void* bytes, size_t length, uint32_t seed = 0) {
  static const kernel::Crc32c crc32c = kernel::best_crc32c();
  return crc32c(static_cast<const uint8_t*>(bytes), length, seed);
}

uint32_t crc_of_end(const std::vector<uint32_t>& crcs, const End& end) {
  return crc_of(&end, offsetof(End, crc), crc_of(crcs.data(), crcs.size() * sizeof(uint32_t)));
}

uint8_t inverse_of(uint8_t value) {
  uint8_t inverse = 1;
  while (kernel::gf_multiply(value, inverse) != 1) inverse += 1;
  return inverse;
}

// The factors of all rows in one parity equation: their weighted sum is zero.
using Equation = std::array<uint8_t, kRows>;

Equation equation_of(size_t parity_row) {
  Equation factors = {};
  for (size_t row = 0; row < kDataRows; row += 1) {
    factors[row] = inverse_of(static_cast<uint8_t>((kDataRows + parity_row) ^ row));
  }
  factors[kDataRows + parity_row] = 1;
  return factors;
}

// The plan that computes up to four rows from the others, by Gauss-Jordan elimination.
kernel::CodingPlan plan_for(const std::vector<uint8_t>& missing) {
  std::array<Equation, kParityRows> equations;
  for (size_t i = 0; i < kParityRows; i += 1) equations[i] = equation_of(i);
  for (size_t i = 0; i < missing.size(); i += 1) {
    const size_t row = missing[i];
    // Any four columns of a Cauchy matrix beside the identity are independent.
    size_t pivot = i;
    while (equations[pivot][row] == 0) pivot += 1;
    std::swap(equations[i], equations[pivot]);
    const uint8_t scale = inverse_of(equations[i][row]);
    for (uint8_t& factor : equations[i]) factor = kernel::gf_multiply(factor, scale);
    for (size_t other = 0; other < kParityRows; other += 1) {
      const uint8_t times = other == i ? 0 : equations[other][row];
      for (size_t at = 0; at < kRows; at += 1) {
        equations[other][at] ^= kernel::gf_multiply(times, equations[i][at]);
      }
    }
  }
  kernel::Matrix matrix;
  matrix.targets = missing;
  for (uint8_t row = 0; row < kRows; row += 1) {
    if (std::count(missing.begin(), missing.end(), row) == 0) matrix.sources.push_back(row);
  }
  for (size_t i = 0; i < missing.size(); i += 1) {
    for (const uint8_t row : matrix.sources) matrix.coefficients.push_back(equations[i][row]);
  }
  return kernel::CodingPlan(kernel::best_coder(), matrix);
}

const kernel::CodingPlan& encoding() {
  // Never destroyed: at the end of the process other threads may still run.
  static const auto& plan = *new kernel::CodingPlan(
      plan_for({kDataRows, kDataRows + 1, kDataRows + 2, kDataRows + 3}));
  return plan;
}

void multiply(const kernel::CodingPlan& plan, std::string& rows, size_t length) {
  kernel::multiply(plan, {reinterpret_cast<uint8_t*>(rows.data()), rows.size() / kRows, length});
}

// A table and the checksums of its pages. A damaged checksum counts as damage of its page.
class CheckedTable {
 public:
  CheckedTable(int descriptor, const Layout& layout, const std::vector<uint32_t>& crcs)
      : descriptor_(descriptor), layout_(layout), crcs_(crcs) {}

  // The stripes that have a damaged page, each once.
  std::vector<uint64_t> damaged_stripes() const {
    std::vector<uint64_t> stripes;
    std::string run(kRunPages * kPageBytes, '\0');
    for (uint64_t first = 0; first < layout_.pages; first += kRunPages) {
      const size_t count = std::min<uint64_t>(kRunPages, layout_.pages - first);
      const bool is_read = read_pages(first, count, run.data());
      for (size_t i = 0; i < count; i += 1) {
        char* const bytes = run.data() + i * kPageBytes;
        // One unreadable sector fails the read of a whole run.
        if (is_read ? is_sound(first + i, bytes) : read_sound(first + i, bytes)) continue;
        const uint64_t stripe = layout_.stripe_of(first + i);
        if (std::count(stripes.begin(), stripes.end(), stripe) == 0) stripes.push_back(stripe);
      }
    }
    return stripes;
  }

  // False if too many of its pages are damaged.
  bool rebuild(uint64_t stripe, Pages& rebuilt) const {
    std::string rows(kRows * kPageBytes, '\0');
    std::vector<uint8_t> missing;
    for (uint8_t row = 0; row < kRows; row += 1) {
      const uint64_t page = layout_.page_at(row, stripe);
      if (page != kNoPage && !read_sound(page, &rows[row * kPageBytes])) missing.push_back(row);
    }
    if (missing.size() > kParityRows) return false;
    if (!missing.empty()) multiply(plan_for(missing), rows, kPageBytes);
    for (const uint8_t row : missing) {
      const uint64_t page = layout_.page_at(row, stripe);
      const char* const bytes = &rows[row * kPageBytes];
      if (is_sound(page, bytes)) rebuilt[page].assign(bytes, kPageBytes);
      else if (!is_stored(page, bytes)) return false;
    }
    return true;
  }

 private:
  bool read_pages(uint64_t first, size_t count, char* target) const {
    const size_t bytes = count * kPageBytes;
    return read_at(descriptor_, target, bytes, first * kPageBytes) == static_cast<ssize_t>(bytes);
  }
  bool is_sound(uint64_t page, const char* bytes) const {
    return crc_of(bytes, kPageBytes) == crcs_[page];
  }
  bool is_stored(uint64_t page, const char* bytes) const {
    std::string stored(kPageBytes, '\0');
    return read_pages(page, 1, stored.data()) && std::memcmp(stored.data(), bytes, kPageBytes) == 0;
  }
  bool read_sound(uint64_t page, char* target) const {
    return read_pages(page, 1, target) && is_sound(page, target);
  }

  const int descriptor_;
  const Layout& layout_;
  const std::vector<uint32_t>& crcs_;
};

// Whether the checksums and the end are intact. What cannot be read stays zero.
bool read_checksums(int descriptor, const Layout& layout, std::vector<uint32_t>& crcs) {
  crcs.resize(layout.pages);
  End end = {};
  read_at(descriptor, reinterpret_cast<char*>(crcs.data()), crcs.size() * sizeof(uint32_t),
          layout.pages * kPageBytes);
  read_at(descriptor, reinterpret_cast<char*>(&end), sizeof end, layout.file_bytes() - sizeof end);
  return end.version == kEnd.version && crc_of_end(crcs, end) == end.crc;
}

// Whole pages, so that the system reads no bad sector in order to write it.
bool write_pages(const std::string& name, const Pages& pages) {
  const int descriptor = open(name.c_str(), O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
  if (descriptor < 0) return false;
  bool is_written = true;
  for (const auto& [page, bytes] : pages) {
    is_written = is_written && write_at(descriptor, bytes.data(), kPageBytes, page * kPageBytes);
  }
  is_written = is_written && sync_file(descriptor, fsync);
  close(descriptor);
  return is_written;
}

}  // namespace

ssize_t read_at(int descriptor, char* target, size_t length, uint64_t offset) {
  size_t done = 0;
  while (done < length) {
    const ssize_t read =
        pread(descriptor, target + done, length - done, static_cast<off_t>(offset + done));
    if (read == 0) break;
    if (read < 0 && errno != EINTR) return -1;
    if (read > 0) done += static_cast<size_t>(read);
  }
  return static_cast<ssize_t>(done);
}

bool write_at(int descriptor, const char* bytes, size_t length, uint64_t offset) {
  for (size_t done = 0; done < length;) {
    const ssize_t written =
        pwrite(descriptor, bytes + done, length - done, static_cast<off_t>(offset + done));
    if (written < 0 && errno != EINTR) return false;
    if (written > 0) done += static_cast<size_t>(written);
  }
  return true;
}

bool sync_file(int descriptor, int (*sync)(int)) {
#ifdef F_FULLFSYNC
  if (fcntl(descriptor, F_FULLFSYNC) == 0) return true;
  // File systems that lack it answer with one of these (google/leveldb, 296de8d).
  // On macOS, the first two are different numbers.
  if (errno != ENOTSUP && errno != EOPNOTSUPP && errno != EINVAL && errno != ENOTTY) return false;
#endif
  return sync(descriptor) == 0;
}

bool append_parity(int descriptor, uint64_t table_bytes) {
  const Layout layout(table_bytes);
  // Removes earlier parity, and fills the last page with zeros.
  for (const uint64_t length : {table_bytes, layout.data_pages * kPageBytes}) {
    if (ftruncate(descriptor, static_cast<off_t>(length)) != 0) return false;
  }
  std::vector<uint32_t> crcs(layout.pages);
  const size_t stride = kWindowStripes * kPageBytes;
  std::string rows(kRows * stride, '\0');
  for (uint64_t first = 0; first < layout.stripes; first += kWindowStripes) {
    const size_t length = std::min<uint64_t>(kWindowStripes, layout.stripes - first) * kPageBytes;
    for (size_t row = 0; row < kRows; row += 1) {
      char* const bytes = &rows[row * stride];
      const uint64_t page = layout.page_at(row, first);
      size_t used = length;
      if (row < kDataRows) {
        const uint64_t rest = page == kNoPage ? 0 : (layout.data_pages - page) * kPageBytes;
        used = std::min<uint64_t>(length, rest);
        std::memset(bytes + used, 0, length - used);
        if (read_at(descriptor, bytes, used, page * kPageBytes) < 0) return false;
      } else {
        if (row == kDataRows) multiply(encoding(), rows, length);
        if (!write_at(descriptor, bytes, length, page * kPageBytes)) return false;
      }
      for (size_t at = 0; at < used; at += kPageBytes) {
        crcs[page + at / kPageBytes] = crc_of(bytes + at, kPageBytes);
      }
    }
  }
  End end = kEnd;
  end.table_bytes = table_bytes;
  end.crc = crc_of_end(crcs, end);
  std::string tail(reinterpret_cast<const char*>(crcs.data()), crcs.size() * sizeof(uint32_t));
  tail.append(reinterpret_cast<const char*>(&end), sizeof end);
  return write_at(descriptor, tail.data(), tail.size(), layout.pages * kPageBytes);
}

TableCondition repair_table(int descriptor, const std::string& name, Pages& rebuilt) {
  const off_t file_bytes = lseek(descriptor, 0, SEEK_END);
  if (file_bytes <= static_cast<off_t>(kPageBytes)) return TableCondition::kWithoutParity;
  const Layout layout = Layout::of_file(static_cast<uint64_t>(file_bytes));
  if (layout.file_bytes() != static_cast<uint64_t>(file_bytes)) {
    return TableCondition::kWithoutParity;
  }
  std::vector<uint32_t> crcs;
  const bool is_intact = read_checksums(descriptor, layout, crcs);
  const CheckedTable table(descriptor, layout, crcs);
  for (const uint64_t stripe : table.damaged_stripes()) {
    if (table.rebuild(stripe, rebuilt)) continue;
    return is_intact ? TableCondition::kBeyondRepair : TableCondition::kWithoutParity;
  }
  if (rebuilt.empty()) return is_intact ? TableCondition::kSound : TableCondition::kWithoutParity;
  return write_pages(name, rebuilt) ? TableCondition::kRepaired : TableCondition::kRepairedInMemory;
}

}  // namespace themis::store
