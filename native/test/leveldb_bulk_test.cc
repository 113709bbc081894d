// The cost of compactions, sorted input, loads of tables, and the check of records.
#include <future>
#include <random>
#include <utility>

#include "../leveldb/levels.h"
#include "../leveldb/order_check.h"
#include "../leveldb/reader/record.h"
#include "../leveldb/record_check.h"
#include "../leveldb/scheduler.h"
#include "../leveldb/sorted_input.h"
#include "../leveldb/state_keys.h"
#include "../leveldb/table_load.h"
#include "leveldb_fixture.h"

namespace {

using namespace themis::test;
namespace store = themis::store;
namespace fs = std::filesystem;
using leveldb::config::kNumLevels;

constexpr size_t KiB = 1024, MiB = 1024 * KiB;
const std::string kMetaKey{store::kListByte, store::kMetaTag};
const std::string kValue(KiB, 'v');

std::string key_of(int number) { return std::to_string(1'000'000 + number); }

// A KiB for each key in [from, to).
Table table_of(int level, int from, int to) {
  Table table{level, {}};
  const auto sequence = static_cast<uint64_t>(kNumLevels - level);
  for (int i = from; i < to; i += 1) table.entries.push_back({key_of(i), sequence, kValue});
  return table;
}

// The choice of a compaction

CASE(level_0_follows_the_size) {
  const struct {
    int memtables;
    uint64_t waiting;
    bool is_due;
  } rows[] = {{1, 3, false},  {1, 4, true},   {12, 5, false},
              {12, 6, true},  {40, 7, false}, {40, 8, true}};
  for (const auto& [memtables, waiting, is_due] : rows) {
    Fixture fixture;
    std::vector<Table> tables{table_of(2, 0, memtables * 16)};
    for (uint64_t i = 1; i <= waiting; i += 1) tables.push_back({0, {{"k", 10 + i, "v"}}});
    fixture.lay_out(tables);
    fixture.options.write_buffer_size = 16 * KiB;
    fixture.open();
    fixture.env.settle();
    CHECK(fixture.tables_at(0).empty() == is_due);
  }
}

CASE(compacts_the_least_overlap) {
  Fixture fixture;
  // For each of their bytes, the tables of level 1 overlap 3, 2 and 4.
  fixture.lay_out({table_of(1, 0, 40), table_of(1, 200, 280), table_of(1, 400, 420),
                   table_of(2, 0, 120), table_of(2, 200, 360), table_of(2, 400, 410),
                   table_of(2, 410, 480)});
  fixture.options.write_buffer_size = 16 * KiB;
  fixture.open();
  fixture.env.settle();
  const auto left = fixture.tables_at(1);
  CHECK(left.size() == 2);
  CHECK(left[0].smallest.user_key() == key_of(0) && left[1].smallest.user_key() == key_of(400));
}

CASE(tables_follow_the_size) {
  const struct {
    uint64_t least, most;
    size_t tables;
  } rows[] = {{0, 64 * KiB, 32},
              {32 * KiB, 64 * KiB, 64},
              // A 256th of the state.
              {4 * KiB, 64 * KiB, 256},
              {128 * KiB, 64 * KiB, 32}};
  for (const auto& [least, most, tables] : rows) {
    Fixture fixture;
    fixture.lay_out({table_of(1, 0, 2048)});
    fixture.options.min_file_size = least;
    fixture.options.max_file_size = most;
    fixture.options.block_size = KiB;
    fixture.open();
    fixture.compact(1, key_of(0), key_of(2048));
    const size_t found = fixture.tables_at(2).size();
    CHECK(found > 0.85 * tables && found < 1.15 * tables);
  }
}

CASE(short_tables_are_compacted_together) {
  // Level 1 is over its limit by one table. The last of its tables overlaps nothing, or little.
  for (const int overlapped_end : {70, 75}) {
    Fixture fixture;
    std::vector<Table> tables{table_of(2, 0, 30), table_of(2, 30, overlapped_end)};
    for (int first = 0; first < 80; first += 10) tables.push_back(table_of(1, first, first + 10));
    fixture.lay_out(tables);
    fixture.options.write_buffer_size = 19 * KiB;
    fixture.options.min_file_size = 10 * KiB;
    fixture.options.max_file_size = 35 * KiB;
    fixture.open();
    fixture.env.settle();
    const size_t left = fixture.tables_at(1).size();
    CHECK(overlapped_end == 70 ? left == 7 : left <= 5);
    for (int i = 0; i < 80; i += 1) CHECK(fixture.get(key_of(i)) == kValue);
  }
}

CASE(a_compaction_is_abandoned) {
  Fixture fixture;
  fixture.lay_out({table_of(1, 0, 100), table_of(2, 0, 100)});
  fixture.options.write_buffer_size = fixture.options.max_file_size = 16 * KiB;
  fixture.env.hold();
  fixture.open();
  // The compaction meets the flag within its second table. It then runs again, to the end.
  int created = 0, abandoned = 0;
  fixture.env.fault = [&](const std::string& call, const std::string& name) {
    if (call == "create" && contains(name, ".ldb") && ++created == 2) {
      store::Internals::abandon_compactions(*fixture.db, true);
    }
    return Status::OK();
  };
  std::thread settling([&] { fixture.env.settle(); });
  while (fixture.own->replaced_bytes == 0) std::this_thread::yield();
  abandoned = created;
  CHECK(fixture.tables_at(1).size() == 1 && fixture.tables_at(2).size() == 1);
  store::Internals::abandon_compactions(*fixture.db, false);
  settling.join();
  store::end_deletions();
  CHECK(abandoned == 2 && fixture.tables_at(1).empty());
  size_t files = 0, listed = 0;
  for (const auto& file : fs::directory_iterator(fixture.path)) {
    files += file.path().extension() == ".ldb";
  }
  for (int level = 0; level < kNumLevels; level += 1) listed += fixture.tables_at(level).size();
  CHECK(files == listed);
  for (int i = 0; i < 100; i += 1) CHECK(fixture.get(key_of(i)) == kValue);
}

CASE(crowded_level_0_is_compacted_at_once) {
  Fixture fixture;
  // The last table of level 0 reaches into the second of level 1.
  const int count = store::kCrowdedTables, end = 10 * count;
  std::vector<Table> tables{table_of(1, 0, end - 5), table_of(1, end - 5, end)};
  for (int i = 0; i < count; i += 1) tables.push_back(table_of(0, 10 * i, 10 * i + 10));
  fixture.lay_out(tables);
  fixture.env.table_bytes = 0;
  fixture.open();
  fixture.env.settle();
  CHECK(fixture.tables_at(0).empty());
  CHECK(fixture.env.table_bytes < 1.2 * end * KiB);
}

CASE(a_flush_keeps_the_turn_of_its_folder) {
  static std::promise<void> released, ended;
  static std::string order;
  Fixture fixture;
  fixture.open();
  store::Scheduler first(fixture.env), second(fixture.env);
  first.begin();
  second.begin();
  leveldb::Env& compacting = *leveldb::Env::Default();
  compacting.Schedule([](void*) { released.get_future().wait(); }, nullptr);
  first.schedule([](void*) { order += "flush "; }, fixture.db.get());
  second.schedule([](void*) { order += "second "; }, fixture.db.get());
  first.hurry();
  fixture.env.settle();
  first.schedule([](void*) { order += "first "; }, fixture.db.get());
  compacting.Schedule([](void*) { ended.set_value(); }, nullptr);
  released.set_value();
  ended.get_future().wait();
  CHECK(order == "flush first second ");
}

// Sorted input

struct Cost {
  // Bytes of tables that were written, for each byte of the values.
  double written;
  size_t tables;
};

enum class Until { kLastWrite, kRest };

// Writes as the applier does, with the meta record in each batch. Three memtables fit a table.
Cost cost_of(const std::vector<Table>& before, int memtables, int (*number_at)(int),
             Until until = Until::kLastWrite) {
  constexpr int kMemtableKeys = 32;
  Fixture fixture;
  fixture.lay_out(before);
  fixture.options.write_buffer_size = 2 * kMemtableKeys * KiB;
  fixture.options.max_file_size = 7 * kMemtableKeys * KiB / 2;
  fixture.env.table_bytes = 0;
  fixture.open();
  const int keys = memtables * kMemtableKeys;
  for (int i = 1; i <= keys; i += 1) {
    CHECK(fixture.put(key_of(number_at(i)), kValue).ok() && fixture.put(kMetaKey, key_of(i)).ok());
    if (i % kMemtableKeys != 0) continue;
    CHECK(fixture.db->TEST_CompactMemTable().ok());
    fixture.env.settle();
  }
  for (bool has_joined = until == Until::kRest; has_joined;) {
    CHECK(store::join_tables(*fixture.db, has_joined).ok());
  }
  Cost cost{static_cast<double>(fixture.env.table_bytes) / (keys * KiB), 0};
  fixture.close();
  fixture.open();
  for (int i = 1; i <= keys; i += 1) CHECK(fixture.get(key_of(number_at(i))) == kValue);
  CHECK(fixture.get(kMetaKey) == key_of(keys));
  for (int level = 1; level < kNumLevels; level += 1) {
    cost.tables += fixture.tables_at(level).size();
  }
  std::fprintf(stderr, "  written %.2f times, %zu tables\n", cost.written, cost.tables);
  return cost;
}

int ascending(int i) { return i; }
int descending(int i) { return 100'000 - i; }

CASE(sorted_input_is_written_once) {
  CHECK(cost_of({}, 40, ascending).written < 1.15);
  CHECK(cost_of({}, 40, descending).written < 1.15);
}

// Only the first tables are rewritten, until each level has a gap.
CASE(sorted_input_between_older_keys) {
  for (const std::string& later : {std::string("z"), kMetaKey}) {
    const auto around = [&](int level, uint64_t sequence) {
      return Table{level, {{"0", sequence, "v"}, {later, sequence, "v"}}};
    };
    CHECK(cost_of({around(1, 2), around(2, 1)}, 48, ascending).written < 1.5);
  }
}

CASE(short_tables_are_joined) {
  constexpr int kMemtables = 150, kReservedTables = 1;
  const Cost cost = cost_of({}, kMemtables, ascending);
  // Levels end in the middle of a group.
  CHECK(cost.tables <= kMemtables / 3 + store::kSurplusTablesMax + kReservedTables + kNumLevels);
  CHECK(cost.written < 2);
}

CASE(tables_at_rest_are_long_and_written_twice) {
  for (const int memtables : {24, 150}) {
    const Cost cost = cost_of({}, memtables, ascending, Until::kRest);
    CHECK(cost.tables <= memtables / 3 + store::kSurplusTablesAtRest + kNumLevels);
    CHECK(cost.written < 2.2);
  }
}

CASE(flush_leaves_out_ended_records) {
  const std::string key = std::string(store::kReservedStart) + "record";
  const std::vector<std::string> values{"first", "second", "", "third", ""};
  // A bit for each write that a snapshot follows.
  for (unsigned seen = 0; seen < 1u << values.size(); seen += 1) {
    Fixture fixture;
    fixture.lay_out({{1, {{key, 1, "old"}}}});
    fixture.open();
    std::map<const leveldb::Snapshot*, std::string> snapshots;
    size_t needed = 1;
    for (size_t i = 0; i < values.size(); i += 1) {
      CHECK((values[i].empty() ? fixture.db->Delete({}, key) : fixture.put(key, values[i])).ok());
      const bool is_seen = (seen >> i & 1) == 1;
      if (is_seen) snapshots[fixture.db->GetSnapshot()] = values[i];
      if (is_seen || i + 1 == values.size()) needed += 1;
    }
    CHECK(fixture.db->TEST_CompactMemTable().ok() && fixture.get(key).empty());
    for (const auto& [snapshot, value] : snapshots) {
      CHECK(fixture.get(key, snapshot) == value);
      fixture.db->ReleaseSnapshot(snapshot);
    }
    const std::unique_ptr<leveldb::Iterator> at(fixture.db->TEST_NewInternalIterator());
    size_t stored = 0;
    for (at->SeekToFirst(); at->Valid(); at->Next()) stored += 1;
    CHECK(stored == needed);
  }
}

// Entries and stores

std::string record_of(const std::string& value, uint64_t expiry_ms = 0) {
  std::string record(store::Record::kValueAt, '\0');
  if (expiry_ms == 0) return record + value;
  record.back() = store::Record::kExpiring;
  leveldb::PutFixed64(&record, expiry_ms);
  return record + value;
}

std::string sealed(const std::string& key, std::string record) {
  leveldb::EncodeFixed32(record.data(), store::Record{record}.checksum({{}, key}));
  return record;
}

// An empty value stands for a deletion.
std::string packed(const std::string& key, const std::string& value) {
  std::string entry;
  store::append_header(entry, key.size(), value.empty() ? store::kNone : value.size());
  return entry + key + value;
}

std::shared_ptr<store::Store> open(const std::string& path) {
  std::shared_ptr<store::Store> opened;
  CHECK(store::Store::open(path, {MiB, 32 * KiB, 16 * KiB, false, MiB, 100}, opened).ok());
  return opened;
}

using Contents = std::map<std::string, std::string>;

// By a scan, and confirmed by gets.
Contents contents_of(const store::Store& opened) {
  Contents found;
  const std::unique_ptr<leveldb::Iterator> at(opened.db().NewIterator(store::read_options()));
  for (at->SeekToFirst(); at->Valid(); at->Next()) {
    leveldb::StringValueSink sink(&found[at->key().ToString()]);
    CHECK(opened.db().Get({}, at->key(), &sink).ok() && found.rbegin()->second == at->value());
  }
  CHECK(at->status().ok());
  return found;
}

CASE(compaction_drops_replaced_values_beside_sorted_input) {
  Fixture fixture;
  const auto opened = open(fixture.path);
  const std::string meta = packed(kMetaKey, "v");
  for (const std::string& memtable :
       {packed("x", "secret") + packed("x", kValue), packed("a", kValue) + packed("b", kValue)}) {
    CHECK(opened->write(memtable + meta).ok() && store::flush(opened->db()).ok());
  }
  opened->compact("a", "z");
  auto& db = static_cast<leveldb::DBImpl&>(opened->db());
  const std::unique_ptr<leveldb::Iterator> at(db.TEST_NewInternalIterator());
  for (at->SeekToFirst(); at->Valid(); at->Next()) CHECK(at->value() != "secret");
}

CASE(a_late_deletion_spares_new_tables) {
  static std::promise<void> released;
  Fixture fixture;
  fixture.lay_out({});
  for (uint64_t left_over = 2; left_over < 10; left_over += 1) {
    CHECK(leveldb::WriteStringToFile(&fixture.env, "torn", fixture.table_path(left_over)).ok());
  }
  // As a compaction of another folder does, this keeps the thread that deletes busy.
  leveldb::Env::Default()->Schedule([](void*) { released.get_future().wait(); }, nullptr);
  auto opened = open(fixture.path);
  CHECK(opened->write(packed("k", "v")).ok() && store::flush(opened->db()).ok());
  released.set_value();
  opened.reset();
  CHECK((contents_of(*open(fixture.path)) == Contents{{"k", "v"}}));
}

CASE(a_compacted_range_has_freed_its_space) {
  static std::promise<void> released;
  Fixture fixture;
  fixture.lay_out({{1, {{"k", 2, ""}}}, {2, {{"k", 1, "v"}}}});
  fixture.open();
  leveldb::Env::Default()->Schedule([](void*) { released.get_future().wait(); }, nullptr);
  store::compact_range(*fixture.db, "a", "z");
  CHECK(!std::filesystem::exists(fixture.table_path(3)));
  released.set_value();
}

// Loads

// Each round loads some keys and writes others meanwhile, over the results of the earlier rounds.
CASE(loads_and_writes_agree_with_a_map) {
  Fixture fixture;
  std::mt19937 random(1);
  Contents expected;
  for (int round = 1; round <= 24; round += 1) {
    const auto opened = open(fixture.path);
    store::TableLoad load(*opened);
    for (int i = random() % (20 * round); i < 20 * round + 100; i += 1 + random() % 3) {
      const std::string key = key_of(i);
      const std::string record = random() % 4 == 0 ? "" : record_of(key_of(round) + kValue);
      expected[key] = record.empty() ? record : sealed(key, record);
      std::string entry = packed(key, record);
      const bool is_write = random() % 3 == 0;
      const Status status = is_write ? opened->write(packed(key, expected[key])) : load.add(entry);
      if (!status.ok()) std::fprintf(stderr, "round %d: %s\n", round, status.ToString().c_str());
      CHECK(status.ok());
      if (record.empty()) expected.erase(key);
    }
    CHECK(load.finish().ok());
    CHECK(contents_of(*opened) == expected);
    store::OrderStep step;
    CHECK(store::check_order(*opened, UINT64_MAX, step).ok() && !step.has_fixed);
  }
}

CASE(load_refuses_what_would_break_a_table) {
  const std::string record = record_of("v");
  std::string blob = record;
  blob[store::Record::kValueAt - 1] = store::Record::kBlob;
  for (std::string wrong :
       {packed("a", record), packed("b", record), packed(store::kReservedStart, record),
        packed("c", "short"), packed("c", blob), packed("c", record).substr(0, 12)}) {
    Fixture fixture;
    const auto opened = open(fixture.path);
    store::TableLoad load(*opened);
    std::string first = packed("b", record), later = packed("d", record);
    CHECK(load.add(first).ok());
    CHECK(load.add(wrong).IsInvalidArgument() && !load.add(later).ok() && !load.finish().ok());
    CHECK(contents_of(*opened).empty());
  }
}

constexpr int kExpiringKeys = 80;

Status load_expiring(const store::Store& opened) {
  store::TableLoad load(opened);
  std::string entries;
  for (int i = 0; i < kExpiringKeys; i += 1) entries += packed(key_of(i), record_of(kValue, i + 1));
  load.add(entries);
  return load.finish();
}

// They are the first keys, and each is in the list of expiries.
int count_expiring(const std::string& path) {
  Contents found = contents_of(*open(path));
  int count = 0;
  for (; found.count(key_of(count)) == 1; count += 1) {
    const std::string key = key_of(count);
    const std::string time = std::string(7, '\0') + static_cast<char>(count + 1);
    CHECK(found[key] == sealed(key, record_of(kValue, count + 1)));
    CHECK(found.count(std::string{store::kListByte, store::kExpiryTag} + time + key) == 1);
  }
  CHECK(found.lower_bound(key_of(count)) == found.lower_bound(store::kReservedStart));
  return count;
}

// An image has the names as of the folder's last sync, and each file as of its own last sync.
CASE(load_survives_a_power_cut_at_each_sync) {
  Fixture fixture;
  auto opened = open(fixture.path);
  Contents synced;
  std::vector<std::string> names;
  std::vector<Contents> images;
  std::mutex mutex;
  const auto sync = [&](const fs::path& path) {
    if (fs::is_directory(path)) {
      CHECK(fixture.env.GetChildren(path, &names).ok());
    } else {
      CHECK(leveldb::ReadFileToString(&fixture.env, path, &synced[path.filename()]).ok());
    }
  };
  for (const fs::path file : fs::directory_iterator(fixture.path)) sync(file);
  sync(fixture.path);
  on_full_sync = [&](int descriptor) {
    const std::lock_guard<std::mutex> lock(mutex);
    sync(fs::read_symlink("/proc/self/fd/" + std::to_string(descriptor)));
    images.emplace_back();
    for (const std::string& name : names) {
      if (name[0] != '.') images.back()[name] = synced[name];
    }
    return 0;
  };
  CHECK(load_expiring(*opened).ok());
  opened.reset();
  on_full_sync = nullptr;
  std::set<int> counts;
  for (const Contents& image : images) {
    Fixture after;
    for (const auto& [name, bytes] : image) {
      CHECK(WriteStringToFile(leveldb::Env::Default(), bytes, after.path + "/" + name).ok());
    }
    const int count = count_expiring(after.path);
    CHECK(counts.empty() || count >= *counts.rbegin());
    counts.insert(count);
  }
  CHECK(counts.size() > 4 && *counts.rbegin() == kExpiringKeys);
}

CASE(load_reports_each_failed_sync) {
  for (int failing = 1;; failing += 1) {
    Fixture fixture;
    auto opened = open(fixture.path);
    std::atomic<int> syncs{0};
    on_full_sync = [&](int) {
      errno = EIO;
      return ++syncs == failing ? -1 : 0;
    };
    const Status status = load_expiring(*opened);
    opened.reset();
    on_full_sync = nullptr;
    const int count = count_expiring(fixture.path);
    CHECK(status.ok() ? count == kExpiringKeys && failing > 20 : status.error_number() == EIO);
    if (syncs < failing) return;
  }
}

// Checks of records

CASE(the_middle_key_halves_the_tables_of_users) {
  Fixture empty, fixture;
  empty.lay_out({});
  CHECK(store::middle_key(*open(empty.path)).empty());
  std::vector<Table> tables;
  for (int i = 0; i < 4; i += 1) {
    tables.push_back({2 + i % 2, {{key_of(i), 1, kValue}}});
    tables.push_back({2, {{store::kReservedStart + key_of(i), 1, kValue}}});
  }
  fixture.lay_out(tables);
  CHECK(store::middle_key(*open(fixture.path)) == key_of(2));
}

CASE(checks_find_each_wrong_record) {
  constexpr int kKeys = 10;
  for (int wrong = 0; wrong <= kKeys; wrong += 1) {
    Table table{1, {}};
    for (int i = 0; i < kKeys; i += 1) {
      table.entries.push_back({key_of(i), 2, sealed(key_of(i + (i == wrong)), record_of(kValue))});
      table.entries.push_back({key_of(i), 1, "replaced, and never read"});
    }
    Fixture fixture;
    const uint64_t bytes = fixture.lay_out({table})[0];
    uint64_t found = 0;
    CHECK(store::check_table(fixture.path, 2, bytes, found).ok() && found == (wrong < kKeys));

    const auto opened = open(fixture.path);
    store::RecordStep step;
    int entries = 0;
    do {
      const std::string from = std::exchange(step, {}).key;
      CHECK(store::check_records(*opened, from, "z", 3 * KiB, 0, step).ok());
      entries += step.totals.entries;
    } while (step.end == store::CheckEnd::kMoreFollow);
    CHECK(entries == wrong && (step.end == store::CheckEnd::kWrongRecord) == (wrong < kKeys));

    // Without its parity.
    fs::resize_file(fixture.table_path(2), bytes);
    flip_byte(fixture.table_path(2), 100);
    CHECK(store::check_table(fixture.path, 2, bytes, found).IsCorruption());
    CHECK(store::check_records(*opened, "", "z", MiB, 0, step).IsCorruption());
  }
}

}  // namespace

int main(int count, char** arguments) { return themis::test::run_cases(count, arguments); }
