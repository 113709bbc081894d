/** The writer: durability, fail-stop, marks, truncation, full disks. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { LogWriter } from '../../../src/storage/wal/log-writer.ts';
import { segmentDataOffset, segmentName } from '../../../src/storage/wal/segment.ts';
import type { SyncMode } from '../../../src/storage/wal/sync-mode.ts';
import { FaultyFileSystem } from '../../doubles/index.ts';
import { codeThrown } from '../../fixtures/failures.ts';
import {
  append,
  dir,
  folder,
  namesOf,
  openLog,
  recover,
  run,
  segmentBytes,
} from './log-fixture.ts';

const first = segmentBytes + segmentDataOffset;

/** One record of 6000 bytes takes two blocks. */
function fill(writer: LogWriter, from: number, to: number, stream = 1): void {
  for (let i = from; i <= to; i++) append(writer, run(stream, i, [6000]));
}

for (const syncMode of ['direct', 'dsync', 'fdatasync'] as const) {
  test(`what write returned survives a power cut, mode ${syncMode}`, () => {
    const fs = folder();
    const { writer } = openLog(fs, { syncMode });
    for (let i = 1; i <= 20; i++) {
      append(writer, run(1, i, [6000]));
      assert.is(writer.status().syncedPosition, writer.position);
      assert.is(recover(fs.crash('drop-unsynced')).found.length, i);
    }
  });
}

test('a batch is one write, and one sync in fdatasync mode', () => {
  const counted = (syncMode: SyncMode): string[] => {
    const faulty = new FaultyFileSystem(folder());
    const { writer } = openLog(faulty, { syncMode });
    const before = faulty.calls().length;
    append(writer, run(1, 1, [100, 5000, 0]));
    return faulty
      .calls()
      .slice(before)
      .map(({ operation }) => operation);
  };
  assert.equal(counted('direct'), ['write']);
  assert.equal(counted('dsync'), ['write']);
  assert.equal(counted('fdatasync'), ['write', 'sync']);
  assert.equal(counted('buffered'), ['write']);
});

test('with buffered durability records are durable behind a sync', () => {
  const { writer } = openLog(folder(), { syncMode: 'buffered' });
  append(writer, run(1, 1, [100, 100]));
  assert.is(writer.position, first + 4096);
  assert.is(writer.status().syncedPosition, first);
  writer.sync();
  assert.is(writer.status().syncedPosition, first + 4096);
});

test('short writes are continued', () => {
  const fs = folder();
  const faulty = new FaultyFileSystem(fs);
  const { writer } = openLog(faulty);
  faulty.inject({ operation: 'write', error: 'short-write', sticky: true });
  append(writer, run(1, 1, [20000]));
  assert.ok(faulty.fired() > 2);
  assert.equal(namesOf(recover(fs.crash('drop-unsynced')).found), ['1/1']);
});

for (const operation of ['write', 'sync', 'rename', 'syncDirectory', 'open'] as const) {
  test(`after a failed ${operation} everything is refused and nothing more is written`, () => {
    const fs = folder();
    const faulty = new FaultyFileSystem(fs);
    const { writer } = openLog(faulty, { syncMode: 'fdatasync' });
    append(writer, run(1, 1, [100]));
    faulty.inject({ operation, error: 'EIO' });
    let index = 2;
    assert.is(
      codeThrown(() => {
        for (; index < 20; index++) append(writer, run(1, index, [6000]));
      }),
      'THEMIS_LOG_FAILED',
    );
    const calls = faulty.calls().length;
    for (const call of [
      () => append(writer, run(1, index, [1])),
      () => writer.mark(),
      () => writer.sync(),
      () => writer.truncate(1, 1),
      () => writer.prepareSpare(),
    ]) {
      assert.is(codeThrown(call), 'THEMIS_LOG_FAILED');
    }
    assert.is(faulty.calls().length, calls);
    assert.is(writer.status().state, 'failed');
    writer.close();
    assert.is(
      codeThrown(() => writer.sync()),
      'THEMIS_CLOSED',
    );
    assert.ok(recover(fs.crash('drop-unsynced')).found.length >= index - 1);
  });
}

