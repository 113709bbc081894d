/** The sweeper of a log: which of the writes it waits for. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../../src/runtime/config/index.js';
import { EventLog } from '../../../src/runtime/events/index.js';
import { loadKernel } from '../../../src/runtime/kernel/index.js';
import { expiryKey } from '../../../src/storage/state/records/state-key.js';
import { createExpiringCommitter } from '../../../src/store/core/expiring-committer.js';
import { backgroundOn, ManualClock, MemoryStores, memoryTimers } from '../../doubles/index.js';
import { LogInMemory } from './log-in-memory.js';

test('a value whose write takes longer than it lives is deleted, too', async () => {
  const log = new LogInMemory();
  const clock = new ManualClock();
  const store = await new MemoryStores().open('/state');
  const { committer, expiries } = createExpiringCommitter({
    backend: {
      expiryClock: clock,
      background: backgroundOn({ clock, timers: memoryTimers(clock) }),
      timers: memoryTimers(clock),
      kernel: loadKernel(),
      events: new EventLog(clock),
    },
    state: { store, client: { whenApplied: async () => undefined, isStalled: false } },
    log,
    commandBytesMax: limits.commandBytesMax,
    rejected: () => undefined,
  });
  const pass = async (seconds: number): Promise<void> => {
    for (let i = 0; i < seconds; i++) {
      clock.advance(1_000);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  expiries.start();
  await pass(2);
  const key = Buffer.from('a');
  const expiresMs = clock.wallMs() + 10;
  committer.write([{ type: 'put', key, value: key, expiresMs }]);
  await pass(5);
  assert.is(log.proposedIndex, 1);
  const batch = store.batch();
  batch.put(expiryKey(expiresMs, key), Buffer.alloc(0));
  await store.write(batch, { sync: false });
  log.committedIndex = 1;
  committer.committed(1);
  await pass(2);
  assert.equal(log.textOf(2).slice(1), ['del a']);
  expiries.stop();
});

test.run();
