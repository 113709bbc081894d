/** Bugs in expiry and clears, and in how transactions are ordered against expiries. */
import type { PlantedBug } from './run-planted.ts';

const seen = 'expiry: a transaction does not commit after another call has found';
const missed = 'expiry: a callback that has missed a commit';
const atOneTime = 'expiry: an iterator of a callback gives all values';

function caughtBy(form: string, promise: string) {
  return { test: `test/promises/${form}.test.ts`, filter: `^${promise}`, expects: promise };
}

export const expiryBugs: readonly PlantedBug[] = [
  {
    name: 'a turn holds up an expiry that a get has seen',
    file: 'src/storage/state/read/versioned-reader.ts',
    find: 'this.foundExpired(key, expiresMs);',
    replace: '',
    ...caughtBy('plain', seen),
  },
  {
    name: 'a turn holds up an expiry that a transaction of a client has seen',
    file: 'src/protocols/transaction/remote-reads.ts',
    find: 'turns.foundExpired(key, expiresMs);',
    replace: '',
    ...caughtBy('connect', seen),
  },
  {
    name: 'a commit over shards does not ask whether its expiries are still held up',
    file: 'src/protocols/transaction/coordinator/two-phase.ts',
    find: 'await commit.outlast();',
    replace: 'void 0;',
    ...caughtBy('replicas', seen),
  },
  {
    name: 'expiries that were held up are no conflict for earlier transactions',
    file: 'src/store/core/shard/store-shard.ts',
    find: 'this.recentWrites.addExpired(held.spans, version);',
    replace: 'void version;',
    ...caughtBy('plain', missed),
  },
  {
    name: "the iterator of a client's transaction judges each page by the clock",
    file: 'src/protocols/transaction/remote-reads.ts',
    find: 'shard.expiredBy(Math.min(wallMs, ownMs))',
    replace: '(expiresMs, key) => shard.expiredBy(shard.wallMs)(expiresMs, key)',
    ...caughtBy('connect', atOneTime),
  },
  {
    name: 'a transaction precedes an expiry that reads have already put before its version',
    file: 'src/protocols/transaction/shard-reads.ts',
    find: 'return expiresMs > this.shard.wallMs;',
    replace: 'return true;',
    test: 'test/store/core/commit/read-horizon.test.ts',
    expects: 'a transaction that reads a value too late',
  },
  {
    name: 'a write overtakes a held write of its key',
    file: 'src/store/core/commit/write-queues.ts',
    find: 'this.#names.has(nameOf(key))',
    replace: 'false',
    test: 'test/store/core/commit/committer.test.ts',
    expects: 'a held write with a TTL delays only',
  },
  {
    name: 'the sweeper judges a key with an unapplied write by the state',
    file: 'src/storage/state/apply/expiry-list.ts',
    find: 'unapplied[at] ?? hasExpiry',
    replace: 'hasExpiry',
    test: 'test/store/core/commit/expiring-committer.test.ts',
    expects: 'an unapplied write decides',
  },
  {
    name: 'a clear overlooks a later write to its range',
    file: 'src/store/core/shard/clear-entries.ts',
    find: 'return isUnwritten && store.ballot',
    replace: 'return store.ballot',
    ...caughtBy('plain', 'durability: a long clear keeps the writes'),
  },
  {
    name: 'a long clear deletes before it has a record',
    file: 'src/store/core/shard/clear-entries.ts',
    find: 'left > 0 || batch !== keys',
    replace: 'left === 0',
    test: 'test/crash/clear-power-cuts.test.ts',
    expects: 'a plain store finishes the clear of a range',
  },
  {
    name: 'the rest of an interrupted clear includes later writes',
    file: 'src/store/core/shard/unfinished-clears.ts',
    find: 'deleteOlder(store, metrics, keys, record.upTo)',
    replace: 'deleteOlder(store, metrics, keys, Infinity)',
    test: 'test/crash/clear-power-cuts.test.ts',
    expects: 'a plain store finishes the clear of a range',
  },
  {
    name: 'shards begin a clear that the others have not recorded',
    file: 'src/cluster/router/routed-clear.ts',
    find: 'marks.length > 1',
    replace: 'false',
    test: 'test/crash/clear-power-cuts.test.ts',
    expects: 'replicas of three shards finishes the clear',
  },
  {
    name: 'a split hands over the keys of an unfinished clear',
    file: 'src/cluster/replica/shard/shard-territory.ts',
    find: 'const { committer, clears } = this.#deps.store;',
    replace: 'const { committer } = this.#deps.store, clears = { finish() {} };',
    test: 'test/simulation/nodes/interrupted-clears.test.ts',
    expects: 'the death of its client and a split',
  },
];
