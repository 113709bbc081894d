/** Bugs in the move of a scan or snapshot to other nodes: entries of another point in time. */
import type { PlantedBug } from './run-planted.ts';

const test = 'test/simulation/nodes/moved-readers.test.ts';
const file = 'src/cluster/router/cuts/cut-mover.ts';

export const moveBugs: readonly PlantedBug[] = [
  {
    name: 'a moved reader shows a commit that the later cut overlays',
    file,
    find: '[...before, ...after].flatMap',
    replace: 'before.flatMap',
    test,
    expects: 'readers keep their entries while all nodes restart',
  },
  {
    name: 'a second move drops the entries that the first has saved',
    file,
    find: 'new Map(cut.saved?.byName)',
    replace: 'new Map()',
    test,
    expects: 'readers keep their entries while all nodes restart',
  },
  {
    name: 'a moved reader reads a replaced large value at the nodes',
    file,
    find: 'reader.copies = copies;',
    replace: '',
    test,
    expects: 'a moved snapshot keeps TTLs, large values',
  },
  {
    name: 'a new leader deletes the large values of a snapshot at a silent node',
    file: 'src/cluster/replica/values/shard-values.ts',
    find: 'values.reachesAllNodes',
    replace: 'true',
    test,
    expects: 'a snapshot keeps large values that are deleted',
  },
  {
    name: 'upkeep deletes the large values of a snapshot at a silent node',
    file: 'src/cluster/replica/values/shard-values.ts',
    find: 'this.#outsideSnapshots(others)',
    replace: '(await this.#deps.values.hasSnapshots(this.#deps.fence().group)) ? [] : others',
    test: 'test/cluster/replica/values/held-values.test.ts',
    expects: 'upkeep spares the snapshot of a silent node',
  },
  {
    name: 'upkeep deletes the large values of a prepared part',
    file: 'src/cluster/replica/values/shard-values.ts',
    find: ' || recorded.has(value)',
    replace: '',
    test: 'test/cluster/replica/values/committed-values.test.ts',
    expects: 'upkeep spares the values of a prepared part',
  },
  {
    name: 'a leader deletes a large value that a cut shows from a record',
    file: 'src/cluster/replica/values/shard-values.ts',
    find: '!shown.has(value)',
    replace: 'shown.size >= 0 && value > 0',
    test: 'test/cluster/replica/values/committed-values.test.ts',
    expects: 'a snapshot that is taken during a commit',
  },
];
