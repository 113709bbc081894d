/** A key-value table in SQLite through better-sqlite3, with prepared statements. */
import { createRequire } from 'node:module';
import Database from 'better-sqlite3';
import { groupCommit } from './group-commit.mjs';

export const version = createRequire(import.meta.url)('better-sqlite3/package.json').version;

const same = (value) => value;
const encodings = {
  buffer: { type: 'BLOB', encode: same, decode: same },
  string: { type: 'TEXT', encode: same, decode: same },
  json: { type: 'TEXT', encode: JSON.stringify, decode: (text) => text && JSON.parse(text) },
};

/**
 * @param options.durability `sync` is synchronous=FULL (the log is synced at each commit).
 * @param options.schedule begins a commit of all writes that wait; without it each has its own.
 */
export function sqlitePeer(folder, options) {
  const { durability, encoding = 'buffer', hasLongValues, pragmas = [], schedule } = options;
  const { type: column, encode, decode } = encodings[encoding];
  const db = new Database(`${folder}/peer.sqlite`);
  for (const pragma of pragmas) db.pragma(pragma);
  db.pragma('journal_mode = WAL');
  // Only macOS has such syncs, and no other sync is durable there.
  db.pragma('fullfsync = ON');
  db.pragma(`synchronous = ${durability === 'sync' ? 'FULL' : 'NORMAL'}`);
  // Without a rowid, each long row would take an overflow page.
  const layout = hasLongValues ? '' : 'WITHOUT ROWID';
  db.exec(`CREATE TABLE IF NOT EXISTS kv (k ${column} PRIMARY KEY, v ${column}) ${layout}`);
  const insert = db.prepare(
    'INSERT INTO kv VALUES (?, ?) ON CONFLICT DO UPDATE SET v = excluded.v',
  );
  const remove = db.prepare('DELETE FROM kv WHERE k = ?');
  const select = db.prepare('SELECT v FROM kv WHERE k = ?').pluck();
  const range = db.prepare('SELECT k, v FROM kv WHERE k >= ? ORDER BY k LIMIT ?').raw();
  const all = db.prepare('SELECT k, v FROM kv ORDER BY k').raw();
  const put = (key, value) => insert.run(key, encode(value));
  const get = (key) => decode(select.get(key));
  const insertAll = db.transaction((entries) => {
    for (const [key, value] of entries) put(key, value);
  });
  const applyAll = db.transaction((operations) => {
    for (const { type, key, value } of operations) {
      if (type === 'put') put(key, value);
      else remove.run(key);
    }
  });
  const transactAll = db.transaction((transactions) => {
    for (const { keys, change } of transactions) {
      const values = change(keys.map(get));
      for (const [at, key] of keys.entries()) put(key, values[at]);
    }
  });
  const peer = {
    put: async (key, value) => void put(key, value),
    del: async (key) => void remove.run(key),
    transact: async (keys, change) => transactAll([{ keys, change }]),
    get: async (key) => get(key),
    getSync: get,
    getMany: async (keys) => keys.map(get),
    load: async (entries) => insertAll(entries),
    async scan(start, count) {
      let bytes = 0;
      for (const [key, value] of range.all(start, count)) bytes += key.length + value.length;
      return bytes;
    },
    async visit(start, count, visitor) {
      for (const [key, value] of range.all(start, count)) visitor(key, decode(value));
    },
    async readAll(visit) {
      let count = 0;
      let bytes = 0;
      for (const [key, value] of all.iterate()) {
        bytes += key.length + value.length;
        count += 1;
        if (count < 1000) continue;
        if (!visit(count, bytes)) return;
        count = 0;
        bytes = 0;
      }
      if (count > 0) visit(count, bytes);
    },
    settle: async () => {},
    pending: () => null,
    close: async () => void db.close(),
  };
  if (schedule === undefined) return peer;
  const write = groupCommit(applyAll, schedule);
  const transact = groupCommit(transactAll, schedule);
  return {
    ...peer,
    put: (key, value) => write({ type: 'put', key, value }),
    del: (key) => write({ type: 'del', key }),
    transact: (keys, change) => transact({ keys, change }),
  };
}
