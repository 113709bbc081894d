/** The cache of ranges against a sorted map: every page it returns is what the map has there. */
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { compareBytes } from '../../../../src/runtime/base/index.js';
import type { KeyRange } from '../../../../src/runtime/base/key-interval.js';
import { intervalOf } from '../../../../src/runtime/base/key-interval.js';
import { portableKernel } from '../../../../src/runtime/kernel/index.js';
import { RangeCache } from '../../../../src/storage/state/cache/range-cache.js';
import { BlobReference } from '../../../../src/storage/state/index.js';
import type { KeyValueEntry } from '../../../../src/storage/state/kv/key-value-store.js';
import { encodeCurrent, valueKinds } from '../../../../src/storage/state/records/state-record.js';
import { writeCommand } from '../commands.js';

const keys = Array.from({ length: 40 }, (_, i) => Buffer.from(`${i}`.padStart(2, '0')));
const key = fc.constantFrom(Buffer.alloc(0), ...keys);
const write = fc.record({ key, bytes: fc.option(fc.constantFrom(0, 9, 70, 600), { freq: 4 }) });
const bound = fc.option(key, { nil: undefined, freq: 3 });

interface Scan {
  readonly range: KeyRange;
  readonly count: number;
  /** What leaves the pending index while the state is read. */
  readonly between: readonly Write[];
}
interface Write {
  readonly key: Buffer;
  /** Null deletes. */
  readonly bytes: number | null;
}

const scan: fc.Arbitrary<Scan> = fc.record({
  range: fc
    .tuple(bound, bound, fc.boolean())
    .map(([gte, lt, reverse]) => ({ ...(gte && { gte }), ...(lt && { lt }), reverse })),
  count: fc.integer({ min: 1, max: 12 }),
  between: fc.oneof(
    { weight: 5, arbitrary: fc.constant([]) },
    { weight: 1, arbitrary: fc.array(write, { maxLength: 2 }) },
  ),
});
const steps = fc.array(
  fc.oneof(
    { weight: 5, arbitrary: scan },
    { weight: 3, arbitrary: write },
    { weight: 1, arbitrary: fc.constant('pause' as const) },
  ),
  { maxLength: 250, size: 'max' },
);

class CacheUnderTest {
  readonly cache: RangeCache;
  hits = 0;
  readonly #state = new Map<string, Uint8Array>();
  readonly #memory = new Uint8Array(1024);
  #version = 0;

  constructor(bytesMax: number) {
    this.cache = new RangeCache(bytesMax);
  }

