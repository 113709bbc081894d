/**
 * Every error of every system call under a log that is written, rotated and truncated: what the
 * producer gets, whether writing goes on, and that nothing that was reported durable is lost.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/runtime/base/index.ts';
import type { SystemErrorCode } from '../../../src/runtime/io/system-error.ts';
import { LogInlineDriver } from '../../../src/storage/wal/log-inline-driver.ts';
import { logPhases } from '../../../src/storage/wal/ring.ts';
import type { SyncMode } from '../../../src/storage/wal/sync-mode.ts';
import { FaultyFileSystem, type FileOperation } from '../../doubles/index.ts';
import { folder, namesOf, recover } from './log-fixture.ts';
import { LoopUnderTest } from './loop-fixture.ts';

type Outcome = 'goes on' | 'THEMIS_LOG_FAILED';

const recordBytes = 20_000;
const records = 7;
/** Records that are truncated on the way, so that segments retire. */
const truncated = 3;

/** Writes a log while the nth of these calls fails; null when there are fewer. */
async function runWith(
  operation: FileOperation,
  error: SystemErrorCode,
  nth: number,
  syncMode: SyncMode,
): Promise<Outcome | null> {
  const fs = folder();
  const faulty = new FaultyFileSystem(fs);
  const it = new LoopUnderTest(faulty, { ringBytes: 1 << 19, ballastBytes: 8192, syncMode });
  const deferred: (() => void)[] = [];
  const driver = new LogInlineDriver(it.loop, it.writer, (task) => deferred.push(task));
  const turn = (): void => {
    driver.wake();
    for (const task of deferred.splice(0)) task();
    driver.background();
  };
  faulty.inject({ operation, nth, error });
  const requests: Promise<unknown>[] = [];
  for (let i = 1; i <= records; i++) {
    it.putAll(recordBytes);
    it.publish();
    turn();
    if (i === truncated) {
      const truncation = driver.request('truncate', [1, truncated]);
      requests.push(truncation.catch(codeOf));
    }
  }
  turn();
  if (faulty.fired() === 0) return null;
  const written = it.durable / (it.ring.head / records);
  const { found, recovered } = recover(fs.crash('drop-unsynced'), { syncMode });
  assert.equal(recovered.damages, []);
  const kept = new Set(namesOf(found));
  for (let i = truncated + 1; i <= written; i++) assert.ok(kept.has(`1/${i}`), `record ${i}`);
  if (it.word('phase') !== logPhases.running) {
    return codeOf(await driver.failure()) as Outcome;
  }
  assert.is(it.durable, it.ring.head, 'everything was written in the end');
  assert.equal(await Promise.all(requests), [null]);
  return 'goes on';
}

/** The outcomes of all runs in which one of these calls fails. */
async function outcomesOf(
  operation: FileOperation,
  error: SystemErrorCode,
  syncMode: SyncMode = 'fdatasync',
): Promise<Outcome[]> {
  const outcomes = new Set<Outcome>();
  for (let nth = 1; ; nth++) {
    const outcome = await runWith(operation, error, nth, syncMode);
    if (outcome === null) break;
    outcomes.add(outcome);
  }
  return [...outcomes];
}

const calls = [
  'open',
  'write',
  'sync',
  'syncDirectory',
  'truncate',
  'rename',
  'unlink',
  'list',
  'stat',
  'space',
] as const;

// One of each kind that system-failure.ts tells apart.
for (const error of ['ENOSPC', 'EMFILE'] as const) {
  test(`after ${error} at any call the log goes on`, async () => {
    for (const call of calls) {
      const outcomes = await outcomesOf(call, error);
      assert.ok(
        outcomes.every((outcome) => outcome === 'goes on'),
        `${call}: ${outcomes.join()}`,
      );
    }
  });
}

test('after EIO the log has failed, unless only free space was asked for', async () => {
  for (const call of calls) {
    const expected = call === 'space' ? 'goes on' : 'THEMIS_LOG_FAILED';
    const outcomes = await outcomesOf(call, 'EIO');
    assert.ok(
      outcomes.every((outcome) => outcome === expected),
      `${call}: ${outcomes.join()}`,
    );
  }
});

test.run();
