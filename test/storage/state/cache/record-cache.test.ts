/** The cache of records against a map of what is newest, through growth, wrap-around and collisions. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../../src/runtime/base/index.ts';
import { portableKernel } from '../../../../src/runtime/kernel/index.ts';
import { RecordCache } from '../../../../src/storage/state/cache/record-cache.ts';
import { BlobReference } from '../../../../src/storage/state/index.ts';
import { encodeCurrent, valueKinds } from '../../../../src/storage/state/records/state-record.ts';
import * as fc from '../../../fixtures/properties.ts';
import { writeCommand } from '../commands.ts';

const keys = 24;
const keyOf = (n: number): Uint8Array => Buffer.from(`key ${n}`.padEnd(8 + (n % 5), '.'));
/** Four hashes for all keys: every bucket is a chain. */
const hashOf = (n: number): number => (n % 4) * 0x10001;

function bytesFor(version: number, bytes: number): Uint8Array {
  return new Uint8Array(bytes).fill(version);
}

type Step =
  /** Reads a key, and adds what the state has unless writes came between. */
  | { readonly read: number; readonly between: number | null }
  | { readonly write: number; readonly bytes: number }
  | { readonly remove: number }
  | { readonly pause: true };

const key = fc.nat(keys - 1);
const steps: fc.Arbitrary<Step[]> = fc.array(
  fc.oneof(
    { weight: 8, arbitrary: fc.record({ read: key, between: fc.option(key, { freq: 3 }) }) },
    { weight: 4, arbitrary: fc.record({ write: key, bytes: fc.constantFrom(0, 5, 40, 41, 120) }) },
    { weight: 1, arbitrary: fc.record({ remove: key }) },
    { weight: 1, arbitrary: fc.constant({ pause: true } as const) },
  ),
  { maxLength: 400, size: 'max' },
);

test('a hit is the newest value of its key', async () => {
  const memory = new Uint8Array(1024);
  let hits = 0;
  await fc.assert(
    fc.property(steps, fc.constantFrom(1 << 14, 1 << 17), (script, bytesMax) => {
      const cache = new RecordCache(bytesMax);
      const newest = new Map<number, { version: number; value: Uint8Array }>();
      let version = 0;
      const leave = (n: number, value: Uint8Array | null): void => {
        version++;
        const [at = 0] = writeCommand(memory, 0, [{ key: keyOf(n), value }]);
        cache.replaced(hashOf(n), memory, at, version);
        if (value === null) newest.delete(n);
        else newest.set(n, { version, value });
      };
      for (const step of script) {
        if ('pause' in step) {
          cache.pause();
          cache.resume();
        } else if ('remove' in step) leave(step.remove, null);
        else if ('write' in step) leave(step.write, bytesFor(version + 1, step.bytes));
        else {
          const { read, between } = step;
          const found = newest.get(read);
          const at = cache.find(keyOf(read), hashOf(read));
          if (at >= 0) {
            hits++;
            const { version: expected, value } = must(found, 'a key without a value is not found');
            assert.is(cache.versionAt(at), expected);
            assert.equal(new Uint8Array(cache.valueAt(at) as Buffer), value);
            continue;
          }
          const begun = cache.begin();
          if (between !== null) leave(between, bytesFor(version + 1, 40));
          if (found === undefined) continue;
          const kind = valueKinds.inline;
          const bytes = encodeCurrent(
            portableKernel,
            keyOf(read),
            found.version,
            found.value,
            kind,
          );
          cache.add(keyOf(read), hashOf(read), Buffer.from(bytes), begun);
        }
      }
      assert.ok(cache.bytes <= bytesMax);
    }),
    { numRuns: 300 },
  );
  assert.ok(hits > 1000, `${hits} hits`);
});

test('what is read again stays while others make way', () => {
  const cache = new RecordCache(1 << 14);
  const add = (n: number): void => {
    const record = encodeCurrent(portableKernel, keyOf(n), 1, bytesFor(1, 100), valueKinds.inline);
    cache.add(keyOf(n), n, Buffer.from(record), cache.begin());
  };
  add(0);
  for (let n = 1; n < 1000; n++) {
    assert.ok(cache.find(keyOf(0), 0) >= 0, `after ${n} others`);
    add(n);
  }
  assert.is(cache.find(keyOf(1), 1), -1);
});

test('a key stays cached when a write changes the length of its value', () => {
  const cache = new RecordCache(1 << 14);
  const record = encodeCurrent(portableKernel, keyOf(1), 1, bytesFor(1, 4), valueKinds.inline);
  cache.add(keyOf(1), 1, Buffer.from(record), cache.begin());
  const memory = new Uint8Array(1024);
  const [at = 0] = writeCommand(memory, 0, [{ key: keyOf(1), value: bytesFor(2, 3) }]);
  cache.replaced(1, memory, at, 2);
  assert.equal(cache.valueAt(cache.find(keyOf(1), 1)), Buffer.from(bytesFor(2, 3)));
});

test('a manifest and a time of expiry come back as they were', () => {
  const cache = new RecordCache(1 << 14);
  const manifest = Buffer.alloc(40, 3);
  const kind = valueKinds.blob + valueKinds.expiring;
  const time = Buffer.alloc(8);
  time.writeBigUInt64LE(1234567890123n);
  const value = Buffer.concat([time, manifest]);
  const record = encodeCurrent(portableKernel, keyOf(1), 7, value, kind);
  cache.add(keyOf(1), 1, Buffer.from(record), cache.begin());
  const at = cache.find(keyOf(1), 1);
  assert.is(cache.expiryAt(at), 1234567890123);
  const found = cache.valueAt(at);
  assert.instance(found, BlobReference);
  assert.equal((found as BlobReference).manifest, manifest);
});

test.run();
