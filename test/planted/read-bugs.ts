/** Bugs in reads and in what is kept of them. */
import type { PlantedBug } from './run-planted.js';

const memory = 'test/store/core/backend/backend-memory.test.js';
const scans = 'test/api/database/scan-model.test.js';
const order = 'test/storage/tables/level-order.test.js';

export const readBugs: readonly PlantedBug[] = [
  {
    name: 'without the addon, a split key is not written again',
    file: 'src/storage/tables/stale-keys.js',
    find: `key === split || newest !== versions[0]`,
    replace: `newest !== versions[0]`,
    test: order,
    expects: 'classic-level: a key that is split',
  },
  {
    name: 'without the addon, a stale key is written over a newer write in the log',
    file: 'src/storage/tables/classic-order.js',
    find: `logged.keys.has(latin1(entry.key))`,
    replace: `false`,
    test: order,
    expects: 'classic-level: a write in the log outranks',
  },
  {
    name: 'without the addon, a long snapshot keeps that of LevelDB',
    file: 'src/storage/state/kv/classic-snapshot.js',
    find: `this.#level.status !== 'open'`,
    replace: `true`,
    test: order,
    expects: 'classic-level: long readers keep their view',
  },
  {
    name: 'the checksum of a record in the state is not looked at',
    file: 'src/storage/state/records/state-record.js',
    find: `if (!isValid(kernel, key, record, headerBytes))`,
    replace: `if (kernel === null)`,
    test: memory,
    expects: 'a value that rots in the state is refused',
  },
  {
    name: 'a write does not change the ranges that are cached',
    file: 'src/storage/state/cache/range-cache.js',
    find: `page.write(key, kind < 0 ? null : { kind, bytes: operations, from, to });`,
    replace: '',
    test: scans,
    expects: 'a scan returns what was there when it was created',
  },
  {
    name: 'a range is cached although it was written while it was read',
    file: 'src/storage/state/cache/range-cache.js',
    find: `this.#isPaused || mark !== this.#mark`,
    replace: `this.#isPaused`,
    test: 'test/storage/state/cache/range-cache.test.js',
    expects: 'a page that is found is what the state has',
  },
  {
    name: 'a snapshot reads ranges that were written since',
    file: 'src/storage/state/cache/range-cache.js',
    find: `page === undefined || page.version > version`,
    replace: `page === undefined`,
    test: scans,
    expects: 'a scan returns what was there when it was created',
  },
  {
    name: 'a state that is rebuilt lacks the old values that open snapshots read',
    file: 'src/store/core/state/state-rebuild.js',
    find: `live.acquire(version);`,
    replace: `void version;`,
    test: 'test/crash/state-damage.test.js',
    expects: 'whatever is written, read and snapshotted while states break',
  },
];
