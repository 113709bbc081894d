/** Bugs in how a node that starts learns who it is. */
import type { PlantedBug } from './run-planted.ts';

export const placeBugs: readonly PlantedBug[] = [
  {
    name: 'a copy of a running node takes its place',
    file: 'src/cluster/member/start/find-place.ts',
    find: 'this.#damage = this.#whyCopy(engine);',
    replace: '',
    test: 'test/cluster/member/node-copies.test.ts',
    expects: 'a copy of a running node is not used in its place, and a crash is no copy',
  },
];
