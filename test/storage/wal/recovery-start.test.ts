/** Recovery from the applied record on: it reads little, and ends as a scan of everything does. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { LogWriter } from '../../../src/storage/wal/index.ts';
import { segmentDataOffset, segmentName } from '../../../src/storage/wal/segment.ts';
import { FaultyFileSystem, type MemoryFileSystem } from '../../doubles/index.ts';
import {
  append,
  assertContents,
  dir,
  folder,
  type OpenedLog,
  openLog,
  optionsOf,
  recover,
  run,
} from './log-fixture.ts';

const stream = 1;
const seed = 52_001;
const file = (sequence: number): string => `${dir}/log/${segmentName(sequence)}`;

/** 70 segments of 64 KiB; some begin with a mark or a masked batch, and some have only marks. */
function longLog(): MemoryFileSystem {
  const fs = folder();
  const random = seededRandom(seed).stream('log');
  const { writer } = openLog(fs);
  for (let index = 1; writer.sequence < 70; index++) {
    append(writer, run(stream, index, [random.below(40 * KiB)]));
    const marks = index % 40 === 0 ? 30 : random.below(3);
    for (let i = 0; i < marks; i++) writer.forceMark();
  }
  writer.close();
  return fs;
}

const log = longLog();
const whole = recover(log.clone());
const lastIndex = whole.found.length;

function recoverAt(fs: MemoryFileSystem | FaultyFileSystem, index: number): OpenedLog {
  return recover(fs, { applied: { stream, index } });
}

function indexesFrom({ found }: OpenedLog, from: number): number[] {
  return found.map(({ index }) => index).filter((index) => index >= from);
}

test('the scan begins at the segment of the applied record', () => {
  const { tail, streams } = whole.recovered;
  const ends = tail.sealed.flatMap(({ lastIndexes }) => lastIndexes.get(stream) ?? []);
  for (let index = 0; index <= lastIndex + 1; index += index < 100 ? 7 : 1) {
    const opened = recoverAt(log.clone(), index);
    const where = `seed ${seed}, applied ${index}`;
    const first = 1 + (ends.findLast((end) => end < Math.min(index, lastIndex)) ?? 0);
    assert.equal(indexesFrom(opened, 0), indexesFrom(whole, first), where);
    assert.equal([opened.recovered.tail, opened.recovered.streams], [tail, streams], where);
    assert.equal(opened.recovered.damages, [], where);
  }
});

test('of a skipped segment, only its header and the start of its first batches are read', () => {
  const faulty = new FaultyFileSystem(log.clone());
  const { skipped, bytes } = recoverAt(faulty, lastIndex).recovered;
  assert.ok(skipped.length > 65);
  assert.is(
    skipped.reduce((sum, one) => sum + one.bytes, bytes),
    whole.recovered.bytes,
  );
  const reads = faulty.calls().filter(({ operation }) => operation === 'read');
  assert.ok(reads.length < 5 * skipped.length, `${reads.length} reads`);
});

test('a small log is verified whole', () => {
  const fs = folder();
  const { writer } = openLog(fs);
  for (let index = 1; index <= 20; index++) append(writer, run(stream, index, [40 * KiB]));
  assert.is(recoverAt(fs, 20).found.length, 20);
});

const faults: Record<string, (fs: MemoryFileSystem, path: string) => void> = {
  'is missing': (fs, path) => fs.unlink(path),
  'is cut short': (fs, path) => {
    const handle = fs.open(path, { access: 'read-write' });
    handle.truncate(segmentDataOffset + 512);
    handle.close();
  },
  'lost both headers': (fs, path) => fs.overwrite(path, new Uint8Array(segmentDataOffset), 0),
  'lost its first batch': (fs, path) => fs.overwrite(path, new Uint8Array(512), segmentDataOffset),
  'has a damaged first index': (fs, path) => fs.flipBit(path, segmentDataOffset + 64 + 16, 0),
};

for (const [name, harm] of Object.entries(faults)) {
  test(`an old segment that ${name} is reported as by a scan of everything`, () => {
    for (const sequence of [1, 2, 33, 69]) {
      const fs = log.clone();
      harm(fs, file(sequence));
      const { damages, missing, streams, tail } = recover(fs.clone()).recovered;
      const found = recoverAt(fs, lastIndex).recovered;
      assert.equal(
        [found.damages, found.missing, found.streams, found.tail],
        [damages, missing, streams, tail],
        `${sequence}`,
      );
    }
  });
}

test('a flipped bit anywhere is reported, or costs no record from the applied one on', () => {
  const random = seededRandom(seed).stream('flips');
  const applied = lastIndex - 12;
  for (let trial = 0; trial < 300; trial++) {
    const fs = log.clone();
    const sequence = trial % 2 === 0 ? 1 + random.below(70) : 70 - random.below(12);
    const offset = trial % 3 === 0 ? segmentDataOffset + random.below(112) : random.below(64 * KiB);
    fs.flipBit(file(sequence), offset, random.below(8));
    const opened = recoverAt(fs, applied);
    assertContents(opened.found);
    if (opened.recovered.damages.length > 0) continue;
    const where = `seed ${seed}, trial ${trial}`;
    assert.equal(indexesFrom(opened, applied), indexesFrom(whole, applied), where);
    assert.equal(opened.recovered.tail.sealed, whole.recovered.tail.sealed, where);
  }
});

test('a power cut while skipped segments are truncated keeps the later records', () => {
  const fs = log.clone();
  const random = seededRandom(seed).stream('cuts');
  const { tail } = recoverAt(fs, lastIndex).recovered;
  const truncated = 6;
  let durable = lastIndex;
  const faulty = new FaultyFileSystem(fs, {
    onCall: ({ operation, index }, phase) => {
      if (phase === 'before' || !['write', 'rename', 'unlink'].includes(operation)) return;
      const opened = recoverAt(fs.crash({ random }), lastIndex);
      const range = opened.recovered.streams.get(stream);
      const where = `seed ${seed}, call ${index}`;
      assert.equal(opened.recovered.damages, [], where);
      assert.ok(range && range.firstIndex <= truncated + 1 && range.lastIndex >= durable, where);
    },
  });
  const writer = new LogWriter(optionsOf(faulty, { historyBytes: 8 << 20 }), tail);
  writer.truncate(stream, truncated);
  assert.is(fs.stat(file(1)), null);
  for (; durable < lastIndex + 4; durable++) append(writer, run(stream, durable + 1, [40 * KiB]));
});

test.run();
