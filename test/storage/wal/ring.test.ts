/** The ring: what a producer writes, a reader finds, in order, whatever wraps. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB } from '../../../src/runtime/base/index.ts';
import { loadDiscard } from '../../../src/runtime/kernel/index.ts';
import { recordBytes, recordHeaderBytes, recordOffsets } from '../../../src/storage/wal/record.ts';
import { RingReader, RingWriter, unitsBetween } from '../../../src/storage/wal/ring.ts';
import { hasAddon } from '../../fixtures/addon.ts';
import * as fc from '../../fixtures/properties.ts';
import { testIf } from '../../runner/skip.ts';

function writeLength(memory: Uint8Array, payloadAt: number, length: number, mark: number): void {
  const view = new DataView(memory.buffer);
  const at = payloadAt - recordHeaderBytes;
  view.setUint32(at + recordOffsets.length, length, true);
  view.setUint16(at + recordOffsets.kind, 1, true);
  memory.fill(mark, payloadAt, payloadAt + length);
}

test('records come out in order and whole, over many wraps and every rest at the end', async () => {
  const windows = fc.constantFrom(1024, 4096);
  const sizes = fc.array(fc.integer({ min: 0, max: 700 }), { minLength: 1, maxLength: 400 });
  await fc.assert(
    fc.property(sizes, fc.integer({ min: 0, max: 3 }), windows, (lengths, lag, window) => {
      const memory = new Uint8Array(4096);
      const writer = new RingWriter(memory, window);
      writer.discard = (bytes) => void bytes.fill(0xdd);
      const reader = new RingReader(memory);
      const queue: { length: number; mark: number }[] = [];
      let position = 0;
      const readOne = () => {
        const expected = queue.shift();
        if (expected === undefined) return;
        position = reader.settle(position);
        const at = reader.offsetOf(position) + recordHeaderBytes;
        assert.ok(at + expected.length <= memory.length, 'a record never wraps');
        const bytes = memory.subarray(at, at + expected.length);
        assert.ok(bytes.every((byte) => byte === expected.mark));
        position = reader.next(position);
        writer.release(position);
      };
      lengths.forEach((length, i) => {
        const mark = i & 0xff;
        if (length % 16 === 0) writer.resize(64 + 6 * length);
        let offset = writer.reserve(length);
        while (offset < 0) {
          assert.ok(queue.length > 0, 'an empty ring has room');
          readOne();
          offset = writer.reserve(length);
        }
        const payloadAt = offset + recordHeaderBytes;
        writeLength(memory, payloadAt, length, mark);
        writer.advance(length);
        queue.push({ length, mark });
        while (queue.length > lag) readOne();
      });
      while (queue.length > 0) readOne();
      assert.is(unitsBetween(position, writer.head), 0);
      assert.is(writer.used, 0);
    }),
  );
});

test('a full ring refuses, and what it refuses changes nothing', () => {
  const writer = new RingWriter(new Uint8Array(1024));
  let taken = 0;
  while (writer.reserve(100) >= 0) {
    writer.advance(100);
    taken++;
  }
  assert.is(taken, Math.floor(1024 / recordBytes(100)));
  const { head, used } = writer;
  assert.is(writer.reserve(100), -1);
  assert.is(writer.head, head);
  assert.is(writer.used, used);
});

test('records of the usual length stay in the window, and what is skipped is not in use', () => {
  const memory = new Uint8Array(8192);
  const writer = new RingWriter(memory, 1024);
  const reader = new RingReader(memory);
  let position = 0;
  const pass = (length: number): number => {
    const offset = writer.reserve(length);
    writeLength(memory, offset + recordHeaderBytes, length, 1);
    writer.advance(length);
    assert.is(writer.used, recordBytes(length));
    position = reader.next(reader.settle(position));
    writer.release(position);
    return offset;
  };
  for (let i = 0; i < 50; i++) assert.ok(pass(200) + recordBytes(200) <= 1024);
  pass(2000);
  assert.is(pass(200), 0, 'and they return to it');
});

/** Returns the memory of the ring. */
function releaseLongRecord(): Uint8Array {
  const memory = new Uint8Array(new SharedArrayBuffer(64 * MiB));
  const writer = new RingWriter(memory, MiB);
  writer.discard = loadDiscard(undefined);
  const offset = writer.reserve(16 * MiB);
  memory.fill(1, offset, offset + 16 * MiB);
  writer.advance(16 * MiB);
  writer.resize(MiB / 2);
  assert.ok(writer.bytes > 16 * MiB && memory[8 * MiB] === 1, 'not while it is in use');
  writer.release(writer.head);
  assert.is(writer.bytes, MiB / 2);
  return memory;
}

test('the ring shrinks when a long record is released', () => void releaseLongRecord());

const onLinux = testIf(hasAddon && process.platform === 'linux', 'the addon and Linux');

onLinux('the memory of a long record goes back to the system when it is released', () => {
  assert.is(releaseLongRecord()[8 * MiB], 0);
});

test('positions keep their order across the end of 32 bits', () => {
  assert.is(unitsBetween(0xffff_fff0, 0x10), 0x20);
  assert.is(unitsBetween(5, 5), 0);
});

test('what was taken back is written over, also behind the end of the ring', () => {
  const memory = new Uint8Array(1024);
  const writer = new RingWriter(memory);
  const take = (payloadBytes: number): number => {
    const offset = writer.reserve(payloadBytes);
    if (offset >= 0) writer.advance(payloadBytes);
    return offset;
  };
  for (let i = 0; i < 6; i++) take(100);
  const { head, used } = writer;
  writer.release(head);
  assert.is(take(100), 0, 'the rest is too short');
  writer.rewind(head);
  assert.is(writer.head, head);
  assert.is(take(40), head * 8, 'a shorter one fits where the skip was');
  assert.ok(used > 0);
  assert.throws(
    () => writer.rewind(head - 1),
    (error: { code?: string }) => error.code === 'THEMIS_ASSERTION',
  );
});

test('releasing what was never written is a defect, not a wish', () => {
  const writer = new RingWriter(new Uint8Array(1024));
  assert.throws(
    () => writer.release(8),
    (error: { code?: string }) => error.code === 'THEMIS_ASSERTION',
  );
});

test.run();
