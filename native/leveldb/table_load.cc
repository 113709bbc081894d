// Builds tables as a compaction does, and enters them into the MANIFEST in its place.
#include "table_load.h"

#include "internals.h"
#include "levels.h"
#include "reader/record.h"
#include "state_keys.h"
// After the header that silences their warnings.
#include "db/filename.h"
#include "db/write_batch_internal.h"
#include "leveldb/table_builder.h"

namespace themis::store {

using leveldb::ExtractUserKey;
using leveldb::Status;

namespace {

// Above every stored key.
constexpr char kNoKey[] = "\xff\xff";

DBImpl& database_of(const Store& store) { return static_cast<DBImpl&>(store.db()); }

std::string expiry_key(uint64_t expiry_ms, Slice stored_key) {
  std::string key{kListByte, kExpiryTag};
  leveldb::PutFixed64(&key, __builtin_bswap64(expiry_ms));
  return key + without_escape(stored_key).ToString();
}

// The lowest level in use that has room for these keys, and lies above their older versions.
int level_for(leveldb::Version& tables, Slice first, Slice last, bool has_older_versions) {
  int bottom = leveldb::config::kNumLevels - 1;
  while (bottom > leveldb::config::kMaxMemCompactLevel && tables.NumFiles(bottom) == 0) bottom -= 1;
  int lowest = 0;
  for (int level = 0; level <= bottom; level += 1) {
    if (!tables.OverlapInLevel(level, &first, &last)) {
      lowest = level;
    } else if (has_older_versions) {
      break;
    }
  }
  return lowest;
}

}  // namespace

// A table that is being written. LevelDB would otherwise delete its file as unused.
struct TableLoad::Output {
  explicit Output(const Store& store) : db(database_of(store)) {
    const leveldb::MutexLock locked(&Internals::lock(db));
    number = Internals::versions(db).NewFileNumber();
    Internals::pending_outputs(db).insert(number);
    name = leveldb::TableFileName(store.path(), number);
  }

  ~Output() {
    if (builder != nullptr) builder->Abandon();
    builder.reset();
    file.reset();
    if (!may_be_listed) Internals::options(db).env->DeleteFile(name);
    const leveldb::MutexLock locked(&Internals::lock(db));
    Internals::pending_outputs(db).erase(number);
  }

  Status create() {
    leveldb::WritableFile* created = nullptr;
    const Status status = Internals::options(db).env->NewWritableFile(name, &created);
    if (!status.ok()) return status;
    file.reset(created);
    builder.reset(new leveldb::TableBuilder(Internals::options(db), created));
    builder->SetTableNumber(number);
    return status;
  }

  Status close() {
    Status status = builder->Finish();
    bytes = builder->FileSize();
    builder.reset();
    if (status.ok()) status = file->Sync();
    return status.ok() ? file->Close() : status;
  }

  DBImpl& db;
  uint64_t number = 0, bytes = 0;
  std::string name;
  std::unique_ptr<leveldb::WritableFile> file;
  std::unique_ptr<leveldb::TableBuilder> builder;
  leveldb::InternalKey first;
  bool has_expiries = false;
  // An edit that has failed may still be in the MANIFEST.
  bool may_be_listed = false;
};

TableLoad::TableLoad(const Store& store) : store_(store) {}

TableLoad::~TableLoad() = default;

Status TableLoad::add(std::string& entries) {
  Status status = status_;
  Entries entry(entries);
  while (status.ok() && entry.next()) {
    if (sequence_ == 0) status = begin();
    if (status.ok()) status = add_entry(entry);
  }
  if (status.ok()) status = entry.status();
  return keep(status.ok() ? write_expiries() : status);
}

Status TableLoad::finish() { return output_ == nullptr ? status_ : keep(add_table()); }

Status TableLoad::keep(Status status) {
  if (!status.ok()) output_.reset();
  status_ = status;
  return status;
}

Status TableLoad::begin() {
  DBImpl& db = database_of(store_);
  store_.begin_compactions();
  // Takes a sequence number by a write, because the audit of LevelDB's logs refuses a gap.
  leveldb::WriteBatch batch;
  batch.Delete(kNoKey);
  Status status = store_.write_batch(batch);
  if (!status.ok()) return status;
  sequence_ = HeldVersion(db).sequence;
  status = flush(store_.db());
  if (!status.ok()) return status;

  const std::unique_ptr<leveldb::Iterator> at(Internals::entries(db, read_options()));
  at->Seek(leveldb::LookupKey(kReservedStart, leveldb::kMaxSequenceNumber).internal_key());
  at->Valid() ? at->Prev() : at->SeekToLast();
  if (at->Valid()) unused_from_ = ExtractUserKey(at->key()).ToString() + '\0';
  return at->status();
}

Status TableLoad::add_entry(const Entries& entry) {
  const Record record{entry.value};
  if (is_reserved(entry.key) || (!last_.empty() && entry.key.compare(ExtractUserKey(last_)) <= 0)) {
    return Status::InvalidArgument("a load takes ascending keys of users");
  }
  if (entry.has_value && (!record.is_well_formed() || record.is_blob())) {
    return Status::InvalidArgument("a load takes records of inline values");
  }
  const auto type = entry.has_value ? leveldb::kTypeValue : leveldb::kTypeDeletion;
  last_.clear();
  leveldb::AppendInternalKey(&last_, {entry.key, sequence_, type});
  if (output_ == nullptr) {
    output_.reset(new Output(store_));
    output_->first.DecodeFrom(last_);
    const Status status = output_->create();
    if (!status.ok()) return status;
  }
  if (entry.has_value) {
    leveldb::EncodeFixed32(const_cast<char*>(entry.value.data()), record.checksum({{}, entry.key}));
  }
  if (entry.has_value && record.expires()) {
    expiries_.Put(expiry_key(record.expiry_ms(), entry.key), {});
    output_->has_expiries = true;
  }
  leveldb::TableBuilder& builder = *output_->builder;
  builder.Add(last_, entry.value);
  const bool is_full = builder.FileSize() >= Internals::options(output_->db).max_file_size;
  return is_full ? add_table() : builder.status();
}

Status TableLoad::write_expiries() {
  if (leveldb::WriteBatchInternal::Count(&expiries_) == 0) return Status::OK();
  const Status status = store_.write_batch(expiries_);
  expiries_.Clear();
  return status;
}

Status TableLoad::add_table() {
  const std::unique_ptr<Output> table = std::move(output_);
  Status status = table->close();
  if (status.ok()) status = write_expiries();
  if (status.ok() && table->has_expiries) status = flush(store_.db());
  if (!status.ok()) return status;

  leveldb::InternalKey last;
  last.DecodeFrom(last_);
  const Slice first = table->first.user_key();
  const bool has_older_versions = first.compare(unused_from_) < 0;
  DBImpl& db = table->db;
  const leveldb::MutexLock locked(&Internals::lock(db));
  return Internals::as_background_work(db, [&] {
    VersionSet& versions = Internals::versions(db);
    const int level = level_for(*versions.current(), first, last.user_key(), has_older_versions);
    leveldb::VersionEdit edit;
    edit.AddFile(level, table->number, table->bytes, table->first, last);
    table->may_be_listed = true;
    return versions.LogAndApply(&edit, &Internals::lock(db));
  });
}

}  // namespace themis::store
