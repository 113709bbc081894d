/** Bugs of leases: writes of a holder that has lost its lease, and waiters that are overtaken. */
import type { PlantedBug } from './run-planted.ts';

const test = 'test/promises/replicas.test.ts';
const filter = '^leases: (the storage|waiters)';

export const leaseBugs: readonly PlantedBug[] = [
  {
    name: 'a lease is checked before the write, and not inside it',
    file: 'src/protocols/leases/fenced-write.ts',
    find: 'const stored = await attempt.get(fenceKeyOf(fence.name));',
    replace: 'const stored = fenceValueOf(fence.token);',
    test,
    filter,
    expects: 'leases: the storage refuses a commit whose lease ended after its check',
  },
  {
    name: 'the last waiter gets a lease first',
    file: 'src/protocols/leases/lease-queue.ts',
    find: 'const [first = id] = this.#waiters.keys();',
    replace: 'const first = [...this.#waiters.keys()].at(-1) ?? id;',
    test,
    filter,
    expects: 'leases: waiters are served in order',
  },
];
