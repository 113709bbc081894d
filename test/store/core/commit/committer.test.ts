/** The write path: order, backpressure and its bounds, and that every writer hears exactly once. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import type { PendingIndex } from '../../../../src/storage/state/index.ts';
import { Committer } from '../../../../src/store/core/commit/committer.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import { codeOfFailure, codeThrown } from '../../../fixtures/failures.ts';
import * as fc from '../../../fixtures/properties.ts';
import { LogInMemory, memoryBytes } from '../log-in-memory.ts';

interface World {
  readonly log: LogInMemory;
  readonly pending: PendingIndex;
  readonly committer: Committer;
  readonly rejected: unknown[];
  /** What each writer heard, in order: `name ok` or `name CODE`. */
  readonly heard: string[];
  readonly sweeper: { holdsWriters: boolean };
  put(name: string, value?: string): void;
}

function world(
  commandBytesMax: number = limits.commandBytesMax,
  waitingBytesMax: number = limits.writersWaitingBytesMax,
): World {
  const log = new LogInMemory();
  const rejected: unknown[] = [];
  const sweeper = { holdsWriters: false };
  const committer = new Committer({
    log,
    holdsExpiring: () => sweeper.holdsWriters,
    timers: memoryTimers(new ManualClock()),
    commandBytesMax,
    waitingBytesMax,
    rejected: (error) => rejected.push(error),
    expiring: () => undefined,
  });
  const heard: string[] = [];
  const put = (name: string, value = 'v'): void => {
    committer.put(Buffer.from(name), Buffer.from(value)).then(
      () => heard.push(`${name} ok`),
      (error: ThemisError) => heard.push(`${name} ${error.code}`),
    );
  };
  return { log, pending: committer.pending, committer, rejected, heard, sweeper, put };
}

async function turn(): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
}

test('operations made for their index get the one that they are committed at', async () => {
  const { log, committer, put, heard } = world();
  const at = (name: string) => (index: number) => {
    return [{ type: 'put', key: Buffer.from(name), value: Buffer.from(`${index}`) }] as const;
  };
  void committer.writeAt(at('a'));
  put('b');
  log.room = 0;
  put('c');
  void committer.writeAt(at('d'));
  const refused = codeOfFailure(
    committer.writeAt((index) => {
      if (index < 5) return at('e')(index);
      throw new ThemisError('THEMIS_NOT_LEADER', 'somebody else leads');
    }),
  );
  put('f');
  log.room = memoryBytes;
  committer.roomFreed();
  assert.equal(
    [1, 2, 3, 4, 5].map((index) => log.textOf(index)),
    [['put a=1'], ['put b=v'], ['put c=v'], ['put d=4'], ['put f=v']],
  );
  assert.is(await refused, 'THEMIS_NOT_LEADER');
  committer.committed(5);
  await turn();
  assert.equal(heard, ['b ok', 'c ok', 'f ok']);
});

test('who finds no room waits; order is kept, also by a small one behind a large one', async () => {
  const { log, committer, heard, put } = world();
  log.room = 40;
  put('first');
  put('large', 'x'.repeat(200));
  put('small');
  assert.equal([log.proposedIndex, committer.openWriters], [1, 3]);
  log.room = 100;
  committer.roomFreed();
  assert.is(log.proposedIndex, 1, 'the small one does not overtake');
  log.room = 1000;
  committer.roomFreed();
  assert.equal(log.textOf(2), [`put large=${'x'.repeat(200)}`]);
  assert.equal(log.textOf(3), ['put small=v']);
  committer.committed(3);
  await turn();
  assert.equal(heard, ['first ok', 'large ok', 'small ok']);
});

test('a write with the ticket of a former leader does not wait for its own claim', () => {
  const { log, committer } = world();
  const turn = committer.locks.claim({ keys: ['a'], spans: [] });
  const put = { type: 'put', key: Buffer.from('a'), value: Buffer.from('v') } as const;
  void committer.writeChecked([put], { check: () => undefined, ticket: turn.ticket + 100 });
  const before = log.proposedIndex;
  committer.locks.leave(turn);
  assert.equal([log.proposedIndex - before, committer.locks.areHeld], [1, false]);
});

test('a caller may use its buffers again while its write waits', () => {
  const { log, committer } = world();
  log.room = 0;
  const key = Buffer.from('key');
  const value = Buffer.from('old');
  void committer.put(key, value);
  void committer.write([{ type: 'put', key, value }]);
  key.fill('x');
  value.fill('x');
  log.room = 1000;
  committer.roomFreed();
  assert.equal([log.textOf(1), log.textOf(2)], [['put key=old'], ['put key=old']]);
});

