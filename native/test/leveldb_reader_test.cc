// Tests of the reader of the event loop, in each way of page_cache.h. THEMIS_FUZZ_ROUNDS sets the
// number of mutated tables.
#include <sys/fsuid.h>
#include <sys/resource.h>

#include <cstring>
#include <fstream>
#include <random>

#include "../leveldb/index_node.h"
#include "../leveldb/index_tree.h"
#include "../leveldb/page_cache.h"
#include "../leveldb/table_file.h"
#include "queries.h"
#include "util/crc32c.h"

namespace {

using namespace themis::test;
namespace store = themis::store;
namespace crc32c = leveldb::crc32c;
using Opened = std::shared_ptr<store::Store>;
using Model = std::map<std::string, std::string>;

constexpr size_t KiB = 1024, MiB = 1024 * KiB;

std::string key_of(int number) { return std::to_string(1'000'000 + number); }

// A current record of the state, of version 1.
std::string record_of(const std::string& key, const std::string& value) {
  const std::string rest = std::string("\1\0\0\0\0\0\0\0", 8) + value;
  std::string record;
  leveldb::PutFixed32(&record, crc32c::Value((key + rest).data(), key.size() + rest.size()));
  return record + rest;
}

// An empty value deletes.
std::string entry_of(const std::string& key, const std::string& value) {
  const std::string record = value.empty() ? "" : record_of(key, value);
  std::string entry;
  leveldb::PutFixed32(&entry, key.size());
  leveldb::PutFixed32(&entry, value.empty() ? store::kNone : record.size());
  return entry + key + record;
}

Opened open(const Fixture& fixture, size_t memtable_bytes = MiB) {
  Opened opened;
  const store::Settings settings = {8 * MiB, memtable_bytes, 16 * KiB, true, MiB, 1000};
  CHECK(store::Store::open(fixture.path, settings, opened).ok());
  return opened;
}

// Whether the event loop can read a file that was just written.
bool reads_files() {
  const Fixture fixture;
  const std::string path = fixture.path + "/file";
  std::ofstream(path) << "bytes";
  const int descriptor = ::open(path.c_str(), O_RDONLY);
  char bytes[5];
  const bool has_read = store::PageCache(descriptor).read(0, sizeof bytes, bytes);
  ::close(descriptor);
  return has_read;
}

// As a thread does after the reader has given up. It opens the tables, and hands blocks over.
void read_in_thread(const Opened& opened, Queries& queries,
                    store::Range range = {"", "", false, false}) {
  const std::unique_ptr<store::Handover> handover = queries.reader->new_handover();
  std::thread([&] {
    const store::CollectingBlocks collecting(handover.get());
    store::Scan scan(std::make_shared<store::Snapshot>(opened), range);
    std::string answer;
    CHECK(scan.next(SIZE_MAX, SIZE_MAX, false, answer).ok());
  }).join();
  if (handover != nullptr) queries.reader->receive(*handover);
}

// Lists and counts a range. False if the reader gives up.
bool check_range(Queries& queries, const Opened& opened, const Model& model, store::Range range,
                 size_t limit, const store::Snapshot* snapshot = nullptr) {
  std::vector<std::pair<std::string, std::string>> found;
  decltype(found) expected(model.lower_bound(range.from), model.lower_bound(range.to));
  if (range.is_reverse) std::reverse(expected.begin(), expected.end());
  store::Range counted = {range.from, range.to, true, false};
  size_t count = 0;
  do {
    if (!queries.slice(*opened, QueryKind::kCount, counted, 0, snapshot)) return false;
    count += queries.count();
  } while (!queries.has_ended());
  CHECK(count == expected.size());
  do {
    if (!queries.slice(*opened, QueryKind::kRecords, range, limit, snapshot)) return false;
    CHECK(queries.count() <= limit);
    CHECK(queries.memory->cached_bytes <= queries.memory->cache_bytes_max);
    for (size_t at = 0; at < queries.count(); at += 1) {
      found.emplace_back(queries.key(at), queries.value(at));
    }
  } while (!queries.has_ended());
  CHECK(found == expected);
  return true;
}

// Keys that are prefixes of each other, end in zeros, or differ only after their heads.
std::string random_key(std::mt19937& random) {
  const std::string parts[] = {"a", "b", std::string(1, '\0'), "\xff", "a long shared part"};
  std::string key = "k";
  for (int left = random() % 6; left > 0; left -= 1) key += parts[random() % 5];
  return key;
}

std::string random_writes(std::mt19937& random, Model& model, int count) {
  std::string entries;
  for (; count > 0; count -= 1) {
    const std::string key = random_key(random);
    const std::string value(random() % 4 == 0 ? 0 : 1 + random() % 200, 'a' + random() % 26);
    entries += entry_of(key, value);
    if (value.empty()) model.erase(key);
    else model[key] = value;
  }
  return entries;
}

CASE(answers_equal_a_model) {
  constexpr int kRounds = 150;
  for (const size_t cache_bytes : {size_t{0}, 24 * KiB, 8 * MiB}) {
    std::mt19937 random(cache_bytes);
    Fixture fixture;
    const Opened opened = open(fixture, 64 * KiB);
    Queries queries(cache_bytes);
    Model model;
    int newest = 0, earlier = 0;
    for (int round = 0; round < kRounds; round += 1) {
      const Model before = model;
      const store::Snapshot snapshot(opened);
      CHECK(opened->write(random_writes(random, model, 40)).ok());
      Model overlaid = model;
      queries.reader->clear_overlay();
      CHECK(queries.reader->add_to_overlay(random_writes(random, overlaid, 10)).ok());
      read_in_thread(opened, queries);
      const std::string one = random_key(random), other = random_key(random);
      const store::Range range = {std::min(one, other), std::max(one, other), true, round % 2 == 0};
      newest += check_range(queries, opened, overlaid, range, 1 + random() % 90);
      earlier += check_range(queries, opened, before, range, 1 + random() % 90, &snapshot);
      if (!queries.get(*opened, one)) continue;
      CHECK(queries.count() == model.count(one));
      CHECK(queries.count() == 0 || queries.value(0) == record_of(one, model[one]));
    }
    const bool can_answer = cache_bytes > MiB || reads_files();
    CHECK(!can_answer || (newest > kRounds / 2 && earlier > kRounds / 2));
  }
}

CASE(versions_in_several_blocks_give_the_newest) {
  Fixture fixture;
  Table table = {1, {}};
  Model model;
  for (int number = 0; number < 30; number += 1) {
    const std::string key = key_of(number);
    if (number % 3 == 0) table.entries.push_back({key, 100, ""});
    for (int version = 1 + number % 20; version > 0; version -= 1) {
      const std::string value(500, 'a' + version);
      table.entries.push_back({key, leveldb::SequenceNumber(version), record_of(key, value)});
      if (number % 3 != 0) model.emplace(key, value);
    }
  }
  fixture.lay_out({table});
  const Opened opened = open(fixture);
  Queries queries;
  for (int from = 0; from < 30; from += 1) {
    for (const bool is_reverse : {false, true}) {
      const store::Range range = {key_of(from), key_of(from + 7), true, is_reverse};
      const size_t limit = 1 + from % 4;
      while (!check_range(queries, opened, model, range, limit)) read_in_thread(opened, queries);
    }
  }
}

// Each batch gives all keys one value, and adds keys, so that the hash index grows.
CASE(batches_are_read_whole_beside_a_writer) {
  constexpr int kKeys = 8, kBatches = 1500;
  Fixture fixture;
  const Opened opened = open(fixture, 64 * KiB);
  std::atomic<int> written{0};
  std::thread writer([&] {
    for (int batch = 1; batch <= kBatches; written = batch++) {
      std::string entries = entry_of("2" + key_of(batch), "target");
      for (int at = 0; at < kKeys; at += 1) entries += entry_of(key_of(at), "2" + key_of(batch));
      CHECK(opened->write(entries).ok());
    }
  });
  Queries queries(32 * KiB);
  for (int answers = 0; written < kBatches || answers == 0; opened->end_left()) {
    const int least = written;
    store::Range range = {"1", "2", true, answers % 2 == 0};
    if (least == 0 || !queries.slice(*opened, QueryKind::kJoined, range, kKeys)) {
      read_in_thread(opened, queries);
      continue;
    }
    answers += 1;
    CHECK(queries.count() == 2 * kKeys || !queries.has_ended());
    CHECK(queries.value(0) >= "2" + key_of(least));
    for (size_t at = 0; at < queries.count(); at += 2) {
      CHECK(queries.value(at) == queries.value(0) && queries.value(at + 1) == "target");
    }
  }
  writer.join();
}

Table table_of(int keys, size_t value_bytes) {
  Table table = {1, {}};
  for (int at = 0; at < keys; at += 1) {
    const std::string value = key_of(at * 7 % keys) + std::string(value_bytes, '.');
    table.entries.push_back({key_of(at), 1, at % 9 == 0 ? "" : record_of(key_of(at), value)});
  }
  return table;
}

// The file is emptied, so each block must have come from the thread.
CASE(blocks_come_from_threads_and_slices_are_short) {
  constexpr int kKeys = 54'000;
  Fixture fixture;
  fixture.lay_out({table_of(kKeys, 0)});
  const Opened opened = open(fixture);
  Queries queries(8 * MiB);
  CHECK(!queries.get(*opened, key_of(1)));
  read_in_thread(opened, queries);
  std::filesystem::resize_file(fixture.table_path(2), 0);
  store::Range range = {"1", "2", true, false};
  int count = 0, slices = 0;
  do {
    while (!queries.slice(*opened, QueryKind::kCount, range, 0)) opened->end_left();
    CHECK(queries.memory->spent_ns < 600'000);
    count += queries.count();
    slices += 1;
  } while (!queries.has_ended());
  CHECK(count == kKeys / 9 * 8 && slices > 2);
}

CASE(threads_hand_over_blocks_that_leveldb_has_cached) {
  Fixture fixture;
  fixture.lay_out({table_of(900, 100)});
  const Opened opened = open(fixture);
  Queries queries(8 * MiB);
  // Before its first query, the reader has no room.
  read_in_thread(opened, queries, {"1", "", false, false});
  std::filesystem::resize_file(fixture.table_path(2), 0);
  CHECK(!queries.get(*opened, key_of(500)));
  read_in_thread(opened, queries, {"1", "", false, false});
  CHECK(queries.get(*opened, key_of(500)) && queries.count() == 1);
}

// Only the first of these blocks has the newest version of its first key.
CASE(threads_hand_over_each_block_of_one_key) {
  Fixture fixture;
  Table table = {1, {}};
  for (int version = 60; version > 0; version -= 1) {
    const std::string record = record_of("1", std::string(1000, 'a' + version % 26));
    table.entries.push_back({"1", leveldb::SequenceNumber(version), record});
  }
  table.entries.push_back({"2", 1, record_of("2", "last")});
  fixture.lay_out({table});
  const Opened opened = open(fixture);
  Queries queries;
  CHECK(!queries.get(*opened, "1"));
  read_in_thread(opened, queries);
  std::filesystem::resize_file(fixture.table_path(2), 0);
  const Model model = {{"1", std::string(1000, 'a' + 60 % 26)}, {"2", "last"}};
  CHECK(check_range(queries, opened, model, {"1", "3", true, false}, 10));
}

CASE(a_block_of_a_replaced_table_is_not_adopted) {
  Fixture fixture;
  const Opened opened = open(fixture);
  Queries queries;
  const auto write = [&](const std::string& value) {
    CHECK(opened->write(entry_of("1", value)).ok());
    opened->compact("1", "2");
  };
  queries.get(*opened, "1");
  write("old");
  read_in_thread(opened, queries);
  write("new");
  Queries other;
  read_in_thread(opened, other);
  while (!queries.get(*opened, "1")) read_in_thread(opened, queries);
  CHECK(queries.value(0) == record_of("1", "new"));
}

CASE(a_full_cache_takes_a_sample_of_the_calls_in_threads) {
  Fixture fixture;
  fixture.lay_out({table_of(9000, 100)});
  const Opened opened = open(fixture);
  Queries queries(64 * KiB);
  queries.get(*opened, "0");
  read_in_thread(opened, queries);
  queries.get(*opened, "0");
  CHECK(queries.memory->cached_bytes > 32 * KiB && queries.memory->cached_bytes <= 64 * KiB);
  int admitted = 0;
  for (int call = 0; call < 64; call += 1) admitted += queries.reader->new_handover() != nullptr;
  CHECK(admitted == 4);
}

// Linux calls every page of such a file resident, also those of a hole.
CASE(mincore_is_not_trusted_for_a_file_of_another_user) {
  const Fixture fixture;
  if (geteuid() != 0 || fixture.path.rfind("/dev/shm/", 0) != 0) return;
  const int descriptor = ::open((fixture.path + "/file").c_str(), O_RDWR | O_CREAT, 0644);
  CHECK(ftruncate(descriptor, MiB) == 0);
  constexpr uid_t kNobody = 65534;
  setfsuid(kNobody);
  char byte;
  const bool has_read = store::PageCache(descriptor).read(0, 1, &byte);
  setfsuid(0);
  ::close(descriptor);
  CHECK(!has_read);
}

CASE(blocks_of_deleted_tables_are_freed) {
  Fixture fixture;
  const Opened opened = open(fixture);
  Queries queries(64 * MiB);
  double first_bytes = 0;
  for (int round = 0; round < 20; round += 1) {
    Model model;
    std::string entries;
    for (int at = 0; at < 100; at += 1) {
      entries += entry_of(key_of(at), model[key_of(at)] = std::string(400, 'a' + round));
    }
    CHECK(opened->write(entries).ok());
    opened->compact("1", "2");
    const store::Range all = {"1", "2", true, false};
    while (!check_range(queries, opened, model, all, 10)) read_in_thread(opened, queries);
    if (round == 0) first_bytes = queries.memory->cached_bytes;
  }
  CHECK(first_bytes > 0 && queries.memory->cached_bytes <= 3 * first_bytes);
}

// Changes bytes of one node or block of the table 2, and renews the checksums and stamps above it.
class Mutation {
 public:
  Mutation(std::string& table, std::mt19937& random) : table_(table), random_(random) {}

  void apply() {
    const size_t footer_bytes = leveldb::Footer::kEncodedLength;
    Slice rest(table_.data() + table_.size() - footer_bytes, footer_bytes);
    leveldb::Footer footer;
    CHECK(footer.DecodeFrom(&rest).ok());
    const size_t handles = table_.rfind(store::kIndexTreeName) + strlen(store::kIndexTreeName);
    rest = Slice(table_.data() + handles, table_.size() - handles);
    leveldb::BlockHandle whole, root;
    CHECK(whole.DecodeFrom(&rest).ok());
    rest.remove_prefix(store::kStampBytes);
    CHECK(root.DecodeFrom(&rest).ok());
    descend(root, rest.data(), true);
    seal(footer.metaindex_handle());
  }

 private:
  void descend(const leveldb::BlockHandle& handle, const char* stamp, bool is_node) {
    char* const bytes = table_.data() + handle.offset();
    if (is_node && random_() % 5 != 0) {
      const store::Node node{bytes};
      const uint32_t at = random_() % node.count();
      descend(node.child(at), node.stamp(at).data(), node.height() > 0);
    } else {
      for (int left = 1 + random_() % 3; left > 0; left -= 1) change(bytes, handle.size());
    }
    leveldb::EncodeFixed32(const_cast<char*>(stamp), store::stamp_of(seal(handle), 2));
  }

  // Headers and trailers get half of the changes.
  void change(char* bytes, size_t size) {
    const size_t places[] = {random_(), random_(), random_() % 48, size - 1 - random_() % 8};
    const size_t at = places[random_() % 4] % size;
    switch (random_() % 4) {
      case 0: bytes[at] ^= 1 << random_() % 8; break;
      case 1: bytes[at] = random_(); break;
      case 2: std::memset(bytes + at, 0, std::min<size_t>(1 + random_() % 8, size - at)); break;
      default: std::memset(bytes + at, 0xff, std::min<size_t>(1 + random_() % 5, size - at));
    }
  }

  uint32_t seal(const leveldb::BlockHandle& handle) {
    char* const bytes = table_.data() + handle.offset();
    const uint32_t checksum = crc32c::Mask(crc32c::Value(bytes, handle.size() + 1));
    leveldb::EncodeFixed32(bytes + handle.size() + 1, checksum);
    return checksum;
  }

  std::string& table_;
  std::mt19937& random_;
};

// Such a table may hide keys. But each read ends, and serves only records that were written.
CASE(mutated_tables_with_valid_checksums) {
  // Otherwise LevelDB would parse the blocks first.
  if (!reads_files()) return;
  constexpr int kKeys = 900;
  const char* const wanted = getenv("THEMIS_FUZZ_ROUNDS");
  const int rounds = wanted == nullptr ? 500 : atoi(wanted);
  Fixture fixture;
  std::string sound(fixture.lay_out({table_of(kKeys, 0)})[0], '\0');
  std::ifstream(fixture.table_path(2)).read(sound.data(), sound.size());
  int ended = 0, refused = 0;
  for (int round = 0; round < rounds; round += 1) {
    std::mt19937 random(round);
    std::string table = sound;
    Mutation(table, random).apply();
    std::ofstream(fixture.table_path(2)) << table;
    const Opened opened = open(fixture);
    // Opens the table, and parses none of its data blocks.
    const leveldb::Range inner("1000001", "1000002");
    uint64_t bytes = 0;
    opened->db().GetApproximateSizes(&inner, 1, &bytes);
    Queries queries(round % 2 == 0 ? 8 * KiB : MiB);
    for (int left = 20; left > 0; left -= 1) queries.get(*opened, key_of(random() % kKeys));
    for (const QueryKind kind : {QueryKind::kCount, QueryKind::kRecords, QueryKind::kJoined}) {
      store::Range range = {"1", "2", true, kind != QueryKind::kCount && random() % 2 == 0};
      for (int slices = 0; queries.slice(*opened, kind, range, 1 + random() % 300); slices += 1) {
        CHECK(slices <= kKeys);
        for (size_t at = 0; kind != QueryKind::kCount && at < queries.count(); at += 1) {
          if (queries.memory->entries[at].kind == store::QueryMemory::kMissing) continue;
          CHECK(queries.value(at) == key_of(std::stoi(queries.key(at).substr(1)) * 7 % kKeys));
        }
        if (queries.has_ended()) break;
      }
      (queries.has_ended() ? ended : refused) += 1;
    }
  }
  std::fprintf(stderr, "%d reads ended, %d gave up\n", ended, refused);
  CHECK(ended > rounds / 10 && refused > rounds / 10);
}

}  // namespace

int main(int count, char** arguments) {
  run_cases(count, arguments);
  std::fprintf(stderr, "On tmpfs:\n");
  setenv("TMPDIR", "/dev/shm", 1);
  CHECK(reads_files());
  run_cases(count, arguments);
  // Any limit of the address space rules out mincore.
  std::fprintf(stderr, "With the blocks of threads alone:\n");
  const rlimit vast = {rlim_t{1} << 62, RLIM_INFINITY};
  CHECK(setrlimit(RLIMIT_AS, &vast) == 0);
  CHECK(!reads_files());
  return run_cases(count, arguments);
}
