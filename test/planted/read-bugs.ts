/** Bugs in reads and in what is kept of them. */
import type { PlantedBug } from './run-planted.ts';

const memory = 'test/store/core/backend/backend-memory.test.ts';
const newest = 'test/api/database/newest-ranges.test.ts';
const pending = 'test/storage/state/read/pending-cursor.test.ts';
const held = 'test/api/database/paused-state.test.ts';
const queries = 'test/modules/collection/one-tick.test.ts';
const order = 'test/storage/tables/level-order.test.ts';

export const readBugs: readonly PlantedBug[] = [
  {
    name: 'without the addon, a split key is not written again',
    file: 'src/storage/tables/classic-order.ts',
    find: `key === split || newest !== versions[0]`,
    replace: `newest !== versions[0]`,
    test: order,
    expects: 'classic-level: a key that is split',
  },
  {
    name: 'without the addon, a stale key is written over a newer write in the log',
    file: 'src/storage/tables/classic-order.ts',
    find: `logged.keys.has(latin1(entry.key))`,
    replace: `false`,
    test: order,
    expects: 'classic-level: a write in the log outranks',
  },
  {
    name: 'without the addon, a long snapshot keeps that of LevelDB',
    file: 'src/storage/state/kv/classic-snapshot.ts',
    find: `this.#level.status !== 'open'`,
    replace: `true`,
    test: order,
    expects: 'classic-level: long readers keep their view',
  },
  {
    name: 'the checksum of a record in the state is not looked at',
    file: 'src/storage/state/records/state-record.ts',
    find: `if (!isValid(kernel, key, record, headerBytes))`,
    replace: `if (kernel === null)`,
    test: memory,
    expects: 'a value that rots in the state is refused',
  },
  {
    name: 'a put does not narrow the gaps',
    file: 'src/storage/state/apply/pending-index.ts',
    find: `this.cache?.gaps.proposed(this.#memory, operationOffset);`,
    replace: ``,
    test: newest,
    expects: 'scans and counts of the newest version',
  },
  {
    name: 'a new gap hides the puts that are only proposed',
    file: 'src/storage/state/read/newest-ranges.ts',
    find: `let age = committed;`,
    replace: `let age = pending.size;`,
    test: newest,
    expects: 'scans and counts of the newest version',
  },
  {
    name: 'the overlay outlasts the release of its writes',
    file: 'src/storage/state/read/pending-overlay.ts',
    find: `removals === this.#content.removals`,
    replace: `true`,
    test: newest,
    expects: 'scans and counts of the newest version',
  },
  {
    name: 'a cursor takes no snapshot before the next commit',
    file: 'src/store/core/shard/store.ts',
    find: `while (this.#unheld.length > 0)`,
    replace: `while (false)`,
    test: newest,
    expects: 'scans and counts of the newest version',
  },
  {
    name: 'a window of pending writes has the oldest write of a key',
    file: 'src/storage/state/apply/pending-order.ts',
    find: `|| b - a`,
    replace: `|| a - b`,
    test: pending,
    expects: 'reads, counts and seeks equal the model',
  },
  {
    name: 'a cursor over pending writes sees later ones',
    file: 'src/storage/state/apply/pending-order.ts',
    find: `countUpTo(search.version)`,
    replace: `size`,
    test: pending,
    expects: 'reads, counts and seeks equal the model',
  },
  {
    name: 'a cursor that the state has caught up with starts again',
    file: 'src/storage/state/read/pending-cursor.ts',
    find: `this.#applied.moveTo(this.#rest);`,
    replace: ``,
    test: pending,
    expects: 'reads, counts and seeks equal the model',
  },
  {
    name: 'a partial overlay lacks the records that its entries point to',
    file: 'src/storage/state/read/newest-ranges.ts',
    find: `keys.push(recordKeyOf(join, answer.value(at)));`,
    replace: `;`,
    test: held,
    expects: 'scans, counts and pages do not wait for the state: {}',
  },
  {
    name: 'a page ends with its partial overlay',
    file: 'src/storage/state/read/newest-ranges.ts',
    find: `left <= 0 || !covered.isCut`,
    replace: `true`,
    test: held,
    expects: 'scans, counts and pages do not wait for the state: {}',
  },
  {
    name: 'a lean iterator reads the newest version after a commit',
    file: 'src/storage/state/read/newest-cursor.ts',
    find: `this.#held === null && !this.#isClosed ? this : undefined`,
    replace: `this`,
    test: 'test/api/level/lean-scans.test.ts',
    expects: 'short scans beside writers show one point in time',
  },
  {
    name: 'a transaction does not track the range of a query',
    file: 'src/protocols/transaction/transaction-attempt.ts',
    find: `begun.spans.push(span);`,
    replace: ``,
    test: queries,
    expects: 'a page in a transaction conflicts',
  },
  {
    name: 'a planned write waits for room, and is not planned again',
    file: 'src/store/core/plain/immediate-writer.ts',
    find: `committer.writeAtOnce(operations)`,
    replace: `committer.write(operations)`,
    test: queries,
    expects: 'saves that wait for room',
  },
  {
    name: 'a state that is rebuilt lacks the old values that open snapshots read',
    file: 'src/store/core/recovery/state-rebuild.ts',
    find: `live.acquire(version);`,
    replace: `void version;`,
    test: 'test/crash/state-damage.test.ts',
    expects: 'whatever is written, read and snapshotted while states break',
  },
];
