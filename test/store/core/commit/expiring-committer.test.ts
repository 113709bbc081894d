/** The sweeper of a log: which of the writes it waits for. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../../../src/runtime/config/index.ts';
import { EventLog } from '../../../../src/runtime/events/index.ts';
import { loadKernel } from '../../../../src/runtime/kernel/index.ts';
import { lapsedCount } from '../../../../src/storage/state/index.ts';
import { type Expiry, expiryKey } from '../../../../src/storage/state/records/state-key.ts';
import { createExpiringCommitter } from '../../../../src/store/core/commit/expiring-committer.ts';
import { backgroundOn, ManualClock, MemoryStores, memoryTimers } from '../../../doubles/index.ts';
import { LogInMemory } from '../log-in-memory.ts';

/** A started sweeper over a state that applies nothing by itself. */
async function world() {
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
  const list = async (entries: readonly Expiry[]): Promise<void> => {
    const batch = store.batch();
    for (const { key, expiresMs } of entries) batch.put(expiryKey(expiresMs, key), Buffer.alloc(0));
    await store.write(batch, { sync: false });
  };
  const commit = (): void => {
    log.committedIndex = log.proposedIndex;
    committer.committed(log.committedIndex);
  };
  return { log, clock, committer, expiries, pass, list, commit };
}

test('a value whose write takes longer than it lives is deleted, too', async () => {
  const { log, clock, committer, expiries, pass, list, commit } = await world();
  const key = Buffer.from('a');
  const expiresMs = clock.wallMs() + 10;
  committer.write([{ type: 'put', key, value: key, expiresMs }]);
  await pass(5);
  assert.is(log.proposedIndex, 1);
  await list([{ key, expiresMs }]);
  commit();
  await pass(2);
  assert.equal(log.textOf(2).slice(1), ['del a']);
  expiries.stop();
});

test('an unapplied write decides whether its key has expired', async () => {
  const { log, clock, committer, expiries, pass, list, commit } = await world();
  const expiresMs = clock.wallMs() + 10;
  const [deleted, expired, renewed] = [Buffer.from('a'), Buffer.from('b'), Buffer.from('c')];
  await list([deleted, expired, renewed].map((key) => ({ key, expiresMs })));
  void committer.write([
    { type: 'del', key: deleted },
    { type: 'put', key: expired, value: expired, expiresMs },
    { type: 'put', key: renewed, value: renewed, expiresMs: expiresMs + 3_600_000 },
  ]);
  commit();
  await pass(1);
  assert.equal(log.textOf(2).slice(1), ['del b', 'del a', 'del c']);
  assert.is(lapsedCount(log.memory.subarray(log.commands[1]?.[0])), 1);
  expiries.stop();
});

test('a fast writer with a TTL waits for a sweeper that is behind, until that stops', async () => {
  const { log, clock, committer, expiries, pass, list, commit } = await world();
  const puts = (name: string, count: number, expiresMs: number) =>
    Array.from({ length: count }, (_, at) => {
      const key = Buffer.from(`${name}${at}`);
      return { type: 'put', key, value: key, expiresMs } as const;
    });
  const write = (count: number) => committer.write(puts('new', count, clock.wallMs() + 3_600_000));
  await list(puts('old', 5_000, clock.wallMs() - 10_000));
  expiries.schedule(0);
  await pass(1);
  const isHeld = (): boolean => committer.flush() !== null;
  void write(2_750);
  void write(1);
  assert.is(log.proposedIndex, 2, 'the first round and the first batch');
  for (const expected of [true, false]) {
    commit();
    await new Promise((resolve) => setImmediate(resolve));
    assert.is(isHeld(), expected);
  }
  void write(2_000);
  void write(1);
  assert.ok(isHeld());
  expiries.stop();
  commit();
  await committer.allProposed();
});

test.run();
