/** Bugs in the writes that are checked and proposed within one tick. */
import type { PlantedBug } from './run-planted.js';

const file = 'src/store/core/immediate-writer.js';
const test = 'test/api/database/immediate-writes.test.js';
const history = { test, expects: 'are serializable together' };
const programs = { test, expects: 'with and without immediate writes' };

export const immediateBugs: readonly PlantedBug[] = [
  {
    name: 'immediate: a lean transaction does not validate its reads',
    file: 'src/protocols/transaction/transaction-runner.js',
    find: 'attempt.isCurrent === true',
    replace: 'attempt.conflict === null',
    ...history,
  },
  {
    name: 'immediate: a condition holds for any version',
    file,
    find: 'shard.versionNear(key, this.#hasExpired) !== version',
    replace: '(shard.versionNear(key, this.#hasExpired) === 0) !== (version === 0)',
    ...history,
  },
  {
    name: 'immediate: a conditional write overtakes an earlier call',
    file: 'src/api/level/store-level.js',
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
    test: 'test/promises/plain.test.js',
    filter: 'does not commit after it has expired',
    expects: 'a transaction that read a value does not commit after it has expired',
  },
];
