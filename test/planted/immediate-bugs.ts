/** Bugs in the writes that are checked and proposed within one tick. */
import type { PlantedBug } from './run-planted.ts';

const file = 'src/store/core/plain/immediate-writer.ts';
const test = 'test/api/database/immediate-writes.test.ts';
const history = { test, expects: 'are serializable together' };
const collision = { test, expects: 'even below another key with its hash' };
const programs = { test, expects: 'with and without immediate writes' };

export const immediateBugs: readonly PlantedBug[] = [
  {
    name: 'immediate: a lean transaction does not validate its reads',
    file: 'src/protocols/transaction/lean-transactions.ts',
    find: 'attempt.isLean && attempt.isCurrent',
    replace: 'attempt.isLean',
    ...history,
  },
  {
    name: 'immediate: an upgraded transaction misses the writes before its upgrade',
    file: 'src/protocols/transaction/common/recent-writes.ts',
    find: 'after < recordedAfter',
    replace: 'false',
    ...collision,
  },
  {
    name: 'immediate: a lean transaction takes its own write for that of a key with the same hash',
    file: 'src/protocols/transaction/lean-attempt.ts',
    find: 'isSame((this.#writes[at] as TransactionOperation).key, key)',
    replace: 'true',
    ...history,
  },
  {
    name: 'immediate: a write hides an earlier write with the same hash from a lean transaction',
    file: 'src/storage/state/apply/pending-index.ts',
    find: 'slot === none || (this.#versions[slot] as number) <= version',
    replace: 'slot !== this.#heads[hash & this.#mask] || this.#versions[slot] <= version',
    ...collision,
  },
  {
    name: 'immediate: a condition holds for any version',
    file: 'src/store/writes/steps.ts',
    find: 'version === step.version',
    replace: '(version === 0) === (step.version === 0)',
    ...history,
  },
  {
    name: 'immediate: a conditional write overtakes an earlier call',
    file: 'src/api/level/conditional-writes.ts',
    find: ' && store.order.isNext(keysOf(operations))',
    replace: '',
    ...programs,
  },
  {
    name: 'immediate: a write reports the version before its own',
    file,
    find: 'floor + shard.proposedVersion',
    replace: 'floor + shard.proposedVersion - 1',
    ...programs,
  },
  {
    name: 'immediate: a lean transaction commits after the expiry of a value that it has read',
    file,
    find: 'expires && expiresMs <= shard.wallMs',
    replace: 'false',
    test: 'test/promises/plain.test.ts',
    filter: 'does not commit after it has expired',
    expects: 'a transaction that read a value does not commit after it has expired',
  },
];
