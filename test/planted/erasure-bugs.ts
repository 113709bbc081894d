/** Bugs that leave a deleted value in a file, or that hide such a value from the caller. */
import type { PlantedBug } from './run-planted.ts';

const erased = 'erasure: no file has a value';
const reader = 'erasure: an open reader';
const down = 'erasure: a node that is down';

function caughtBy(form: string, promise: string) {
  return { test: `test/promises/${form}.test.ts`, filter: `^${promise}`, expects: promise };
}

export const erasureBugs: readonly PlantedBug[] = [
  {
    name: 'an erasure leaves a volume with little garbage alone',
    file: 'src/storage/device/volume-book.ts',
    find: 'this.#condemned.add(volume);',
    replace: 'void volume;',
    ...caughtBy('plain', erased),
  },
  {
    name: 'an erasure trusts the compaction of all keys',
    file: 'src/storage/tables/dead-values.ts',
    find: 'isReplaced || newer > 0',
    replace: 'false',
    test: 'test/store/core/erasure.test.ts',
    expects: 'values that a compaction has kept for an iterator',
  },
  {
    name: 'an erasure does not report the history of an open snapshot',
    file: 'src/store/contract/erasure.ts',
    find: 'obstacles.length === 0',
    replace: "obstacles.every(({ cause }) => cause === 'reader')",
    ...caughtBy('plain', reader),
  },
  {
    name: 'an erasure leaves the old entries in the memory of a leader',
    file: 'src/cluster/member/erasure/node-erasure.ts',
    find: 'paxos?.trim(',
    replace: 'void (',
    ...caughtBy('connect', down),
  },
];