  write({ key, bytes }: Write): void {
    const value = bytes === null ? null : new Uint8Array(bytes).fill(++this.#version);
    const [at = 0] = writeCommand(this.#memory, 0, [{ key, value }]);
    this.cache.replaced(this.#memory, at, this.#version);
    const name = key.toString();
    if (value === null) this.#state.delete(name);
    else this.#state.set(name, encodeCurrent(portableKernel, key, 0, value, valueKinds.inline));
  }

  /** As a cursor does: from the cache as far as that goes, then from the state, which fills it. */
  scan({ range, count, between }: Scan): void {
    const isReverse = range.reverse === true;
    let rest = intervalOf(range);
    while (rest !== null) {
      const expected = this.#entries({ gte: rest.from, ...(rest.to && { lt: rest.to }) });
      const read = this.cache.read(rest, isReverse, this.#version, count);
      if (read === null) {
        const { mark } = this.cache;
        for (const one of between) this.write(one);
        this.cache.add(rest, expected, this.#version, mark);
        return;
      }
      this.hits++;
      if (isReverse) expected.reverse();
      const part = expected.slice(0, read.entries.length);
      assert.equal(
        read.entries.map(([found, value]) => [found, value instanceof BlobReference || value]),
        part.map(([found, record]) => [found, record.subarray(12)]),
      );
      const isPast = (one: Buffer): boolean =>
        read.rest === null ||
        compareBytes(one, read.rest.from) < 0 ||
        (read.rest.to !== null && compareBytes(one, read.rest.to) >= 0);
      for (const [i, [found]] of expected.entries()) assert.is(isPast(found), i < part.length);
      rest = read.rest;
    }
  }

  #entries({ gte, lt }: KeyRange): KeyValueEntry[] {
    return [...this.#state]
      .map(([name, record]): KeyValueEntry => [Buffer.from(name), Buffer.from(record)])
      .filter(([one]) => gte === undefined || compareBytes(one, gte) >= 0)
      .filter(([one]) => lt === undefined || compareBytes(one, lt) < 0)
      .sort(([a], [b]) => compareBytes(a, b));
  }
}

test('a page that is found is what the state has, through writes, splits and evictions', () => {
  let hits = 0;
  fc.assert(
    fc.property(steps, fc.constantFrom(1 << 13, 1 << 15), (script, bytesMax) => {
      const tested = new CacheUnderTest(bytesMax);
      for (const step of script) {
        if (step === 'pause') {
          tested.cache.pause();
          assert.is(tested.cache.bytes, 0);
          tested.cache.resume();
        } else if ('range' in step) tested.scan(step);
        else tested.write(step);
        assert.ok(tested.cache.bytes <= bytesMax);
      }
      hits += tested.hits;
    }),
    { numRuns: 150 },
  );
  assert.ok(hits > 1_000, `${hits} pages were found`);
});

test('a version before a page was written is not read from it', () => {
  const tested = new CacheUnderTest(1 << 15);
  const interval = { from: Buffer.alloc(0), to: null };
  tested.write({ key: Buffer.from('a'), bytes: 3 });
  tested.cache.add(interval, [], 1, tested.cache.mark);
  assert.not(tested.cache.read(interval, false, 1, 9) === null);
  tested.write({ key: Buffer.from('b'), bytes: 3 });
  assert.is(tested.cache.read(interval, false, 1, 9), null);
  assert.is(tested.cache.read(interval, false, 2, 9)?.entries.length, 1);
});

test('ranges that nobody reads again are added now and then, and all once they are read', () => {
  const cache = new RangeCache(1 << 24);
  const value = Buffer.from(
    encodeCurrent(portableKernel, keys[1] as Buffer, 0, Buffer.alloc(9), 0),
  );
  let next = 0;
  const first = { from: Buffer.alloc(4), to: Buffer.of(0, 0, 0, 0, 0) };
  /** How many of 800 ranges are kept, each a key with a gap behind it. */
  const added = (isRead: boolean): number => {
    let found = 0;
    for (let i = 0; i < 800; i++) {
      if (isRead) assert.ok(cache.read(first, false, 1, 1));
      const from = Buffer.alloc(4);
      from.writeUInt32BE(next++);
      const interval = { from, to: Buffer.concat([from, Buffer.of(0)]) };
      const before = cache.bytes;
      cache.add(interval, [[from, value]], 1, cache.mark);
      if (cache.bytes > before) found++;
    }
    return found;
  };
  assert.is(added(false), 800);
  added(false);
  assert.is(added(false), 100);
  assert.is(added(true), 800);
});

test('peeked ranges that nobody reads again are added while there is room, and then seldom', () => {
  const added = (bytesMax: number): number[] => {
    const cache = new RangeCache(bytesMax);
    let next = 0;
    return [1_000, 10_000].map((peeks) => {
      const before = next;
      for (let i = 0; i < peeks; i++) {
        if (!cache.admitsPeeked()) continue;
        const from = Buffer.from(`${next++}`.padStart(5, '0'));
        cache.add({ from, to: Buffer.concat([from, Buffer.of(0)]) }, [], 0, cache.mark);
      }
      return next - before;
    });
  };
  const [withRoom, [, whenFull = 0]] = [added(1 << 24), added(1 << 15)];
  assert.equal(withRoom, [1_000, 10_000]);
  assert.ok(whenFull > 0 && whenFull < 15, `${whenFull} of 10,000 when full`);
});

test('pages are kept while they are scanned, and dropped once they are only written', () => {
  const subject = new CacheUnderTest(2 ** 20);
  const scanAll = () => subject.scan({ range: {}, count: 100, between: [] });
  const writeMany = (count: number): void => {
    for (let at = 0; at < count; at++) subject.write({ key: keys[at % 40] as Buffer, bytes: 9 });
  };
  scanAll();
  for (let round = 0; round < 3; round++) {
    writeMany(3_000);
    const { hits } = subject;
    scanAll();
    assert.ok(subject.hits > hits);
  }
  writeMany(5_000);
  assert.is(subject.cache.bytes, 0);
  scanAll();
  assert.ok(subject.cache.bytes > 0);
});

test.run();