test('after a failed sync a restart writes the tail again: the disk may not have it', () => {
  const fs = folder();
  const faulty = new FaultyFileSystem(fs);
  const { writer } = openLog(faulty, { syncMode: 'fdatasync' });
  append(writer, run(1, 1, [100]));
  // The pages stay readable although the disk lost them; later syncs find nothing to do.
  faulty.inject({ operation: 'sync', error: 'EIO', loses: false });
  assert.is(
    codeThrown(() => append(writer, run(1, 2, [100]))),
    'THEMIS_LOG_FAILED',
  );
  const writes = new FaultyFileSystem(fs);
  assert.equal(namesOf(recover(writes).found), ['1/1', '1/2']);
  const last = writes
    .calls()
    .filter(({ operation }) => operation === 'write' || operation === 'sync');
  assert.equal(
    last.map(({ operation }) => operation),
    ['write', 'sync'],
  );
  assert.equal(namesOf(recover(fs.crash('drop-unsynced')).found), ['1/1', '1/2']);
});

for (const syncMode of ['dsync', 'buffered'] as const)
  test(`a mark proves the batch before it, once, mode ${syncMode}`, () => {
    const fs = folder();
    const faulty = new FaultyFileSystem(fs);
    const { writer } = openLog(faulty, { syncMode });
    append(writer, run(1, 1, [100]));
    writer.mark();
    const calls = faulty.calls().length;
    writer.mark();
    assert.is(faulty.calls().length, calls);
    fs.flipBit(`${dir}/log/${segmentName(1)}`, segmentDataOffset + 70, 1);
    assert.equal(
      recover(fs).recovered.damages.map(({ kind }) => kind),
      ['corrupt'],
    );
  });

test('segments go when every stream is past them, oldest first, and become spares', () => {
  const fs = folder();
  const { writer } = openLog(fs, { spareSegments: 1 });
  fill(writer, 1, 7, 1);
  append(writer, run(2, 1, [10]));
  fill(writer, 8, 20, 1);
  fill(writer, 2, 8, 2);
  const { segments } = writer.status();
  assert.ok(segments >= 4);
  writer.truncate(1, 20);
  assert.is(writer.status().segments, segments - 1);
  writer.truncate(2, 1);
  assert.ok(writer.status().segments < segments - 1);
  writer.truncate(2, 8);
  assert.is(writer.status().segments, 1);
  const found = recover(fs).recovered;
  assert.equal(found.damages, []);
  assert.is(found.tail.sealed.length, 0);
  assert.is(writer.usage().spares, 0);
  while (writer.prepareSpare());
  assert.is(writer.usage().spares, 1);
});

test('the current segment stays, and records behind the truncation are kept', () => {
  const fs = folder();
  const { writer } = openLog(fs);
  fill(writer, 1, 20);
  writer.truncate(1, 9);
  const names = namesOf(recover(fs).found);
  assert.ok(names.includes('1/10') && names.includes('1/20'));
  assert.not(names.includes('1/1'));
  writer.truncate(1, 20);
  assert.is(writer.status().segments, 1);
});

test('an index that does not follow ends the log before anything is written', () => {
  const fs = folder();
  const { writer } = openLog(fs);
  append(writer, run(1, 1, [10]));
  assert.is(
    codeThrown(() => append(writer, run(1, 3, [10]))),
    'THEMIS_LOG_FAILED',
  );
  assert.equal(namesOf(recover(fs).found), ['1/1']);
});

test('a stream can be restarted at another index, and recovery understands', () => {
  const fs = folder();
  const { writer } = openLog(fs);
  append(writer, run(1, 1, [10, 10]));
  writer.restartStream(1);
  append(writer, run(1, 100, [10]));
  const { recovered, found } = recover(fs);
  assert.equal(namesOf(found), ['1/1', '1/2', '1/100']);
  assert.equal(recovered.damages, []);
  assert.is(recovered.streams.get(1)?.firstIndex, 100);
});

