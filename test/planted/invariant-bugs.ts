/** Bugs that only an assertion of the product catches: without it, the named test passes. */
import type { PlantedBug } from './run-planted.js';

const anyCalls = {
  test: 'test/protocols/transaction/any-calls.test.js',
  expects: 'no sequence of calls trips an assertion',
};

export const invariantBugs: readonly PlantedBug[] = [
  {
    name: 'a mark replaces a batch that waits for its retry',
    file: 'src/storage/wal/log-writer.js',
    find: 'this.#marked || this.#unwrittenBytes > 0',
    replace: 'this.#marked',
    test: 'test/storage/wal/log-writer.test.js',
    expects: 'closing makes durable what was reported written',
  },
  {
    name: 'the second copy of a fragment is not counted in its volume',
    file: 'src/storage/device/device.js',
    find: 'if (others >= 0)',
    replace: 'if (others === 0)',
    test: 'test/storage/device/compaction.test.js',
    expects: 'an interrupted compaction leaves two copies',
  },
  {
    name: 'a transfer keeps its timer while it reads a part',
    file: 'src/cluster/replica/repair/snapshot-sender.js',
    find: 'sending.timer = null;',
    replace: '',
    test: 'test/cluster/replica/repair/snapshot-receiver.test.js',
    expects: 'a snapshot arrives in parts',
  },
  {
    name: 'an abort in memory keeps the lock of its part',
    file: 'src/protocols/transaction/participant/participant.js',
    find: `this.#deps.meter.aborted(reason);`,
    replace: 'return;',
    ...anyCalls,
  },
  {
    name: 'every sweep queues an orphan again',
    file: 'src/protocols/transaction/participant/orphan-queue.js',
    find: 'part.isQueued = true;',
    replace: '',
    ...anyCalls,
  },
];
