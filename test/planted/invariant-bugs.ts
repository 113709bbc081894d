/** Bugs that only an assertion of the product catches: without it, the named test passes. */
import type { PlantedBug } from './run-planted.ts';

const anyCalls = {
  test: 'test/protocols/transaction/any-calls.test.ts',
  expects: 'no sequence of calls trips an assertion',
};

export const invariantBugs: readonly PlantedBug[] = [
  {
    name: 'a mark replaces a batch that waits for its retry',
    file: 'src/storage/wal/log-writer.ts',
    find: 'this.#marked || this.#unwrittenBytes > 0',
    replace: 'this.#marked',
    test: 'test/storage/wal/log-writer.test.ts',
    expects: 'closing makes durable what was reported written',
  },
  {
    name: 'the second copy of a fragment is not counted in its volume',
    file: 'src/storage/device/device.ts',
    find: 'if (others >= 0)',
    replace: 'if (others === 0)',
    test: 'test/storage/device/compaction.test.ts',
    expects: 'an interrupted compaction leaves two copies',
  },
  {
    name: 'a transfer keeps its timer while it reads a part',
    file: 'src/cluster/replica/repair/snapshot-sender.ts',
    find: 'sending.timer = null;',
    replace: '',
    test: 'test/cluster/replica/repair/snapshot-receiver.test.ts',
    expects: 'a snapshot arrives in parts',
  },
  {
    name: 'an abort in memory keeps the lock of its part',
    file: 'src/protocols/transaction/participant/participant.ts',
    find: `this.#deps.meter.aborted(reason);`,
    replace: 'return;',
    ...anyCalls,
  },
  {
    name: 'every sweep queues an orphan again',
    file: 'src/protocols/transaction/participant/orphan-queue.ts',
    find: 'part.isQueued = true;',
    replace: '',
    ...anyCalls,
  },
];
