/** Journals into a log that is full, slow, or has to raise its ceiling first. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { JournalQueue } from '../../../../src/cluster/replica/driver/journal-queue.ts';
import { ballotOf } from '../../../../src/protocols/consensus/ballot.ts';
import { type JournalRecord, recordBytes } from '../../../../src/protocols/consensus/index.ts';
import { ThemisError } from '../../../../src/runtime/base/index.ts';
import { portableKernel } from '../../../../src/runtime/kernel/index.ts';
import type { Log } from '../../../../src/storage/wal/index.ts';

const promise = (epoch: number): JournalRecord => ({
  type: 'promise',
  promised: ballotOf(epoch, 0, 1),
});

/** A log whose room, ceiling and errors the test decides. */
function world(ballotCeiling = ballotOf(1_000_000, 0, 1)) {
  const appended: number[] = [];
  const failures: unknown[] = [];
  const raises: { ceiling: number; done: (ceiling: number) => void }[] = [];
  const played = { room: Number.POSITIVE_INFINITY, error: null as unknown, full: 0 };
  const memory = new Uint8Array(1024);
  const log = {
    memory,
    reserve: (bytes: number) => {
      if (played.error !== null) throw played.error;
      if (bytes > played.room) return -1;
      played.room -= bytes;
      return 0;
    },
    append: (_stream: number, sequence: number) => appended.push(sequence),
    raiseInSuperblock: (_field: string, ceiling: number) =>
      new Promise<number>((done) => raises.push({ ceiling, done })),
  };
  const queue = new JournalQueue({
    log: log as Pick<Log, keyof typeof log> as Log,
    kernel: portableKernel,
    ballotCeiling,
    waitingBytesMax: 40,
    full: () => {
      played.full++;
    },
    failed: (error) => failures.push(error),
  });
  return { queue, appended, failures, raises, played };
}

test('records that find no room wait, in order, and the queue says when it is full', () => {
  const { queue, appended, played } = world();
  const bytes = recordBytes(promise(1));
  played.room = bytes;
  for (const sequence of [1, 2, 3, 4]) queue.append(0, sequence, promise(sequence));
  assert.equal(appended, [1]);
  assert.is(queue.isWaiting, true);
  assert.is(queue.isOverloaded, true);
  played.room = 2 * bytes;
  queue.flush();
  assert.equal(appended, [1, 2, 3]);
  assert.is(queue.isOverloaded, false);
  played.room = bytes;
  queue.flush();
  assert.equal(appended, [1, 2, 3, 4]);
});

test('a promise at the ceiling waits until a higher one is durable', async () => {
  const { queue, appended, raises } = world(ballotOf(1_024, 0, 1));
  queue.append(0, 1, promise(1_023));
  queue.append(0, 2, promise(1_024));
  queue.append(1, 1, promise(3));
  assert.equal(appended, [1]);
  assert.is(raises.length, 1);
  assert.ok((raises[0]?.ceiling ?? 0) > ballotOf(1_024, 0, 1));
  raises[0]?.done(raises[0].ceiling);
  await Promise.resolve();
  await Promise.resolve();
  assert.equal(appended, [1, 2, 1]);
});

test('a full disk is told and tried again; another error ends the queue', () => {
  const { queue, appended, failures, played } = world();
  played.error = new ThemisError('THEMIS_DISK_FULL', 'full');
  queue.append(0, 1, promise(1));
  assert.is(played.full, 1);
  played.error = null;
  queue.flush();
  assert.equal(appended, [1]);
  played.error = new ThemisError('THEMIS_CLOSED', 'closed');
  queue.append(0, 2, promise(2));
  queue.append(0, 3, promise(3));
  assert.is(failures.length, 1);
  played.error = null;
  queue.flush();
  assert.equal(appended, [1]);
});

test.run();
