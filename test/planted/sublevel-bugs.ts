/** Bugs of sublevels: calls that others overtake, and keys or names that lack their prefix. */
import type { PlantedBug } from './run-planted.ts';

export const sublevelBugs: readonly PlantedBug[] = [
  {
    name: 'sublevel: a new one queues its calls',
    file: 'src/api/database/sublevel.ts',
    find: 'const canSkip = this.#canSkipOpen;',
    replace: 'const canSkip = false;',
    test: 'test/promises/memory.test.ts',
    filter: 'new sublevel keep their place',
    expects: 'call order: calls through a new sublevel keep their place',
  },
  {
    name: 'sublevel: the range of a database has no lower bound',
    file: 'src/api/database/sublevel-keys.ts',
    find: 'gte === undefined ? this.#bytes :',
    replace: 'gte === undefined ? Buffer.alloc(0) :',
    test: 'test/api/database/sublevel-option.test.ts',
    expects: 'a sublevel has the keys of a whole database behind its prefix',
  },
  {
    name: 'sublevel: a write reads the fence of the lease without the prefix',
    file: 'src/api/database/sublevel-keys.ts',
    find: 'fenceKeyOf(this.prefix + leaseNameOf(key))',
    replace: 'fenceKeyOf(leaseNameOf(key))',
    test: 'test/promises/sublevel.test.ts',
    filter: '^options: put with lease',
    expects: 'options: put with lease',
  },
];
