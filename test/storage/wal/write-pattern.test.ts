/** Zeros are written ahead of small batches only, and recovery is the same without them. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError, KiB, MiB } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { FaultyFileSystem, type FileCall } from '../../doubles/index.ts';
import { append, assertContents, folder, openLog, recover, run } from './log-fixture.ts';

const options = { segmentBytes: 5 * MiB, staging: new Uint8Array(2 * MiB) };
const later = { ...options, staging: new Uint8Array(2 * MiB) };
const large = 512 * KiB - 64 - 48;

/** A log past its short segments, which prepares and truncates after each batch. */
function loaded(capacityBytes?: number) {
  const fs = folder(capacityBytes);
  const seen = { writes: [] as number[], onCall: (_call: FileCall): void => undefined };
  const faulty = new FaultyFileSystem(fs, {
    onCall: (call, phase) => {
      if (phase === 'before') return;
      if (call.write !== undefined) seen.writes.push(call.write.bytes.length);
      seen.onCall(call);
    },
  });
  const { writer } = openLog(faulty, { ...options, syncMode: 'fdatasync' });
  let durable = 0;
  const write = (count: number, bytes: number): number[] => {
    seen.writes = [];
    for (let i = 0; i < count; i++) {
      append(writer, run(1, durable + 1, [bytes]));
      writer.truncate(1, durable++);
      while (writer.prepareSpare());
    }
    return seen.writes;
  };
  write(28, large);
  return { fs, writer, write, seen, durable: () => durable };
}

const sum = (lengths: readonly number[]) => lengths.reduce((all, one) => all + one, 0);

test('a bulk load writes its bytes once, and keeps no spare', () => {
  const { writer, write } = loaded();
  const written = sum(write(40, large));
  assert.ok(written < 1.01 * 40 * large, `${written} bytes`);
  assert.is(writer.usage().spares, 0);
});

test('small batches after a bulk load get written zeros: a spare, and padding until then', () => {
  const { fs, writer, write } = loaded();
  write(50, 100);
  assert.is(writer.usage().spares, 1);
  const writes = write(300, 100);
  assert.equal(
    writes.filter((length) => length !== 4 * KiB),
    [1 * MiB],
  );
  assert.equal(recover(fs, later).recovered.damages, []);
});

test('a power cut in allocated or padded blocks is a torn tail at most', () => {
  const { fs, write, seen, durable } = loaded();
  const seed = 5;
  const random = seededRandom(seed).stream('cuts');
  const outcomes = new Set<boolean>();
  seen.onCall = ({ operation, index, write: written }) => {
    const isLong = (written?.bytes.length ?? 0) > 4 * KiB;
    if (!isLong && operation !== 'truncate' && operation !== 'rename') return;
    const { found, recovered } = recover(fs.crash({ random }), later);
    assert.equal(recovered.damages, [], `seed ${seed}, call ${index}`);
    assert.ok((found.at(-1)?.index ?? 0) >= durable(), `seed ${seed}, call ${index}`);
    assertContents(found.slice(-1));
    outcomes.add(recovered.torn === null);
  };
  write(9, large);
  write(50, 100);
  assert.is(outcomes.size, 2);
});

test('on a disk that others fill, a bulk load ends typed and continues when there is space', () => {
  const { fs, write, durable } = loaded(128 * MiB);
  const other = fs.open('/other', { access: 'read-write', create: true });
  other.truncate(fs.space('/').freeBytes);
  assert.throws(
    () => write(20, large),
    (error: unknown) => isThemisError(error, 'THEMIS_DISK_FULL'),
  );
  other.truncate(0);
  write(20, large);
  assert.is(recover(fs, later).found.at(-1)?.index, durable());
});

test.run();
