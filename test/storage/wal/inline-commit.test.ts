/** Commits on the event loop leave the log that its thread would write, also when the disk fails. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, KiB } from '../../../src/runtime/base/index.ts';
import { type RandomStream, seededRandom } from '../../../src/runtime/io/index.ts';
import { type SyncMode, syncModes } from '../../../src/storage/wal/sync-mode.ts';
import type { FaultRule, MemoryFileSystem } from '../../doubles/index.ts';
import { testSeed as seed } from '../../fixtures/test-seed.ts';
import { LentLog } from './lent-log.ts';
import { assertContents, recover } from './log-fixture.ts';

/** Mostly lone records, between everything else that moves the end of a log. */
async function work(it: LentLog, random: RandomStream, steps: number): Promise<void> {
  for (let step = 0; step < steps; step++) {
    const choice = random.below(30);
    if (choice === 0) await it.write(50, 700, 3);
    else if (choice === 1) it.fallIdle();
    else if (choice === 2) await it.log.sync();
    else if (choice === 3) await it.log.truncate(1, Math.max(0, it.acknowledged - 40));
    else await it.write(1 + random.below(choice === 4 ? 9_000 : 300));
    it.nowMs += random.below(4);
  }
}

function segmentsOf(disk: MemoryFileSystem): [string, string][] {
  const paths = disk.paths().filter((path) => path.endsWith('.wal'));
  return paths.map((path) => [path, Buffer.from(disk.bytesOf(path)).toString('base64')]);
}

/** The index of the last record that an intact log has after a restart. */
function recoveredIndex(disk: MemoryFileSystem, syncMode: SyncMode): number {
  const { segmentBytes } = LentLog;
  const staging = new Uint8Array(segmentBytes);
  const { found, recovered } = recover(disk, { syncMode, segmentBytes, staging });
  assert.equal(recovered.damages, []);
  assertContents(found);
  return found.at(-1)?.index ?? 0;
}

for (const syncMode of syncModes) {
  test(`${syncMode}: the segments have the same bytes as without inline commits`, async () => {
    const logs = [new LentLog(syncMode), new LentLog(syncMode, { isLending: false })] as const;
    for (const it of logs) {
      await work(it, seededRandom(seed).stream('work'), 300);
      await it.log.close();
    }
    assert.ok(logs[0].inlineWrites > 50, `${logs[0].inlineWrites} inline writes`);
    assert.equal(segmentsOf(logs[0].disk), segmentsOf(logs[1].disk));
    assert.equal(logs[0].batches, logs[1].batches, 'the metrics count the same batches');
  });
}

for (const syncMode of ['direct', 'dsync', 'fdatasync'] as const) {
  test(`${syncMode}: a power cut around any inline write keeps what was acknowledged`, async () => {
    const it = new LentLog(syncMode);
    const random = seededRandom(seed).stream('cuts');
    const cuts: [MemoryFileSystem, number][] = [];
    it.onInlineCall = ({ path, write }, phase) => {
      const disk = it.disk.clone();
      if (phase === 'before' && write) disk.writeUnsynced(path, write.bytes, write.position);
      cuts.push([disk.crash({ random }), it.acknowledged]);
    };
    await it.warmUp();
    await work(it, seededRandom(seed).stream('work'), 40);
    await it.warmUp();
    cuts.push([it.disk.crash('drop-unsynced'), it.acknowledged]);
    for (const [disk, acknowledged] of cuts) {
      assert.ok(recoveredIndex(disk, syncMode) >= acknowledged);
    }
  });
}

test('buffered: inline writes are synced when the log falls idle', async () => {
  const it = new LentLog('buffered');
  await it.warmUp();
  it.fallIdle();
  assert.is(recoveredIndex(it.disk.crash('drop-unsynced'), 'buffered'), it.acknowledged);
});

