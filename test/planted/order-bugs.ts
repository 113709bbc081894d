/** Bugs in the order of the calls of one handle. */
import type { PlantedBug } from './run-planted.js';

const file = 'src/store/writes/latches.js';

export const orderBugs: readonly PlantedBug[] = [
  {
    name: 'latches: a write does not wait for the latch of a range',
    file,
    find: 'if (scanned.size === 0)',
    replace: 'if (true)',
    test: 'test/api/level/call-order.test.js',
    filter: 'plain',
    expects: 'plain: calls that overlap act in their order',
  },
  {
    name: 'latches: a write that fails early lets later ones pass',
    file,
    find: 'if (!this.isGranted) {',
    replace: 'if (false) {',
    test: 'test/store/writes/latches.test.js',
    expects: 'a write is granted when no earlier read or write of its keys is left',
  },
  {
    name: 'turns: a read waits for the turn of a transaction',
    file: 'src/protocols/transaction/transaction-runner.js',
    find: 'mayWrite && !hasTurn',
    replace: '!hasTurn',
    test: 'test/promises/plain.test.js',
    filter: 'holds up no read',
    expects: 'isolation: the turn of a transaction holds up no read',
  },
  {
    name: 'turns: the owner of a shared folder takes a read for a write',
    file: 'src/network/session/served-transaction.js',
    find: 'this.#operations.length === 0',
    replace: 'false',
    test: 'test/promises/shared.test.js',
    filter: 'holds up no read',
    expects: 'isolation: the turn of a transaction holds up no read',
  },
];
