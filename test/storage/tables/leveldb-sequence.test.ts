/** Sequence numbers of LevelDB's writes: what follows what. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { WriteSequence } from '../../../src/storage/tables/leveldb-sequence.ts';

function write(sequence: number, operations: number): Buffer {
  const bytes = Buffer.alloc(20);
  bytes.writeBigUInt64LE(BigInt(sequence), 0);
  bytes.writeUInt32LE(operations, 8);
  return bytes;
}

const started = 2 ** 40;

test('writes follow each other by their operations, also one without any', () => {
  const sequence = new WriteSequence(started);
  for (const [number, operations] of [
    [started - 7, 10],
    [started + 3, 0],
    [started + 3, 5],
    [started + 8, 1],
  ] as const) {
    assert.is(sequence.read(write(number, operations)), null);
  }
});

test('a write that skips others, comes again or has no header is refused', () => {
  const first = new WriteSequence(started);
  assert.is(
    first.read(write(started + 2, 1)),
    `write ${started + 2} follows, and ${started + 1} is missing`,
  );
  const next = new WriteSequence(started);
  assert.is(next.read(write(started, 4)), null);
  for (const number of [started, started + 3, started + 5]) {
    assert.match(next.read(write(number, 1)) ?? '', `${started + 4} is missing`);
  }
  assert.match(next.read(Buffer.alloc(11)) ?? '', 'header');
});

test.run();
