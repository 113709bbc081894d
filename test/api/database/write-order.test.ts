/**
 * Writes of any size that overlap leave what the same calls leave one after the other, with the
 * bytes that they were called with. fast-check prints the seed of a failure.
 */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { PlainStore } from '../../../src/store/core/plain/plain-store.ts';
import { StreamSource } from '../../../src/store/writes/stream-source.ts';
import {
  bytesOf,
  contentsOf,
  newMachine,
  onDevices,
  openOn,
  textOf,
} from '../../crash/memory-machine.ts';
import * as fc from '../../fixtures/properties.ts';

/** Values above 300 bytes go to devices. */
const sizes = { small: 20, large: 2_000 };
const keys = ['a', 'b', 'c', 'd'];

type Size = 'small' | 'large';
type Call =
  | { readonly kind: 'put' | 'stream'; readonly key: string; readonly size: Size }
  | { readonly kind: 'del'; readonly key: string }
  | { readonly kind: 'batch'; readonly parts: readonly (readonly [string, Size | 'del'])[] }
  | { readonly kind: 'clear'; readonly from: string; readonly to: string }
  | { readonly kind: 'pause'; readonly turns: number };

const key = fc.constantFrom(...keys);
const size = fc.constantFrom<Size>('small', 'large');
const call: fc.Arbitrary<Call> = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('put' as const), key, size }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('stream' as const), key, size }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('del' as const), key }) },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('batch' as const),
      parts: fc.array(fc.tuple(key, fc.constantFrom<Size | 'del'>('small', 'large', 'del')), {
        minLength: 1,
        maxLength: 3,
      }),
    }),
  },
  {
    weight: 3,
    arbitrary: fc
      .constantFrom(['a', 'e'] as const, ['b', 'd'] as const)
      .map(([from, to]) => ({ kind: 'clear' as const, from, to })),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('pause' as const),
      turns: fc.integer({ min: 1, max: 6 }),
    }),
  },
);

/** States after each call; a value begins with the number of its call. */
class Model {
  readonly values = new Map<string, string>();
  /** The last call that wrote each key. */
  readonly written = new Map<string, number>();

  put(name: string, number: number, length: number): Uint8Array {
    const text = `${number} `.padEnd(length, '.');
    this.values.set(name, text);
    this.written.set(name, number);
    return bytesOf(text);
  }

  delete(name: string, number: number): void {
    this.values.delete(name);
    this.written.set(name, number);
  }
}

async function* chunksOf(value: Uint8Array, turns: number): AsyncGenerator<Uint8Array> {
  const reused = new Uint8Array(Math.ceil(value.length / 3));
  for (let at = 0; at < value.length; at += reused.length) {
    for (let turn = 0; turn < turns; turn++) await new Promise((resolve) => setImmediate(resolve));
    const length = Math.min(reused.length, value.length - at);
    reused.set(value.subarray(at, at + length));
    yield reused.subarray(0, length);
  }
}

/** Calls the store, and writes over the memory that it was given as soon as it returns. */
function start(store: PlainStore, model: Model, one: Call, number: number): Promise<void> {
  switch (one.kind) {
    case 'put': {
      const value = model.put(one.key, number, sizes[one.size]);
      const name = bytesOf(one.key);
      const written = store.put(name, value);
      value.fill(0);
      name.fill(0);
      return written;
    }
    case 'stream':
      return store.putStream(
        bytesOf(one.key),
        new StreamSource(chunksOf(model.put(one.key, number, sizes[one.size]), number % 4)),
      );
    case 'del':
      model.delete(one.key, number);
      return store.delete(bytesOf(one.key));
    case 'batch': {
      const operations = one.parts.map(([name, what]) => {
        if (what !== 'del') {
          const value = model.put(name, number, sizes[what]);
          return { type: 'put', key: bytesOf(name), value } as const;
        }
        model.delete(name, number);
        return { type: 'del', key: bytesOf(name) } as const;
      });
      const written = store.write(operations);
      for (const operation of operations) {
        operation.key.fill(0);
        if (operation.type === 'put') operation.value.fill(0);
      }
      return written;
    }
    case 'clear':
      for (const name of keys) {
        if (name >= one.from && name < one.to) model.delete(name, number);
      }
      return store.clear({ gte: bytesOf(one.from), lt: bytesOf(one.to) }, Number.POSITIVE_INFINITY);
    case 'pause':
      return Promise.resolve();
  }
}

test('calls that overlap leave what they leave one after the other', async () => {
  await fc.assert(
    fc.property(fc.array(call, { maxLength: 25 }), fc.boolean(), async (calls, closes) => {
      const machine = newMachine();
      const { store } = await openOn(machine, onDevices);
      const model = new Model();
      const written: Promise<void>[] = [];
      for (const [number, one] of calls.entries()) {
        written.push(start(store, model, one, number));
        if (one.kind !== 'pause') continue;
        for (let i = 0; i < one.turns; i++) await new Promise((resolve) => setImmediate(resolve));
      }
      if (closes) {
        const closed = store.close();
        await Promise.all(written);
        await closed;
      } else {
        await Promise.all(written);
      }
      const left = closes ? (await openOn(machine, onDevices)).store : store;
      assert.equal(
        new Map([...(await contentsOf(left))].sort()),
        new Map([...model.values].sort()),
      );
      await left.close();
    }),
    { numRuns: 40 },
  );
});

test('a stream that was called behind `clear` stays, although it ends later', async () => {
  const { store } = await openOn(newMachine(), onDevices);
  await store.put(bytesOf('a'), bytesOf('old'));
  const all = { gte: bytesOf('a'), lt: bytesOf('b') };
  const cleared = store.clear(all, Number.POSITIVE_INFINITY);
  const chunks = async function* () {
    await cleared;
    yield bytesOf('new');
  };
  await store.putStream(bytesOf('a'), new StreamSource(chunks()));
  assert.is(textOf(await store.get(bytesOf('a'))), 'new');
  await store.close();
});

test('a write that resolved is read, or a later one', async () => {
  await fc.assert(
    fc.property(fc.array(call, { maxLength: 15 }), async (calls) => {
      const { store } = await openOn(newMachine(), onDevices);
      const model = new Model();
      const checked = calls.map(async (one, number) => {
        await start(store, model, one, number);
        if (one.kind !== 'put' && one.kind !== 'stream') return;
        const found = textOf(await store.get(bytesOf(one.key)));
        const last = model.written.get(one.key) ?? -1;
        const reader = found === '' ? last : Number.parseInt(found, 10);
        assert.ok(reader >= number, `call ${number} resolved, and ${found.slice(0, 5)} is read`);
      });
      await Promise.all(checked);
      await store.close();
    }),
    { numRuns: 40 },
  );
});

test.run();
