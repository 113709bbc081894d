// A table's index and filter as a tree of short nodes, so that a get reads and caches only the part
// that it needs.
//
// LevelDB loads the whole index and filter of a table, some 200 KiB, before it reads one block.
// That is 1 % of the data, and no memory holds it for a large store. Each table therefore also has
// this tree, as a meta block that other LevelDBs ignore. Its entry in the metaindex has the block's
// handle and then the root's, each with its stamp (table_file.h). The block is a series of nodes:
// the leaves, then each height above them. A node ends with the trailer of a LevelDB block.
//
//   node   offset     size  field
//               0        8  offset in the table of the first child; the other children follow it
//               8        4  count of children
//              12        4  bytes of the prefix
//              16        4  bytes of the filter
//              20        1  height: 0 for a leaf, whose children are data blocks
//              21 12 count  for each child: its end, counted from the first child's offset; the end
//                           of its bound, counted from the first bound (bit 31: a whole key); and
//                           its stamp
//                           the prefix that all bounds share, the rest of each bound, the filter
//
// A bound is the shortest user key that is above all keys of its child and not above the next
// child's. Where there is none, because a key's versions go on in the next child or the table ends,
// it is the child's last internal key, whole. A leaf's filter is a Bloom filter of its user keys.
// Integers are little-endian.
#pragma once

#include "leveldb.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace leveldb {
class BlockHandle;
}

namespace themis::store {

// The key of the tree in a table's metaindex. Another format takes another name.
inline constexpr char kIndexTreeName[] = "index-tree.themis.2";

class IndexTreeBuilder {
 public:
  // Internal keys, ascending. The keys of a block come before its `add_block`.
  void add_key(leveldb::Slice key);
  // `next` is the first key of the next block; empty after the last block.
  void add_block(const leveldb::BlockHandle& block, leveldb::Slice last, leveldb::Slice next);
  // The meta block that is to be written at `offset`. The table has a data block at least.
  std::string finish(uint64_t offset, leveldb::BlockHandle& root);
  uint32_t root_stamp() const { return nodes_[0].stamp; }

  uint64_t table_number = 0;
  // Of the block that `add_block` gets next.
  uint32_t block_stamp = 0;

 private:
  struct Child {
    uint64_t offset, end;
    uint32_t stamp;
    std::string bound;
    bool is_whole_key;
  };

  void add_child(Child child);
  void end_node();

  uint8_t height_ = 0;
  // Of the node that is being filled.
  std::vector<Child> children_;
  size_t bounds_bytes_ = 0;
  std::vector<uint32_t> hashes_;
  // The finished nodes. Those of this height are also children, with offsets in `block_`.
  std::string block_;
  std::vector<Child> nodes_;
};

// One open folder's part of a cache of nodes. Nodes stay in it when LevelDB closes their table, so
// opening a table again reads nothing.
class NodeCache {
 public:
  explicit NodeCache(std::shared_ptr<leveldb::Cache> shared)
      : cache(std::move(shared)), id(cache->NewId()) {}

  // Frees the nodes of a table that is deleted.
  void erase(const std::string& table_name) const;

  const std::shared_ptr<leveldb::Cache> cache;
  const uint64_t id;
};

struct Node;

class IndexTree {
 public:
  virtual ~IndexTree() = default;

  // Null if the table has no tree: LevelDB's index then serves. Also null, with a failure in
  // `status`, if its root cannot be read.
  static IndexTree* open(leveldb::RandomAccessFile* file, uint64_t table_bytes,
                         leveldb::Status* status = nullptr);

  // These stand in for an iterator of LevelDB's index: the values are the handles of data blocks,
  // with their stamps. They have no keys, which no reader of an index asks for.
  virtual leveldb::Iterator* new_scan(bool fills_cache) const = 0;
  // Its Seek also ends without a block if the filter rules the key out.
  virtual leveldb::Iterator* new_lookup() const = 0;

  // Copies a verified child of `parent`, or without one the root. False if it cannot be read.
  virtual bool copy_node(const Node* parent, uint32_t at, std::string& copy) const = 0;
};

}  // namespace themis::store