test('any room that comes in any steps lets all in, in the order of the calls', async () => {
  const sizes = fc.array(fc.nat(120), { minLength: 1, maxLength: 30 });
  const steps = fc.array(fc.nat(300), { minLength: 1, maxLength: 30 });
  await fc.assert(
    fc.property(sizes, steps, async (lengths, rooms) => {
      const { log, committer, heard, put } = world();
      log.room = 60;
      for (const [i, length] of lengths.entries()) put(`${i}`, 'v'.repeat(length));
      for (const room of rooms) {
        log.room = room;
        committer.roomFreed();
      }
      log.room = memoryBytes / 2;
      committer.roomFreed();
      committer.committed(log.proposedIndex);
      await turn();
      assert.equal(
        heard,
        lengths.map((_, i) => `${i} ok`),
      );
      assert.is(committer.openWriters, 0);
      const keys = lengths.map((length, i) => [`put ${i}=${'v'.repeat(length)}`]);
      assert.equal(
        lengths.map((_, i) => log.textOf(i + 1)),
        keys,
      );
    }),
    { numRuns: 50 },
  );
});

test('the memory of waiting writers is bounded, and free again when they are let in', async () => {
  const { log, committer, put, heard } = world(limits.commandBytesMax, 10_000);
  log.room = 0;
  const value = 'x'.repeat(4000);
  put('a', value);
  put('b', value);
  assert.is(
    codeThrown(() => put('c', value)),
    'THEMIS_OVERLOADED',
  );
  assert.is(committer.openWriters, 2);
  log.room = memoryBytes / 2;
  committer.roomFreed();
  log.room = 0;
  put('d', value);
  put('e', value);
  committer.close();
  committer.committed(2);
  await turn();
  assert.equal(heard, ['d THEMIS_CLOSED', 'e THEMIS_CLOSED', 'a ok', 'b ok']);
});

test('a waiting writer of few bytes counts with what it takes beside them', () => {
  const { log, put } = world(limits.commandBytesMax, 10 * limits.writerWaitingBytes);
  log.room = 0;
  for (let i = 0; i < 9; i++) put(`${i}`);
  assert.is(
    codeThrown(() => put('last')),
    'THEMIS_OVERLOADED',
  );
});

test('what is too large is refused before anything is taken', () => {
  const { log, committer } = world(1000);
  const key = Buffer.from('k');
  const put = (bytes: number, value: number) => () =>
    committer.put(Buffer.alloc(bytes), Buffer.alloc(value));
  const batch = (count: number, value: number) => () =>
    committer.write(new Array(count).fill({ type: 'put', key, value: Buffer.alloc(value) }));
  assert.is(codeThrown(put(limits.keyBytesMax + 1, 0)), 'THEMIS_KEY_TOO_LARGE');
  assert.is(codeThrown(put(1, limits.valueBytesMax + 1)), 'THEMIS_VALUE_TOO_LARGE');
  assert.is(codeThrown(put(1, 1000)), 'THEMIS_VALUE_TOO_LARGE', 'too large for this log');
  assert.is(codeThrown(batch(limits.batchOperationsMax + 1, 0)), 'THEMIS_BATCH_TOO_LARGE');
  assert.is(codeThrown(batch(3, 400)), 'THEMIS_BATCH_TOO_LARGE');
  assert.equal([log.proposedIndex, committer.openWriters], [0, 0]);
  assert.is(codeThrown(put(1, 900)), 'none');
});

test('a failure of the state leaves open the outcome of proposed writes only', async () => {
  const { log, committer, heard, put } = world();
  put('proposed');
  log.room = 0;
  put('waiting');
  committer.fail(new ThemisError('THEMIS_SNAPSHOT_CORRUPT', 'The state cannot be rebuilt.'));
  await turn();
  assert.equal(heard, ['proposed THEMIS_OUTCOME_UNKNOWN', 'waiting THEMIS_SNAPSHOT_CORRUPT']);
});

