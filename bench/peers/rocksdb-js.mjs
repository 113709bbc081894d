/**
 * @harperfast/rocksdb-js (RocksDB). A put writes to its log on the calling thread, without a sync.
 * As its manual advises, one `syncWal` is in flight, for all writes that came before it.
 */
import { RocksDatabase, versions } from '@harperfast/rocksdb-js';
import { groupCommit } from './group-commit.mjs';

export const name = 'rocksdb-js';
export const version = versions['rocksdb-js'];
export const durability = { sync: 'put + syncWal in groups', buffered: 'put' };
export const writesOnly = false;

RocksDatabase.config({ blockCacheSize: 320 * 2 ** 20 });

/** @param options `PeerOptions` of kv/peer.ts */
export async function open(folder, options) {
  // Strings and objects have its default encodings: ordered-binary keys, MessagePack values.
  const isBinary = (options.encoding ?? 'buffer') === 'buffer';
  const db = RocksDatabase.open(
    folder,
    isBinary ? { keyEncoding: 'binary', encoding: 'binary' } : {},
  );
  const synced = groupCommit(() => db.syncWal(), process.nextTick);
  const durable = (write) => {
    write();
    return options.durability === 'sync' ? synced({}) : Promise.resolve();
  };
  const replace = (keys, change) => (transaction) => {
    const values = change(keys.map((key) => transaction.getSync(key)));
    for (const [at, key] of keys.entries()) transaction.putSync(key, values[at]);
  };
  return {
    put: (key, value) => durable(() => db.putSync(key, value)),
    del: (key) => durable(() => db.removeSync(key)),
    get: async (key) => db.get(key),
    getSync: (key) => db.getSync(key),
    getMany: async (keys) => db.getMany(keys),
    transact: (keys, change) => durable(() => db.transactionSync(replace(keys, change))),
    async load(entries) {
      for (const [key, value] of entries) db.putSync(key, value);
    },
    async scan(start, count) {
      let bytes = 0;
      for (const { key, value } of db.getRange({ start, limit: count })) {
        bytes += key.length + value.length;
      }
      return bytes;
    },
    async visit(start, limit, visitor) {
      for (const { key, value } of db.getRange({ start, limit })) visitor(key, value);
    },
    async readAll(visit) {
      let [count, bytes] = [0, 0];
      for (const { key, value } of db.getRange()) {
        bytes += key.length + value.length;
        if (++count < 1000) continue;
        if (!visit(count, bytes)) return;
        [count, bytes] = [0, 0];
      }
      if (count > 0) visit(count, bytes);
    },
    settle: () => db.syncWal(),
    pending: () => null,
    close: async () => db.close(),
  };
}