test('a full disk refuses writes that need a segment, and they go on when there is space', () => {
  const capacity = 5 * segmentBytes + 8192;
  const fs = folder(capacity);
  const { writer } = openLog(fs, { ballastBytes: segmentBytes / 2 });
  while (writer.prepareSpare());
  assert.is(writer.usage().ballast, 'kept');
  let index = 1;
  const writeOn = (): void => {
    for (; index < 200; index++) append(writer, run(1, index, [6000]));
  };
  assert.is(codeThrown(writeOn), 'THEMIS_DISK_FULL');
  assert.is(writer.status().state, 'open');
  assert.is(writer.usage().ballast, 'released');
  assert.is(
    codeThrown(() => writer.prepareSpare()),
    'THEMIS_DISK_FULL',
  );
  const written = index - 1;
  writer.truncate(1, written - 5);
  append(writer, run(1, index, [6000]));
  const kept = recover(fs.crash('drop-unsynced')).found;
  assert.is(kept.at(-1)?.index, index);
  assert.is(kept.at(-2)?.index, written);
  writer.close();
});

test('a batch that the system refuses is written whole when it is tried again', () => {
  for (const operation of ['write', 'sync'] as const) {
    const fs = folder();
    const faulty = new FaultyFileSystem(fs);
    const { writer } = openLog(faulty, { syncMode: 'fdatasync' });
    append(writer, run(1, 1, [100]));
    faulty.inject({ operation, path: '.wal', error: 'ENOSPC' });
    assert.is(
      codeThrown(() => append(writer, run(1, 2, [9000]))),
      'THEMIS_DISK_FULL',
    );
    assert.is(writer.status().state, 'open');
    assert.is(writer.retry(), 1);
    append(writer, run(1, 3, [100]));
    const { found, recovered } = recover(fs.crash('drop-unsynced'));
    assert.equal(namesOf(found), ['1/1', '1/2', '1/3']);
    assert.equal(recovered.damages, []);
  }
});

test('a new segment is in use even when closing the one before is refused', () => {
  const fs = folder();
  const faulty = new FaultyFileSystem(fs);
  // Longer than the first segment of a log, so that the second one has room behind the same offset.
  const { writer } = openLog(faulty, { segmentBytes: 1 << 20 });
  faulty.inject({ operation: 'close', path: segmentName(1), error: 'ENOSPC' });
  let index = 1;
  for (; faulty.fired() === 0; index++) codeThrown(() => append(writer, run(1, index, [6000])));
  append(writer, run(1, index - 1, [6000]));
  append(writer, run(1, index, [6000]));
  const { found, recovered } = recover(fs.crash('drop-unsynced'), { segmentBytes: 1 << 20 });
  assert.equal(recovered.damages, []);
  assert.is(found.length, index);
});

test('a failed sync of records that were reported written ends the log, also without space', () => {
  const faulty = new FaultyFileSystem(folder());
  const { writer } = openLog(faulty, { syncMode: 'buffered' });
  append(writer, run(1, 1, [100]));
  faulty.inject({ operation: 'sync', error: 'ENOSPC' });
  assert.is(
    codeThrown(() => writer.sync()),
    'THEMIS_LOG_FAILED',
  );
});

test('closing makes durable what was reported written, also when a later batch was refused', () => {
  const fs = folder();
  const faulty = new FaultyFileSystem(fs);
  const { writer } = openLog(faulty, { syncMode: 'buffered' });
  append(writer, run(1, 1, [100]));
  faulty.inject({ operation: 'write', path: '.wal', error: 'ENOSPC' });
  assert.is(
    codeThrown(() => append(writer, run(1, 2, [100]))),
    'THEMIS_DISK_FULL',
  );
  writer.close();
  assert.equal(namesOf(recover(fs.crash('drop-unsynced')).found), ['1/1']);
});

test('closing on a full disk leaves the mark out and loses nothing', () => {
  const fs = folder(segmentBytes);
  const { writer } = openLog(fs, { spareSegments: 0 });
  fill(writer, 1, 7);
  writer.close();
  assert.is(recover(fs).found.length, 7);
});

test.run();