test('a failure rejects proposed and waiting writers once, and later calls throw', async () => {
  const { log, committer, rejected, heard, put } = world();
  put('done');
  committer.committed(1);
  put('proposed');
  log.room = 0;
  put('waiting');
  const failure = committer.fail(new RangeError('EIO'));
  assert.is(failure.code, 'THEMIS_LOG_FAILED');
  assert.is(committer.fail(new RangeError('again')).code, 'THEMIS_LOG_FAILED');
  committer.committed(2);
  committer.roomFreed();
  await turn();
  const expected = ['done ok', 'proposed THEMIS_LOG_FAILED', 'waiting THEMIS_LOG_FAILED'];
  assert.equal(heard, expected);
  assert.equal(rejected, [failure, failure]);
  assert.is(
    codeThrown(() => put('late')),
    'THEMIS_LOG_FAILED',
  );
  assert.is(committer.failure, failure);
  assert.is(committer.openWriters, 0);
});

test('all are proposed when the last of those that waited for room is', async () => {
  const { log, committer, put } = world();
  await committer.allProposed();
  log.room = 0;
  put('a');
  put('b');
  let isDone = false;
  void committer.allProposed().then(() => {
    isDone = true;
  });
  log.room = 20;
  committer.roomFreed();
  await turn();
  assert.not(isDone);
  log.room = 20;
  committer.roomFreed();
  await turn();
  assert.ok(isDone);
});

test('closing refuses who waits and who comes; the proposed are answered', async () => {
  const { log, committer, rejected, heard, put } = world();
  put('proposed');
  log.room = 0;
  put('waiting');
  committer.close();
  assert.is(
    codeThrown(() => put('late')),
    'THEMIS_CLOSED',
  );
  const answered = committer.answered();
  committer.committed(1);
  await answered;
  await turn();
  assert.equal(heard.sort(), ['proposed ok', 'waiting THEMIS_CLOSED']);
  assert.is(rejected.length, 1);
});

test('a full disk refuses those who waited, and others come in after it', async () => {
  const { log, committer, rejected, heard, put } = world();
  log.room = 0;
  put('a');
  put('b');
  log.refuseWith = new ThemisError('THEMIS_DISK_FULL', 'no space');
  committer.roomFreed();
  assert.is(
    codeThrown(() => put('c')),
    'THEMIS_DISK_FULL',
  );
  log.refuseWith = null;
  log.room = 1000;
  put('d');
  committer.committed(1);
  await turn();
  assert.equal(heard, ['a THEMIS_DISK_FULL', 'b THEMIS_DISK_FULL', 'd ok']);
  assert.is(rejected.length, 2);
});

function putOf(name: string, expiresMs?: number) {
  return [{ type: 'put', key: Buffer.from(name), value: Buffer.from('v'), expiresMs }] as const;
}

function loggedKeys(log: LogInMemory): string {
  const keys = log.commands.map((_, at) => /^\w+ ([^=]*)/.exec(log.textOf(at + 1).join())?.[1]);
  return keys.map((key) => key ?? 'mark').join(' ');
}

test('a held write with a TTL delays only the writes that must follow it', () => {
  const { log, committer, sweeper, put } = world();
  sweeper.holdsWriters = true;
  void committer.write(putOf('ttl', 1), { client: 1, sequence: 1 });
  void committer.writeChecked(putOf('checked', 1), { check: () => undefined });
  assert.is(committer.writeAtOnce(putOf('at-once')), null);
  put('free');
  put('ttl');
  void committer.write(putOf('same-session'), { client: 1, sequence: 2 });
  void committer.write(putOf('other-session'), { client: 2, sequence: 1 });
  void committer.flush();
  put('after-mark');
  void committer.writeChecked(putOf('sweep'), { check: () => undefined, ticket: Infinity });
  committer.roomFreed();
  committer.checkInvariants();
  assert.is(loggedKeys(log), 'free other-session sweep');
  sweeper.holdsWriters = false;
  committer.roomFreed();
  assert.is(
    loggedKeys(log),
    'free other-session sweep ttl checked ttl same-session mark after-mark',
  );
});

test('held writes are bounded in memory, and a lost leadership rejects them', async () => {
  const { committer, sweeper } = world(limits.commandBytesMax, limits.writerWaitingBytes + 100);
  sweeper.holdsWriters = true;
  const held = codeOfFailure(committer.write(putOf('a', 1)));
  assert.is(
    codeThrown(() => committer.write(putOf('b', 1))),
    'THEMIS_OVERLOADED',
  );
  committer.leadershipLost(1);
  assert.is(await held, 'THEMIS_NOT_LEADER');
  assert.is(committer.openWriters, 0);
});

test.run();
