/** The check of a sealed segment beside the log's writer. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError, KiB } from '../../../src/runtime/base/index.ts';
import type { FileSystem } from '../../../src/runtime/io/index.ts';
import { checkSegment, segmentName } from '../../../src/storage/wal/index.ts';
import { segmentDataOffset } from '../../../src/storage/wal/segment.ts';
import { FaultyFileSystem } from '../../doubles/index.ts';
import { append, dir, folder, kernel, openLog, run, segmentBytes } from './log-fixture.ts';

const file = (sequence: number): string => `${dir}/log/${segmentName(sequence)}`;
const staging = new Uint8Array(64 * KiB);
/** Two batches that fill five blocks each, and a mark. */
const dataBytes = 44 * KiB;

function check(fileSystem: FileSystem, sequence: number) {
  return checkSegment({ fileSystem, kernel, directory: dir, segmentBytes, staging }, sequence);
}

function fourSegments() {
  const fs = folder();
  const { writer } = openLog(fs);
  for (let index = 1; index <= 8; index++) {
    append(writer, run(1, index, [20 * KiB - 64 - 48]));
    if (index % 2 === 1) writer.mark();
  }
  return { fs, writer };
}

test('a sealed segment is sound, also before a gap, and nothing is changed', () => {
  const { fs } = fourSegments();
  fs.unlink(file(3));
  const faulty = new FaultyFileSystem(fs);
  const sound = { kind: 'sound', bytes: dataBytes };
  assert.equal(
    [1, 2, 3].map((sequence) => check(faulty, sequence)),
    [sound, sound, { kind: 'gone' }],
  );
  const used = new Set(faulty.calls().map(({ operation }) => operation));
  assert.equal([...used].sort(), ['close', 'list', 'open', 'read', 'stat']);
});

test('the segment that is written is refused', () => {
  const { fs } = fourSegments();
  assert.throws(
    () => check(fs, 4),
    (error: unknown) => isThemisError(error, 'THEMIS_ASSERTION'),
  );
});

test('a flipped bit or a lost write in any sector of a batch is damage', () => {
  const { fs } = fourSegments();
  const markOffset = segmentDataOffset + 20 * KiB;
  for (let offset = segmentDataOffset; offset < segmentDataOffset + dataBytes; offset += 512) {
    if (offset > markOffset && offset < markOffset + 4 * KiB) continue;
    const [flipped, lost] = [fs.clone(), fs.clone()];
    flipped.flipBit(file(2), offset + 70, 3);
    lost.overwrite(file(2), new Uint8Array(segmentBytes - offset), offset);
    for (const found of [check(flipped, 2), check(lost, 2)]) {
      assert.is(found.kind === 'damaged' && found.damage.file, file(2), `${offset}`);
    }
  }
});

test('one copy of the header suffices', () => {
  const { fs } = fourSegments();
  fs.flipBit(file(2), 60, 0);
  assert.is(check(fs, 2).kind, 'sound');
  fs.flipBit(file(2), 4 * KiB + 60, 0);
  assert.equal([check(fs, 1).kind, check(fs, 2).kind], ['sound', 'damaged']);
});

test('a segment that is retired and reused at any call of the check is gone', () => {
  const counted = new FaultyFileSystem(fourSegments().fs);
  check(counted, 1);
  for (const { index: at } of counted.calls()) {
    const { fs, writer } = fourSegments();
    const faulty = new FaultyFileSystem(fs, {
      onCall: ({ index }, phase) => {
        if (index !== at || phase === 'after') return;
        writer.truncate(1, 4);
        while (writer.prepareSpare());
      },
    });
    assert.equal(check(faulty, 1), { kind: 'gone' }, `call ${at}`);
  }
});

test.run();
