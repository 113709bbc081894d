/** A page of records serves no byte that its checksums do not cover. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError } from '../../../src/runtime/base/index.js';
import { loadKernel } from '../../../src/runtime/kernel/index.js';
import { PackedEntries, packedHeaderBytes } from '../../../src/storage/state/packed-entries.js';
import { RecordPage } from '../../../src/storage/state/record-page.js';
import { toStoredKey } from '../../../src/storage/state/state-key.js';
import { encodeCurrent, valueKinds } from '../../../src/storage/state/state-record.js';

const { kernel } = loadKernel({});

test('a flipped bit in any key or record of a page is refused', () => {
  const entries = [[], [0x61, 0x62], [0xff, 1]].map((key) => [Buffer.from(key), 'value'] as const);
  const packed = new PackedEntries();
  const covered: number[] = [];
  for (const [key, value] of entries) {
    const stored = toStoredKey(key);
    // The escape byte is not served.
    const from = packed.bytes.length + packedHeaderBytes + stored.length - key.length;
    packed.put(stored, encodeCurrent(kernel, key, 7, Buffer.from(value), valueKinds.inline));
    for (let at = from; at < packed.bytes.length; at++) covered.push(at);
  }
  const page = new RecordPage(kernel, Buffer.from(packed.bytes));
  const form = { keys: 'bytes', values: 'string' } as const;
  assert.equal(
    [page.entries(7, () => false, form), page.entries(6, () => false, form)],
    [entries, []],
  );
  for (const at of covered) {
    const damaged = Buffer.from(packed.bytes);
    (damaged[at] as number) ^= 1 << (at % 8);
    assert.throws(
      () => new RecordPage(kernel, damaged),
      (error: unknown) => isThemisError(error, 'THEMIS_STATE_CORRUPT'),
    );
  }
});

test.run();
