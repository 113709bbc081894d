/** A log takes space as it grows: short files first, with nothing lost between them. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB, MiB } from '../../../src/runtime/base/index.ts';
import { logDirectory } from '../../../src/storage/wal/reserve.ts';
import { FaultyFileSystem, type MemoryFileSystem } from '../../doubles/index.ts';
import {
  append,
  assertContents,
  dir,
  folder,
  namesOf,
  openLog,
  recover,
  run,
} from './log-fixture.ts';

const options = { segmentBytes: 8 * MiB, spareSegments: 2, staging: new Uint8Array(4 * MiB) };

/** A process that starts later has memory of its own. */
const later = { ...options, staging: new Uint8Array(4 * MiB) };

/** Sizes of the segments, oldest first. */
function sizesOf(fs: MemoryFileSystem): number[] {
  const names = fs.list(logDirectory(dir)).filter((name) => name.endsWith('.wal'));
  return names.sort().map((name) => fs.stat(`${logDirectory(dir)}/${name}`)?.bytes ?? 0);
}

test('each segment is four times as long as the one before, up to the limit', () => {
  const fs = folder();
  const { writer } = openLog(fs, options);
  assert.equal(sizesOf(fs), [256 * KiB]);
  assert.is(writer.usage().bytesInUse, 256 * KiB);
  for (let index = 1; index <= 140; index++) append(writer, run(1, index, [100 * KiB]));
  writer.close();
  assert.equal(sizesOf(fs), [256 * KiB, 1 * MiB, 4 * MiB, 8 * MiB, 8 * MiB]);
  const { found } = recover(fs, options);
  assert.is(found.length, 140);
  assertContents(found);
});

test('a batch that no segment of the next size holds gets one that does', () => {
  const fs = folder();
  const { writer } = openLog(fs, options);
  append(writer, run(1, 1, [3 * MiB]));
  assert.equal(sizesOf(fs), [256 * KiB, 4 * MiB]);
  assert.equal(namesOf(recover(fs, options).found), ['1/1']);
});

test('files stop growing at 16 MiB; only a batch that needs more gets a longer one', () => {
  const fs = folder();
  const { writer } = openLog(fs, { segmentBytes: 64 * MiB, staging: new Uint8Array(20 * MiB) });
  const lengths = [9 * MiB, 9 * MiB, 17 * MiB, MiB];
  for (const [at, bytes] of lengths.entries()) append(writer, run(1, 5 + at, [bytes]));
  assert.equal(sizesOf(fs), [256 * KiB, 16 * MiB, 16 * MiB, 17 * MiB + 256 * KiB, 16 * MiB]);
  assert.is(Math.floor(writer.position / (64 * MiB)), 5);
});

test('a log that is opened again goes on in its segment, and then in the next size', () => {
  const fs = folder();
  openLog(fs, options).writer.close();
  const { writer } = openLog(fs, options);
  append(writer, run(1, 1, [200 * KiB]));
  assert.equal(sizesOf(fs), [256 * KiB]);
  append(writer, run(1, 2, [200 * KiB]));
  assert.equal(sizesOf(fs), [256 * KiB, 1 * MiB]);
});

test('spares are made in advance when long segments are near', () => {
  const fs = folder();
  const { writer } = openLog(fs, options);
  const due: boolean[] = [];
  const lent: boolean[] = [];
  for (let index = 1; index <= 50; index++) {
    append(writer, run(1, index, [100 * KiB]));
    due.push(writer.isSpareDue);
    lent.push(writer.lendPreparation() !== null);
  }
  // In the second half of the first segment one is due, but so short that nobody prepares it.
  assert.ok(due.indexOf(true) < 3);
  assert.equal([lent.indexOf(true), sizesOf(fs).length], [11, 3]);
});

test('while another thread fills a long segment, the log goes on in short ones', () => {
  const fs = folder();
  const { writer } = openLog(fs, { ...options, segmentBytes: 16 * MiB });
  let index = 0;
  const writeUntil = (isOver: () => boolean): void => {
    while (!isOver()) append(writer, run(1, ++index, [100 * KiB]));
  };
  writeUntil(() => writer.lendPreparation() !== null);
  writeUntil(() => writer.sequence === 5);
  assert.equal(sizesOf(fs), [256 * KiB, 1 * MiB, 4 * MiB, 4 * MiB, 4 * MiB]);
  writer.preparationReturned(null);
  writeUntil(() => writer.sequence === 6);
  assert.is(sizesOf(fs).at(-1), 16 * MiB);
});

test('a short segment that lost its end is not taken for the end of the log', () => {
  const fs = folder();
  const { writer } = openLog(fs, options);
  append(writer, run(1, 1, [50 * KiB]));
  append(writer, run(1, 2, [50 * KiB]));
  const handle = fs.open(`${logDirectory(dir)}/0000000000000001.wal`, { access: 'read-write' });
  handle.truncate(64 * KiB);
  handle.close();
  const { found, recovered } = recover(fs, options);
  assert.equal(namesOf(found), ['1/1']);
  assert.is(recovered.damages[0]?.kind, 'unknown');
});

test('a power cut anywhere while the log grows loses no batch that was written', () => {
  const fs = folder();
  let written = 0;
  let states = 0;
  const check = (): void => {
    const { found, recovered } = recover(fs.crash('drop-unsynced'), later);
    assert.equal(recovered.damages, []);
    assert.ok(found.length >= written, `${found.length} of ${written}`);
    states++;
  };
  const faulty = new FaultyFileSystem(fs, { onCall: () => written > 0 && check() });
  const { writer } = openLog(faulty, options);
  for (let index = 1; index <= 7; index++) {
    append(writer, run(1, index, [200 * KiB]));
    written = index;
  }
  assert.equal(sizesOf(fs), [256 * KiB, 1 * MiB, 4 * MiB]);
  assert.ok(states > 20);
});

test.run();
