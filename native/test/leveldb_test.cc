// Tests of our LevelDB. Each patch names the case that fails without it (patches.mjs).
#include <fstream>
#include <future>
#include <set>

#include "../leveldb/levels.h"
#include "../leveldb/store.h"
#include "leveldb_fixture.h"
#include "queries.h"
#include "table/format.h"

namespace {

using namespace themis::test;
namespace store = themis::store;
namespace fs = std::filesystem;

constexpr size_t KiB = 1024, MiB = 1024 * KiB;

std::string key_of(int number) { return std::to_string(1'000'000 + number); }

// Keys 0 to count - 1, each with 1 KiB of `letter`: four of them fill a block.
Table table_of(int level, int count, leveldb::SequenceNumber sequence, char letter) {
  Table table{level, {}};
  for (int i = 0; i < count; i += 1) {
    table.entries.push_back({key_of(i), sequence, std::string(KiB, letter)});
  }
  return table;
}

const Status kFault = Status::IOError("planted");

// Damage

// `offset_in` gives the byte to damage from the size and the footer of the table.
void check_repair(uint64_t (*offset_in)(uint64_t, const leveldb::Footer&)) {
  Fixture fixture;
  const uint64_t bytes = fixture.lay_out({table_of(1, 40, 1, 'v')})[0];
  char end[leveldb::Footer::kEncodedLength];
  std::ifstream(fixture.table_path(2)).seekg(bytes - sizeof end).read(end, sizeof end);
  Slice encoded(end, sizeof end);
  leveldb::Footer footer;
  CHECK(footer.DecodeFrom(&encoded).ok());
  flip_byte(fixture.table_path(2), offset_in(bytes, footer));
  fixture.open();
  for (int i = 0; i < 40; i += 1) CHECK(fixture.get(key_of(i)) == std::string(KiB, 'v'));
  CHECK(fixture.own->repairs == 1);
}

CASE(repairs_a_block) {
  check_repair([](uint64_t bytes, const leveldb::Footer&) { return bytes / 2; });
  check_repair([](uint64_t, const leveldb::Footer& footer) {
    return footer.metaindex_handle().offset();
  });
}

CASE(repairs_a_footer) {
  check_repair([](uint64_t bytes, const leveldb::Footer&) { return bytes - 1; });
}

CASE(scan_ends_at_a_failure) {
  for (const bool is_reverse : {false, true}) {
    Fixture fixture;
    const uint64_t bytes = fixture.lay_out({table_of(1, 40, 1, 'v')})[0];
    fs::resize_file(fixture.table_path(2), bytes);
    flip_byte(fixture.table_path(2), bytes / 2);
    fixture.open();
    const std::unique_ptr<leveldb::Iterator> all(fixture.db->NewIterator(store::read_options()));
    int count = 0;
    is_reverse ? all->SeekToLast() : all->SeekToFirst();
    for (; all->Valid(); is_reverse ? all->Prev() : all->Next()) count += 1;
    CHECK(all->status().IsCorruption());
    CHECK(count >= 16 && count <= 20);
  }
}

// Reads until a call fails or the range ends; every entry must be the next key with its new value.
bool scan_fails(const std::shared_ptr<store::Store>& opened, int keys, bool is_reverse,
                size_t page) {
  store::Scan scan(std::make_shared<store::Snapshot>(opened), {"", "", false, is_reverse});
  for (int done = 0, failures = 0; failures < 2;) {
    std::string answer;
    // A call that failed may be repeated.
    if (!scan.next(page, SIZE_MAX, true, answer).ok()) {
      failures += 1;
      continue;
    }
    for (Slice rest = answer; !rest.empty(); done += 1) {
      if (leveldb::DecodeFixed32(rest.data()) == store::kNone) return false;
      const std::string entry = key_of(is_reverse ? keys - 1 - done : done) + std::string(KiB, 'n');
      rest.remove_prefix(store::kHeaderBytes);
      CHECK(rest.starts_with(entry));
      rest.remove_prefix(entry.size());
    }
  }
  return true;
}

bool reader_gives_up(const store::Store& opened, bool is_reverse, size_t page) {
  Queries queries;
  store::Range range = {"", "2", true, is_reverse};
  while (queries.slice(opened, QueryKind::kStored, range, page)) {
    for (size_t at = 0; at < queries.count(); at += 1) CHECK(queries.value(at)[0] == 'n');
    if (queries.has_ended()) return false;
  }
  return true;
}

// LevelDB's iterator goes on with the other levels after a failed read.
CASE(scans_never_give_older_entries) {
  constexpr int kKeys = 16;
  for (const int level : {0, 1}) {
    // Each data block, and the footer.
    for (const uint64_t percent : {10, 35, 60, 85, 100}) {
      Fixture fixture;
      const uint64_t bytes =
          fixture.lay_out({table_of(level, kKeys, 2, 'n'), table_of(2, kKeys, 1, 'o')})[0];
      fs::resize_file(fixture.table_path(2), bytes);
      flip_byte(fixture.table_path(2), (bytes - 1) * percent / 100);
      std::shared_ptr<store::Store> opened;
      CHECK(store::Store::open(fixture.path, {MiB, MiB, MiB, false, MiB, 100}, opened).ok());
      for (const size_t page : {1, 3, 4, 100}) {
        CHECK(scan_fails(opened, kKeys, false, page) && scan_fails(opened, kKeys, true, page));
        CHECK(reader_gives_up(*opened, false, page) && reader_gives_up(*opened, true, page));
      }
    }
  }
}

CASE(short_footer_is_damage) {
  leveldb::BlockHandle handle;
  handle.set_offset(0);
  handle.set_size(0);
  leveldb::Footer footer;
  footer.set_index_handle(handle);
  footer.set_metaindex_handle(handle);
  std::string bytes;
  footer.EncodeTo(&bytes);
  for (size_t length = 0; length <= bytes.size(); length += 1) {
    Slice read(bytes.data(), length);
    CHECK(footer.DecodeFrom(&read).ok() == (length == bytes.size()));
  }
}

CASE(short_key_in_manifest_is_damage) {
  constexpr char kCompactPointer = 5, kLevel = 1;
  for (char length = 0; length <= 8; length += 1) {
    std::string record{kCompactPointer, kLevel, length};
    record.append(length, 1);
    CHECK(leveldb::VersionEdit().DecodeFrom(record).ok() == (length == 8));
  }
}

// When and how much LevelDB compacts

CASE(gets_start_no_compaction) {
  Fixture fixture;
  fixture.lay_out({{1, {{"a", 2, "v"}, {"z", 2, "v"}}}, {2, {{"m", 1, "v"}}}});
  fixture.open();
  for (int i = 0; i < 1000; i += 1) CHECK(fixture.get("m") == "v");
  fixture.env.settle();
  CHECK(fixture.tables_at(1).size() == 1);
}

CASE(writes_go_on_at_level_0) {
  Fixture fixture;
  std::vector<Table> tables;
  for (uint64_t i = 1; i <= 35; i += 1) tables.push_back({0, {{"k", i, "v"}}});
  fixture.lay_out(tables);
  fixture.options.write_buffer_size = 64 * KiB;
  fixture.env.hold();
  fixture.open();
  CHECK(fixture.put("k", std::string(64 * KiB, 'v')).ok());
  CHECK(fixture.env.sleeps == 0);
  // This one needs a new memtable.
  CHECK(fixture.put("k", "v").ok());
}

// The least limit is eight memtables, 256 KiB; LevelDB's own is 10 MiB.
CASE(levels_follow_the_last) {
  for (const int below : {1200, 3000}) {
    Fixture fixture;
    fixture.lay_out({table_of(1, 300, 2, 'n'), table_of(2, below, 1, 'o')});
    fixture.options.write_buffer_size = 32 * KiB;
    fixture.env.hold();
    fixture.open();
    const leveldb::MutexLock locked(&store::Internals::lock(*fixture.db));
    // Level 1 has more than a sixth of 1200 KiB; 3000 KiB are more than six times the least limit.
    CHECK(store::Internals::versions(*fixture.db).NeedsCompaction());
  }
  Fixture fixture;
  fixture.lay_out({table_of(2, 400, 2, 'n'), table_of(3, 3000, 1, 'o')});
  fixture.options.write_buffer_size = 32 * KiB;
  fixture.open();
  fixture.env.settle();
  CHECK(fixture.tables_at(2).size() == 1);
}

// The limit of level 1 is 256 KiB.
CASE(long_level_comes_before_level_0) {
  const struct {
    uint64_t waiting;
    int kibibytes, next_level;
  } rows[] = {{20, 300, 0}, {20, 500, 1}, {32, 500, 0}};
  for (const auto& [waiting, kibibytes, next_level] : rows) {
    Fixture fixture;
    std::vector<Table> tables{table_of(1, kibibytes, 2, 'n'), table_of(2, 1200, 1, 'o')};
    for (uint64_t i = 1; i <= waiting; i += 1) tables.push_back({0, {{"k", 2 + i, "v"}}});
    fixture.lay_out(tables);
    fixture.options.write_buffer_size = 32 * KiB;
    fixture.env.hold();
    fixture.open();
    const leveldb::MutexLock locked(&store::Internals::lock(*fixture.db));
    const std::unique_ptr<leveldb::Compaction> next(
        store::Internals::versions(*fixture.db).PickCompaction());
    CHECK(next != nullptr && next->level() == next_level);
  }
}

CASE(manifest_stays_short) {
  Fixture fixture;
  fixture.open();
  // Each edit names the key twice: 5 MiB in all.
  const std::string key(64 * KiB, 'k');
  for (int i = 0; i < 40; i += 1) {
    CHECK(fixture.put(key, key_of(i)).ok() && fixture.db->TEST_CompactMemTable().ok());
    fixture.env.settle();
  }
  fixture.close();
  uint64_t bytes = 0;
  for (const fs::directory_entry& file : fs::directory_iterator(fixture.path)) {
    if (contains(file.path(), "MANIFEST")) bytes += file.file_size();
  }
  CHECK(bytes < 2500 * KiB);
  fixture.open();
  CHECK(fixture.get(key) == key_of(39));
}

CASE(tables_may_be_tiny) {
  Fixture fixture;
  // Below the least sizes.
  fixture.options.write_buffer_size = fixture.options.max_file_size = 1;
  std::atomic<int> logs{0};
  fixture.env.fault = [&](const std::string& call, const std::string& name) {
    logs += call == "create" && contains(name, ".log");
    return Status::OK();
  };
  fixture.open();
  for (int i = 0; i < 100; i += 1) {
    CHECK(fixture.put(key_of(i * 37 % 100), std::string(KiB, 'v')).ok());
  }
  fixture.db->CompactRange(nullptr, nullptr);
  CHECK(logs >= 10);
  for (int level = 0; level < leveldb::config::kNumLevels; level += 1) {
    for (const auto& table : fixture.tables_at(level)) CHECK(table.file_size < 10 * KiB);
  }
}

// Versions of a key

// In each layout the versions of k straddle two tables, and the compaction reaches only the first.
CASE(split_keys_move_together) {
  const Entry newer{"k", 9, "new"}, deleted{"k", 9, ""}, older{"k", 5, "old"};
  const auto at = [](const char* key, uint64_t sequence) { return Entry{key, sequence, "v"}; };
  const struct {
    const char* compacted;
    const char* value;
    std::vector<Table> tables;
  } layouts[] = {
      // The inputs of the upper level, over two borders.
      {"a", "new", {{1, {at("a", 1), newer}}, {1, {{"k", 7, "old"}}}, {1, {older, at("z", 1)}}}},
      // Those of the lower level.
      {"b", "", {{1, {at("b", 20)}}, {2, {at("a", 1), deleted}}, {2, {older, at("z", 1)}}}},
      // The upper inputs after they grew to the range of the lower ones.
      {"a", "new", {{1, {at("a", 20)}}, {1, {at("c", 20), newer}}, {1, {older, at("z", 1)}},
                    {2, {at("a", 1), at("d", 1)}}}},
      // The lower inputs for such a growth, which are as many as before but not the same.
      {"e", "", {{1, {at("a", 20), at("d", 20)}}, {1, {at("e", 20)}}, {2, {at("a", 1)}},
                 {2, {at("c", 1), deleted}}, {2, {older, at("z", 1)}}}},
  };
  for (const auto& [compacted, value, tables] : layouts) {
    Fixture fixture;
    fixture.lay_out(tables);
    fixture.open();
    CHECK(fixture.get("k") == value);
    fixture.compact(1, compacted, compacted);
    for (const auto& left : fixture.tables_at(1)) CHECK(left.smallest.user_key() != compacted);
    CHECK(fixture.get("k") == value);
  }
}

// A table ends by its size or, with small values, by its overlap with the level after the next.
CASE(no_border_splits_a_key) {
  for (const size_t value_bytes : {KiB, size_t{1}}) {
    Fixture fixture;
    constexpr int kKeys = 12, kVersions = 7;
    std::vector<Table> tables = {{1, {{key_of(0), 2, "v"}}}};
    const std::string below(24 * KiB, 'o'), value(value_bytes, 'v');
    for (int i = 0; i < kKeys; i += 1) tables.push_back({2, {{key_of(i), 1, below}}});
    fixture.lay_out(tables);
    fixture.options.max_file_size = 4 * KiB;
    fixture.open();
    std::vector<const leveldb::Snapshot*> snapshots;
    for (int version = 0; version < kVersions; version += 1) {
      for (int i = 0; i < kKeys; i += 1) CHECK(fixture.put(key_of(i), value).ok());
      snapshots.push_back(fixture.db->GetSnapshot());
    }
    CHECK(fixture.db->TEST_CompactMemTable().ok());
    fixture.db->TEST_CompactRange(0, nullptr, nullptr);
    const auto written = fixture.tables_at(1);
    CHECK(written.size() > 3);
    for (size_t i = 1; i < written.size(); i += 1) {
      CHECK(written[i - 1].largest.user_key() != written[i].smallest.user_key());
    }
    for (const leveldb::Snapshot* snapshot : snapshots) fixture.db->ReleaseSnapshot(snapshot);
  }
}

// Six writes of a key, every third a deletion, under each set of snapshots between them.
CASE(keeps_only_versions_that_are_seen) {
  constexpr int kWrites = 6;
  for (unsigned taken = 0; taken < 1u << (kWrites - 1); taken += 1) {
    Fixture fixture;
    fixture.lay_out({{1, {{"k", 2, "above"}}}, {2, {{"k", 1, "below"}}}});
    fixture.open();
    std::map<const leveldb::Snapshot*, std::string> seen = {{fixture.db->GetSnapshot(), "above"}};
    for (int i = 0; i < kWrites; i += 1) {
      const std::string value = i % 3 == 1 ? "" : key_of(i);
      CHECK((value.empty() ? fixture.db->Delete({}, "k") : fixture.put("k", value)).ok());
      if (taken >> i & 1) seen[fixture.db->GetSnapshot()] = value;
    }
    seen[nullptr] = key_of(kWrites - 1);
    fixture.db->CompactRange(nullptr, nullptr);
    const std::unique_ptr<leveldb::Iterator> all(fixture.db->TEST_NewInternalIterator());
    size_t versions = 0;
    for (all->SeekToFirst(); all->Valid(); all->Next()) versions += 1;
    CHECK(versions == seen.size());
    for (const auto& [snapshot, value] : seen) {
      CHECK(fixture.get("k", snapshot) == value);
      if (snapshot != nullptr) fixture.db->ReleaseSnapshot(snapshot);
    }
  }
}

// Compactions beside writes

// A manual compaction of level 1 that has a gap between its inputs. `during` runs in its thread
// when it begins the first output; `fault` gets all later calls.
void compact_with(Fixture& fixture, std::function<void()> during,
                  decltype(FaultyEnv::fault) fault) {
  fixture.lay_out({{1, {{"a", 1, "v"}, {"b", 1, "v"}, {"c", 1, "v"}}}, {1, {{"z", 1, "v"}}}});
  fixture.options.write_buffer_size = 64 * KiB;
  fixture.open();
  fixture.env.fault = [=, has_begun = false](const auto& call, const auto& name) mutable {
    if (has_begun) return fault(call, name);
    has_begun = call == "create" && contains(name, ".ldb");
    if (has_begun) during();
    return Status::OK();
  };
  fixture.db->TEST_CompactRange(1, nullptr, nullptr);
}

void fill_memtable(Fixture& fixture) {
  CHECK(fixture.put("m", std::string(64 * KiB, 'm')).ok());
  CHECK(fixture.put("n", "v").ok());
}

CASE(flush_stays_out_of_a_compaction) {
  Fixture fixture;
  compact_with(
      fixture, [&] { fill_memtable(fixture); }, [](auto, auto) { return Status::OK(); });
  CHECK(fixture.get("m") == std::string(64 * KiB, 'm'));
  CHECK(fixture.get("z") == "v");
}

CASE(compaction_ends_at_a_failed_flush) {
  Fixture fixture;
  int attempts = 0, edits = 0;
  compact_with(
      fixture, [&] { fill_memtable(fixture); },
      [&](const std::string& call, const std::string& name) {
        edits += contains(name, "MANIFEST");
        if (call != "create" || !contains(name, ".ldb")) return Status::OK();
        attempts += 1;
        return kFault;
      });
  fixture.env.settle();
  CHECK(attempts == 1 && edits == 0);
  CHECK(!fixture.put("k", "v").ok());
  CHECK(fixture.get("z") == "v");
}

CASE(manual_compaction_outlives_an_error) {
  Fixture fixture;
  std::promise<void> returned;
  const auto fail = [&] {
    {
      const leveldb::MutexLock locked(&store::Internals::lock(*fixture.db));
      store::Internals::fail(*fixture.db, kFault);
    }
    // Time for the caller to return, which it must not do while this thread compacts.
    CHECK(returned.get_future().wait_for(std::chrono::milliseconds(500)) ==
          std::future_status::timeout);
  };
  compact_with(fixture, fail, [](const std::string&, const std::string&) { return Status::OK(); });
  returned.set_value();
  fixture.env.settle();
}

// Files

CASE(writes_are_not_logged) {
  Fixture fixture;
  fixture.env.fault = [](const std::string& call, const std::string& name) {
    CHECK(call != "append" || !contains(name, ".log"));
    return Status::OK();
  };
  fixture.open();
  CHECK(store::unflushed_bytes(*fixture.db) == 0);
  CHECK(fixture.put("flushed", "v").ok() && store::flush(*fixture.db).ok());
  CHECK(fixture.put("lost", "v").ok() && store::unflushed_bytes(*fixture.db) > 0);
  fixture.close();
  fixture.open();
  CHECK(fixture.get("flushed") == "v" && fixture.get("lost") == "");
}

CASE(flush_behind_a_writer_is_done) {
  Fixture fixture;
  fixture.options.write_buffer_size = 64 * KiB;
  fixture.open();
  fixture.env.hold();
  // Two full memtables, so that the next writer waits at the head of the queue.
  for (const char* key : {"a", "b"}) CHECK(fixture.put(key, std::string(100 * KiB, 'v')).ok());
  const auto await_writers = [&](size_t count) {
    for (size_t found = 0; found < count; std::this_thread::yield()) {
      const leveldb::MutexLock locked(&store::Internals::lock(*fixture.db));
      found = store::Internals::writers(*fixture.db);
    }
  };
  std::thread writer([&] { CHECK(fixture.put("c", "v").ok()); });
  await_writers(1);
  std::thread flusher([&] { CHECK(store::flush(*fixture.db).ok()); });
  await_writers(2);
  fixture.env.settle();
  writer.join();
  flusher.join();
  CHECK(store::unflushed_bytes(*fixture.db) == 0);
}

CASE(first_manifest_is_synced) {
  Fixture fixture;
  std::set<std::string> unsynced;
  int renames = 0;
  fixture.env.fault = [&](const std::string& call, const std::string& name) {
    if (call == "append") unsynced.insert(name);
    if (call == "sync") unsynced.erase(name);
    if (call == "rename" && contains(name, "CURRENT")) {
      renames += 1;
      CHECK(unsynced.empty());
    }
    return Status::OK();
  };
  fixture.open();
  CHECK(renames > 0);
}

std::string path_of(int descriptor) {
  std::error_code none;
  return fs::read_symlink("/proc/self/fd/" + std::to_string(descriptor), none);
}

CASE(descriptors_close_on_exec) {
  Fixture fixture;
  std::set<std::string> checked;
  const auto check_all = [&](int) {
    for (int descriptor = 0; descriptor < 1024; descriptor += 1) {
      if (!contains(path_of(descriptor), "themis-leveldb-")) continue;
      checked.insert(fs::path(path_of(descriptor)).filename());
      CHECK(fcntl(descriptor, F_GETFD) == FD_CLOEXEC);
    }
    return 0;
  };
  // The folder itself is open only for its sync.
  on_full_sync = check_all;
  fixture.open();
  CHECK(fixture.put("k", "v").ok() && fixture.db->TEST_CompactMemTable().ok());
  fixture.env.settle();
  on_full_sync = nullptr;
  leveldb::Env& plain = *leveldb::Env::Default();
  leveldb::SequentialFile* read = nullptr;
  leveldb::WritableFile* appended = nullptr;
  leveldb::FileLock* lock = nullptr;
  CHECK(plain.NewSequentialFile(fixture.path + "/CURRENT", &read).ok());
  CHECK(plain.NewAppendableFile(fixture.path + "/appended", &appended).ok());
  CHECK(plain.LockFile(fixture.path + "/locked", &lock).ok());
  check_all(0);
  for (const char* name : {"LOG", "LOCK", "MANIFEST-000002", "CURRENT", "appended", "locked"}) {
    CHECK(checked.count(name) == 1);
  }
  delete read;
  delete appended;
  plain.UnlockFile(lock);
}

CASE(syncs_reach_the_medium) {
  Fixture fixture;
  std::string synced;
  int refusal = 0;
  on_full_sync = [&](int descriptor) {
    synced += path_of(descriptor) + "\n";
    errno = refusal;
    return refusal == 0 ? 0 : -1;
  };
  const uint64_t bytes = fixture.lay_out({table_of(1, 4, 1, 'v')})[0];
  CHECK(contains(synced, "000002.ldb\n"));
  synced.clear();
  flip_byte(fixture.table_path(2), bytes / 2);
  fixture.open();
  const auto put_durably = [&] {
    return fixture.put("k", "v").ok() && store::flush(*fixture.db).ok();
  };
  CHECK(put_durably());
  CHECK(fixture.get(key_of(0)) == std::string(KiB, 'v'));
  const std::string folder = fs::path(fixture.path).filename().string() + "\n";
  for (const char* part : {"MANIFEST-", "000002.ldb\n", folder.c_str()}) {
    CHECK(contains(synced, part));
  }
  // A file system without the call gets the usual sync; a failure of the device is one.
  for (const int error : {ENOTSUP, EINVAL, ENOTTY, EIO}) {
    refusal = error;
    CHECK(put_durably() == (error != EIO));
  }
  on_full_sync = nullptr;
}

CASE(writes_survive_a_flush_of_all_files) {
  Fixture fixture;
  const std::string name = fixture.path + "/written";
  leveldb::WritableFile* file = nullptr;
  CHECK(leveldb::Env::Default()->NewWritableFile(name, &file).ok());
  std::atomic<int> flushes{0};
  std::atomic<bool> is_written{false};
  std::thread flusher([&] {
    for (; !is_written; flushes += 1) fflush(nullptr);
  });
  std::string expected, found;
  // Counts the appends that met a flush: on a busy machine the threads seldom run at once.
  for (int i = 0, met = 0; met < 5'000 && i < 5'000'000; i += 1) {
    if (flushes.exchange(0) > 0) met += 1;
    expected += key_of(i);
    CHECK(file->Append(key_of(i)).ok());
    if (i % 16 == 0) CHECK(file->Flush().ok());
  }
  is_written = true;
  flusher.join();
  CHECK(file->Close().ok());
  delete file;
  CHECK(leveldb::ReadFileToString(leveldb::Env::Default(), name, &found).ok());
  CHECK(found == expected);
}

// Every kind of call at once, each thread with a handle of its own, as the sanitizers need it.
CASE(threads_share_a_folder) {
  Fixture fixture;
  constexpr int kKeys = 200, kWrites = 3000;
  // Each value is the number of its write, padded with bytes that compress.
  std::atomic<int> written{0};
  const auto check_value = [](int key, int least, Slice value) {
    const int write = std::stoi(value.ToString()) - 1'000'000;
    CHECK(write % kKeys == key && write + kKeys >= least);
  };
  const auto open = [&] {
    std::shared_ptr<store::Store> opened;
    const store::Settings settings = {64 * KiB, 16 * KiB, 4 * KiB, true, 4 * KiB, 100};
    CHECK(store::Store::open(fixture.path, settings, opened).ok());
    return opened;
  };
  const std::shared_ptr<store::Store> writer = open();
  const auto write_until = [&](int end) {
    for (; written < end; written += 1) {
      const std::string value = key_of(written) + std::string(200, ' ');
      std::string entry;
      leveldb::PutFixed32(&entry, 7);
      leveldb::PutFixed32(&entry, static_cast<uint32_t>(value.size()));
      CHECK(writer->write(entry + key_of(written % kKeys) + value).ok());
    }
  };
  using Opened = std::shared_ptr<store::Store>;
  const std::function<void(const Opened&, int)> calls[] = {
      [&](const Opened& opened, int turn) {
        Queries queries;
        const int least = written;
        if (!queries.get(*opened, key_of(turn % kKeys))) return;
        CHECK(queries.count() == 1);
        check_value(turn % kKeys, least, queries.value(0));
      },
      [&](const Opened& opened, int turn) {
        const int least = written;
        store::Scan scan(std::make_shared<store::Snapshot>(opened),
                         {key_of(turn % kKeys), "", false, false});
        std::string answer;
        CHECK(scan.next(5, SIZE_MAX, true, answer).ok());
        check_value(turn % kKeys, least, answer.substr(store::kHeaderBytes + 7, 7));
      },
      [&](const Opened& opened, int turn) {
        const leveldb::Range all("1000100", "2");
        uint64_t bytes = 0;
        opened->db().GetApproximateSizes(&all, 1, &bytes);
        opened->has_room();
        if (turn % 16 == 0) opened->compact("", "2");
      },
      [&](const Opened& opened, int turn) {
        const std::string target = fixture.path + "/links";
        const int least = written;
        std::string value;
        fs::create_directory(target);
        CHECK(store::flush(opened->db()).ok());
        const std::string key = key_of(turn % kKeys);
        CHECK(store::link_tables(opened->db(), opened->path(), target, key, value).ok());
        check_value(turn % kKeys, least, value);
        fs::remove_all(target);
      },
  };
  write_until(kKeys);
  std::vector<std::thread> threads;
  for (const auto& call : calls) {
    threads.emplace_back([&] {
      for (int turn = 0; turn == 0 || written < kWrites; turn += 1) {
        call(open(), turn);
        std::this_thread::yield();
      }
    });
  }
  write_until(kWrites);
  for (std::thread& thread : threads) thread.join();
}

}  // namespace

int main(int count, char** arguments) { return themis::test::run_cases(count, arguments); }
