/** A page of records serves no byte that its checksums do not cover, and decodes as Node does. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isThemisError } from '../../../../src/runtime/base/index.ts';
import { loadKernel } from '../../../../src/runtime/kernel/index.ts';
import {
  PackedEntries,
  packedHeaderBytes,
} from '../../../../src/storage/state/kv/packed-entries.ts';
import { RecordPage } from '../../../../src/storage/state/read/record-page.ts';
import { toStoredKey } from '../../../../src/storage/state/records/state-key.ts';
import { encodeCurrent, valueKinds } from '../../../../src/storage/state/records/state-record.ts';
import * as fc from '../../../fixtures/properties.ts';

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

const asStrings = { keys: 'string', values: 'string' } as const;

function packedOf(entries: readonly (readonly [Buffer, Buffer])[]): Buffer {
  const packed = new PackedEntries();
  for (const [key, value] of entries) {
    packed.put(toStoredKey(key), encodeCurrent(kernel, key, 0xa9c3, value, valueKinds.inline));
  }
  return Buffer.from(packed.bytes);
}

test('strings equal those of each key and value alone, whatever lies around them', async () => {
  // Whole characters of two to four bytes, their halves, and a byte that UTF-8 never has.
  const odd = fc.constantFrom('c3a9', 'e282ac', 'f09f9880', 'c3', 'a9', 'e282', 'ff');
  const part = (maxLength: number) => {
    const rare = fc.oneof({ weight: 30, arbitrary: fc.constant('') }, odd);
    return fc.tuple(rare, fc.string({ maxLength, size: 'max' }), rare).map(([head, text, tail]) => {
      return Buffer.from(`${head}${Buffer.from(text).toString('hex')}${tail}`, 'hex');
    });
  };
  const entry = fc.tuple(part(50), fc.oneof({ weight: 9, arbitrary: part(120) }, part(1_500)));
  const property = fc.property(fc.array(entry, { maxLength: 40, size: 'max' }), (entries) => {
    const expected = entries.map((parts) => parts.map(String));
    const page = new RecordPage(kernel, packedOf(entries));
    assert.equal(
      page.entries(0xa9c3, () => false, asStrings),
      expected,
    );
  });
  await fc.assert(property, { numRuns: 200 });
});

test('short ASCII entries share the calls of the decoder', () => {
  const packed = packedOf(
    Array.from({ length: 100 }, () => [Buffer.from('key'), Buffer.alloc(157, 'v')]),
  );
  let calls = 0;
  packed.toString = (...given) => {
    calls++;
    return Buffer.prototype.toString.apply(packed, given);
  };
  new RecordPage(kernel, packed).entries(0xa9c3, () => false, asStrings);
  assert.is(calls, 5);
});

test.run();