const leftToThread: Readonly<Record<string, (it: LentLog) => Promise<unknown>>> = {
  'the records of one tick': (it) => it.write(10, 10),
  'a long record': (it) => it.write(128 * KiB),
  'a record after a pause': (it) => {
    it.nowMs += 10;
    return it.write(10);
  },
  'a record after a request': (it) => it.log.status().then(() => it.write(10)),
  'a record that follows concurrent ones': (it) => it.write(10, 10).then(() => it.write(10)),
};

for (const [name, write] of Object.entries(leftToThread)) {
  test(`the thread writes ${name}`, async () => {
    const it = new LentLog('dsync');
    await it.warmUp();
    const before = it.inlineWrites;
    await write(it);
    assert.is(it.inlineWrites, before);
    assert.is(recoveredIndex(it.disk, 'dsync'), it.acknowledged);
  });
}

test('the event loop writes no segment before the folder is checked again', async () => {
  const it = new LentLog('dsync');
  for (let i = 0; i < 10; i++) await it.write(10);
  assert.equal(it.inlineCalls, ['open']);
});

test('the thread writes while the event loop cannot open the segment', async () => {
  const it = new LentLog('dsync');
  it.inlineFiles.inject({ operation: 'open', error: 'EMFILE', sticky: true });
  for (let i = 0; i < 10; i++, it.nowMs += 4) await it.write(10);
  assert.equal([it.acknowledged, it.inlineWrites, it.failure], [10, 0, null]);
  it.inlineFiles.heal();
  await it.warmUp();
});

test('a truncation closes the segment at the event loop, and so does the close', async () => {
  for (const end of ['truncate', 'close'] as const) {
    const it = new LentLog('dsync');
    await it.warmUp();
    await it.log[end](1, 0);
    assert.is(it.inlineCalls.at(-1), 'close');
  }
});

const failingCalls: readonly Omit<FaultRule, 'error'>[] = [
  { operation: 'write' },
  { operation: 'write', afterEffect: true },
  { operation: 'sync' },
];

for (const call of failingCalls) {
  test(`EIO at ${JSON.stringify(call)} ends the log, without a retry`, async () => {
    const it = new LentLog('fdatasync');
    await it.warmUp();
    const { acknowledged } = it;
    const threadCalls = it.threadFiles.calls().length;
    it.inlineFiles.inject({ ...call, error: 'EIO' });
    await it.write(10);
    assert.is(codeOf(it.failure), 'THEMIS_LOG_FAILED');
    assert.match(String(it.failure), 'EIO');
    assert.equal([it.acknowledged, it.threadFiles.calls().length], [acknowledged, threadCalls]);
    assert.ok(recoveredIndex(it.disk.crash('drop-unsynced'), 'fdatasync') >= acknowledged);
  });

  test(`after ENOSPC at ${JSON.stringify(call)} the thread writes the same batch`, async () => {
    const it = new LentLog('fdatasync');
    await it.warmUp();
    it.inlineFiles.inject({ ...call, error: 'ENOSPC' });
    const failed = it.write(10);
    // The next record is published, and the idle mark is due, before the thread's next step.
    await Promise.resolve();
    const next = it.write(20);
    it.fallIdle();
    await Promise.all([failed, next]);
    const tried = it.inlineFiles.calls().findLast(({ write }) => write)?.write;
    const there = it.threadFiles.calls().filter(({ write }) => write?.position === tried?.position);
    assert.equal(there.at(-1)?.write, tried);
    assert.is(it.failure, null);
    assert.is(recoveredIndex(it.disk.crash('drop-unsynced'), 'fdatasync'), it.acknowledged);
  });
}

test('a failure of the thread ends the loan, and its close keeps the inline batches', async () => {
  const it = new LentLog('dsync');
  await it.warmUp();
  it.thread.fail();
  it.writer.close();
  assert.is(recoveredIndex(it.disk, 'dsync'), it.acknowledged);
  const before = it.inlineWrites;
  await it.write(10);
  assert.is(it.inlineWrites, before);
});

test.run();
