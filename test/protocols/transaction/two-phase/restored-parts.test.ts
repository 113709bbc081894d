/** A new leader ends the parts that it restores from their records. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeRecord, recordKey } from '../../../../src/protocols/transaction/common/record.ts';
import {
  type CommandOperation,
  defineTransactionMetrics,
  KeyLocks,
  nameOf,
  Participant,
  type TransactionPeer,
} from '../../../../src/protocols/transaction/index.ts';
import { Deferred } from '../../../../src/runtime/base/index.ts';
import { MetricsArena } from '../../../../src/runtime/telemetry/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

function newLeader() {
  const clock = new ManualClock();
  const locks = new KeyLocks();
  const logged: CommandOperation[] = [];
  const participant = new Participant({
    locks,
    write: async (operations, { check }) => {
      check();
      logged.push(...operations);
    },
    hasRoom: () => true,
    nextIndex: () => logged.length + 1,
    confirm: async () => undefined,
    timers: memoryTimers(clock),
    meter: defineTransactionMetrics(new MetricsArena()),
    nowMs: () => clock.monotonicMs(),
  });
  const start = (peer: Partial<TransactionPeer>) =>
    participant.start(() => peer as TransactionPeer);
  return { participant, clock, locks, logged, start };
}

function fieldsOf(operation: CommandOperation): unknown[] {
  const value = operation.type === 'del' ? null : [...operation.value];
  return [operation.type, [...operation.key], value, operation.expiresMs];
}

for (const isCommitted of [true, false]) {
  test(`all operations are locked, then ${isCommitted ? 'written' : 'dropped'}`, async () => {
    const { participant, locks, logged, start } = newLeader();
    const operations: CommandOperation[] = [
      {
        type: 'put',
        key: Buffer.of(0, 0x80, 0xfe),
        value: Buffer.from('short-lived'),
        expiresMs: 2e12,
      },
      { type: 'del', key: Buffer.from('größe') },
      { type: 'blob', key: Buffer.alloc(300, 'k'), value: Buffer.from('manifest') },
      { type: 'put', key: Buffer.from('empty'), value: Buffer.of() },
    ];
    const reads = { keys: ['read'], spans: [] };
    const record = encodeRecord({ kind: 'prepared', home: 1, reads, operations });
    const page = Buffer.concat([Buffer.of(1), record, Buffer.of(1)]);
    participant.restore(recordKey('t'), page.subarray(1, -1));
    assert.equal(
      locks.writesIn({}),
      operations.map(({ key }) => nameOf(key)),
    );
    assert.not(locks.isWritable('read'));

    start({ areCommitted: async () => [isCommitted] });
    await setImmediate();
    const deletion = { type: 'del', key: recordKey('t') } as const;
    const expected = isCommitted ? [...operations, deletion] : [deletion];
    assert.equal(logged.map(fieldsOf), expected.map(fieldsOf));
    assert.ok(locks.isEmpty);
  });
}

test('the deletion of ended records yields to a backlog, for a bounded time', async () => {
  const { participant, clock, logged, start } = newLeader();
  const records = 4_000;
  const record = Buffer.from(encodeRecord({ kind: 'committed', others: [2], operations: [] }));
  for (let at = 0; at < records; at++) participant.restore(recordKey(`t${at}`), record);
  const deletedAfter = async (ms: number): Promise<number> => {
    await setImmediate();
    clock.advance(ms);
    await setImmediate();
    return logged.length;
  };
  const peerReturned = new Deferred();
  let firstBatch = 0;
  start({
    finishAll: async (ends) => {
      if (firstBatch === 0) firstBatch = ends.length;
      else await peerReturned.promise;
    },
  });
  assert.is(await deletedAfter(1_000), 0);
  assert.is(await deletedAfter(2_000), firstBatch);
  peerReturned.resolve();
  assert.is(await deletedAfter(50), records);
});

test.run();
