// Tests of the index tree (../leveldb/index_tree.h), through the reads of a LevelDB.
#include <fstream>
#include <random>
#include <set>

#include "../leveldb/store.h"
#include "leveldb_fixture.h"

namespace {

using namespace themis::test;
namespace store = themis::store;
namespace fs = std::filesystem;

constexpr size_t KiB = 1024;

std::string key_of(int number) { return std::to_string(1'000'000 + number); }

Table table_of(int level, int count, int stride, size_t value_bytes) {
  Table table{level, {}};
  for (int i = 0; i < count; i += 1) {
    const std::string value(value_bytes, '0' + level);
    table.entries.push_back({key_of(i * stride), 9u - level, value});
  }
  return table;
}

// Few letters, so that keys share prefixes and begin with one another; some are longer than a node.
std::string random_key(std::mt19937& random, const std::string& prefix) {
  std::string key = random() % 16 == 0 ? "" : prefix;
  for (size_t length = random() % 9; length > 0; length -= 1) key += "\x00\x01z\xff"[random() % 4];
  return random() % 64 == 0 ? key + std::string(KiB, 'k') : key;
}

using Values = std::map<std::string, std::string>;

// Compares gets, seeks and steps in both directions with the entries up to a sequence.
void check_reads(Fixture& fixture, const Table& table, leveldb::SequenceNumber sequence,
                 const std::vector<std::string>& keys) {
  Values expected;
  for (const Entry& entry : table.entries) {
    if (entry.sequence <= sequence) expected.emplace(entry.key, entry.value);
  }
  leveldb::SnapshotList snapshots;
  const leveldb::SnapshotImpl* const at = snapshots.New(sequence);
  const std::unique_ptr<leveldb::Iterator> all(fixture.db->NewIterator(store::read_options(at)));
  const auto check_at = [&](Values::iterator entry) {
    CHECK(all->status().ok() && all->Valid() == (entry != expected.end()));
    CHECK(!all->Valid() || (all->key() == entry->first && all->value() == entry->second));
  };
  for (const std::string& key : keys) {
    CHECK(fixture.get(key, at) == (expected.count(key) == 1 ? expected[key] : ""));
    all->Seek(key);
    const auto entry = expected.lower_bound(key);
    check_at(entry);
    if (entry == expected.end()) continue;
    all->Prev();
    check_at(entry == expected.begin() ? expected.end() : std::prev(entry));
  }
  all->SeekToFirst();
  for (auto entry = expected.begin(); entry != expected.end(); all->Next()) check_at(entry++);
  check_at(expected.end());
  all->SeekToLast();
  for (auto entry = expected.end(); entry != expected.begin(); all->Prev()) check_at(--entry);
  check_at(expected.end());
  snapshots.Delete(at);
}

CASE(reads_agree_with_a_map) {
#ifdef __SANITIZE_THREAD__
  // Further seeds vary the keys, not the threads.
  constexpr unsigned kSeeds = 3;
#else
  constexpr unsigned kSeeds = 12;
#endif
  for (unsigned seed = 0; seed < kSeeds; seed += 1) {
    std::fprintf(stderr, "seed %u\n", seed);
    std::mt19937 random(seed);
    const std::string prefix(seed % 3 * 20, 'p');
    std::set<std::string> written;
    for (size_t count = size_t{1} << seed; count > 0; count -= 1) {
      written.insert(random_key(random, prefix));
    }
    Table table{1, {}};
    for (const std::string& key : written) {
      // The versions of some keys fill several leaves.
      const unsigned versions = random() % 128 == 0 ? 200 : 1 + random() % 3;
      for (unsigned version = versions; version > 0; version -= 1) {
        table.entries.push_back({key, 2 * version, std::to_string(random())});
      }
    }
    std::vector<std::string> keys(written.begin(), written.end());
    for (int i = 0; i < 100; i += 1) keys.push_back(random_key(random, prefix));
    Fixture fixture;
    // From one entry in a block, for a high tree, to dozens.
    fixture.options.block_size = 1 + seed % 5 * 100;
    fixture.lay_out({table});
    fixture.open();
    for (const int sequence : {1, 3, 4, 201, 999}) check_reads(fixture, table, sequence, keys);
  }
}

uint64_t bytes_read_by_process() {
  std::ifstream counters("/proc/self/io");
  std::string name;
  uint64_t bytes = 0;
  CHECK(counters >> name >> bytes && name == "rchar:");
  return bytes;
}

// Each get is the first of its open, and passes three tables that lack its key.
CASE(get_reads_a_block_and_few_nodes) {
  Fixture fixture;
  fixture.options.write_buffer_size = 64 * KiB * KiB;
  fixture.lay_out({table_of(1, 4'000, 2, KiB), table_of(2, 4'000, 2, KiB),
                   table_of(3, 4'000, 2, KiB), table_of(4, 8'000, 1, KiB)});
  constexpr int kGets = 20;
  uint64_t bytes = 0;
  for (int i = 0; i < kGets; i += 1) {
    fixture.nodes->Prune();
    fixture.open();
    const uint64_t before = bytes_read_by_process();
    CHECK(fixture.get(key_of(1 + 398 * i)) == std::string(KiB, '4'));
    bytes += bytes_read_by_process() - before;
    fixture.close();
  }
  CHECK(bytes / kGets > 4 * KiB && bytes / kGets < 10 * KiB);
}

CASE(nodes_stay_within_the_cache_and_leave_with_their_table) {
  Fixture fixture;
  fixture.options.write_buffer_size = 64 * KiB * KiB;
  fixture.options.block_size = 1;
  fixture.lay_out({table_of(1, 20'000, 1, 8), table_of(2, 1, 1, 8)});
  fixture.open();
  for (int i = 0; i < 20'000; i += 10) CHECK(fixture.get(key_of(i)) == "11111111");
  const size_t full = fixture.nodes->TotalCharge();
  CHECK(full > 48 * KiB && full <= 64 * KiB);
  // Nodes that are used together fit into the cache, and the compaction adds none.
  fixture.nodes->Prune();
  for (int i = 0; i < 200; i += 1) CHECK(fixture.get(key_of(i)) == "11111111");
  CHECK(fixture.nodes->TotalCharge() > 3 * KiB);
  fixture.compact(1, "", "2");
  CHECK(fixture.nodes->TotalCharge() < KiB);
}

// Whether a get failed. It names the table then, which leads to the table's repair.
bool fails_or_is_right(Fixture& fixture, int count) {
  bool has_failed = false;
  fixture.open();
  for (int i = 0; i < count; i += 1) {
    const std::string found = fixture.get(key_of(i));
    if (found == "11111111") continue;
    CHECK(contains(found, "Corruption") && contains(found, "000002.ldb"));
    has_failed = true;
  }
  fixture.close();
  return has_failed;
}

CASE(damage_gives_no_older_value) {
  constexpr int kKeys = 120;
  Fixture fixture;
  fixture.options.block_size = 1;
  const uint64_t bytes = fixture.lay_out({table_of(1, kKeys, 1, 8), table_of(2, kKeys, 1, 8)})[0];
  const std::string path = fixture.table_path(2);
  // The tree follows the data blocks, of 39 bytes each, and has three leaves.
  const uint64_t leaves = kKeys * 39;
  flip_byte(path, leaves + 100);
  CHECK(!fails_or_is_right(fixture, kKeys) && fixture.own->repairs == 1);
  // Without its parity. Each open of the fixture would find the nodes of the one before.
  fs::resize_file(path, bytes);
  for (uint64_t at = leaves; at < bytes; at += 37) {
    flip_byte(path, at);
    fixture.nodes->Prune();
    CHECK(fails_or_is_right(fixture, kKeys) || at > leaves + KiB);
    flip_byte(path, at);
  }
  for (const uint64_t length : {leaves / 2, uint64_t{0}}) {
    fs::resize_file(path, length);
    CHECK(fails_or_is_right(fixture, kKeys));
    fixture.nodes->Prune();
  }
}

// The tables have one layout, so every block of the older one passes its checksum in the newer.
CASE(blocks_of_an_older_table_are_damage) {
  constexpr int kKeys = 120;
  Fixture fixture;
  fixture.options.block_size = 1;
  const uint64_t bytes = fixture.lay_out({table_of(1, kKeys, 1, 8), table_of(2, kKeys, 1, 8)})[0];
  const auto contents_of = [&](uint64_t number) {
    std::ifstream file(fixture.table_path(number), std::ios::binary);
    return std::string(std::istreambuf_iterator<char>(file), {});
  };
  const std::string sound = contents_of(2), older = contents_of(3);
  const auto fails_with_stale = [&](uint64_t from, uint64_t to, uint64_t file_bytes) {
    std::string mixed = sound.substr(0, file_bytes);
    mixed.replace(from, to - from, older, from, to - from);
    std::ofstream(fixture.table_path(2), std::ios::binary) << mixed;
    fixture.nodes->Prune();
    return fails_or_is_right(fixture, kKeys);
  };
  CHECK(!fails_with_stale(0, 4 * KiB, sound.size()) && contents_of(2) == sound);
  // Without parity: some data blocks, all that follows the data blocks, and the whole table.
  CHECK(fails_with_stale(0, 390, bytes));
  CHECK(fails_with_stale(kKeys * 39, bytes, bytes));
  CHECK(fails_with_stale(0, bytes, bytes));
}

CASE(missing_table_is_damage) {
  Fixture fixture;
  fixture.lay_out({table_of(1, 1, 1, 8), table_of(2, 1, 1, 8)});
  fixture.open();
  fs::remove(fixture.table_path(2));
  CHECK(contains(fixture.get(key_of(0)), "Corruption"));
}

}  // namespace

int main(int count, char** arguments) { return themis::test::run_cases(count, arguments); }
