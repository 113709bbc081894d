/** Bugs in the order of the calls of one handle. */
import type { PlantedBug } from './run-planted.ts';

const file = 'src/store/writes/latches.ts';

export const orderBugs: readonly PlantedBug[] = [
  {
    name: 'latches: a write does not wait for the latch of a range',
    file,
    find: 'if (scanned.size === 0)',
    replace: 'if (true)',
    test: 'test/api/level/call-order.test.ts',
    filter: 'plain',
    expects: 'plain: calls that overlap act in their order',
  },
  {
    name: 'latches: a write that fails early lets later ones pass',
    file,
    find: 'if (!this.isGranted) {',
    replace: 'if (false) {',
    test: 'test/store/writes/latches.test.ts',
    expects: 'a write is granted when no earlier read or write of its keys is left',
  },
  {
    name: 'turns: a read waits for the turn of a transaction',
    file: 'src/protocols/transaction/transaction-runner.ts',
    find: 'mayWrite && !hasTurn',
    replace: '!hasTurn',
    test: 'test/promises/plain.test.ts',
    filter: 'holds up no read',
    expects: 'isolation: the turn of a transaction holds up no read',
  },
  {
    name: 'turns: the owner of a folder lets a first attempt disturb the turn of another process',
    file: 'src/network/session/store-server/served-leaders.ts',
    find: 'hasTurn || queues.isEmpty',
    replace: 'true',
    test: 'test/network/session/store-server/served-leaders.test.ts',
    expects: 'a first attempt lets the turn of another process end',
  },
  {
    name: 'the owner of a folder confirms a read of a write that is not durable',
    file: 'src/store/core/plain/plain-leader.ts',
    find: 'tracked?.version ?? 0',
    replace: '0',
    test: 'test/network/session/store-server/served-leaders.test.ts',
    expects: 'a transaction that only reads ends the wait of the commit it saw',
  },
  {
    name: 'the owner of a folder commits a transaction whose reads have changed',
    file: 'src/protocols/transaction/remote-validation.ts',
    find: 'recentWrites.isUnchanged(tracked.version, tracked)',
    replace: 'true',
    test: 'test/network/session/store-server/served-leaders.test.ts',
    expects: 'transactions on a busy key run twice at most, and share syncs',
  },
];
