/** The contract of KeyValueStore, as a suite to be called once per implementation. */

import { randomBytes } from 'node:crypto';
import * as assert from 'uvu/assert';
import type { KeyRange } from '../../src/runtime/base/index.ts';
import { codeOf, isThemisError } from '../../src/runtime/base/index.ts';
import { limits } from '../../src/runtime/config/index.ts';
import { type RandomStream, seededRandom } from '../../src/runtime/io/index.ts';
import type { KeyValueStore, KeyValueStores } from '../../src/storage/state/index.ts';
import type { KeyValueIterator } from '../../src/storage/state/kv/key-value-store.ts';
import type { Register } from './register.ts';

export interface StoresHarness {
  readonly stores: KeyValueStores;
  /** A path that no store uses yet. */
  path(): string;
}

const sync = { sync: false } as const;

export function keyValueStoreContract(
  test: Register,
  name: string,
  create: () => StoresHarness,
): void {
  const withStore = (title: string, body: (store: KeyValueStore) => Promise<void>): void => {
    test(`${name}: ${title}`, async () => {
      const { stores, path } = create();
      const store = await stores.open(path());
      try {
        await body(store);
      } finally {
        await store.close();
      }
    });
  };
  readContract(withStore);
  iterateContract(withStore);
  spaceContract(withStore);
  modelContract(test, name, create);
  handleContract(test, name, create);
}

export interface PowerCutHarness extends StoresHarness {
  /** Bytes of a value so that a few of them fill a log. */
  readonly valueBytes: number;
  /** Loses what a power cut may take of a closed store, repairs the rest and opens it. */
  powerCut(path: string, random: RandomStream): Promise<KeyValueStore>;
}

/** After a power cut the state is that after some batch, and no synced batch is lost. */
export function powerCutContract(
  test: Register,
  name: string,
  rounds: number,
  create: () => PowerCutHarness,
): void {
  test(`${name}: a power cut takes batches from the end only, and no synced one`, async () => {
    const random = seededRandom(5).stream('power cut');
    let lost = 0;
    for (let round = 0; round < rounds; round++) {
      const { stores, path, powerCut, valueBytes } = create();
      const place = path();
      const store = await stores.open(place);
      const written = 7 + random.below(4);
      let synced = -1;
      for (let i = 0; i < written; i++) {
        const batch = store.batch();
        batch.put(Uint8Array.of(i), new Uint8Array(valueBytes).fill(i));
        const isSynced = random.chance(0.2);
        await store.write(batch, { sync: isSynced });
        if (isSynced) synced = i;
      }
      await store.close();
      const left = await powerCut(place, random);
      const iterator = left.iterate({});
      const found: number[] = [];
      for (let i = 0; i < written; i++) {
        const [entry] = await iterator.nextv(1);
        if (entry !== undefined) found.push(entry[0][0] ?? -1);
      }
      await iterator.close();
      await left.close();
      assert.equal(found, [...found.keys()], `round ${round}: without a gap`);
      assert.ok(found.length > synced, `round ${round}: batch ${synced} was synced`);
      lost += written - found.length;
    }
    assert.ok(lost > 0);
  });
}

type WithStore = (title: string, body: (store: KeyValueStore) => Promise<void>) => void;

function readContract(withStore: WithStore): void {
  withStore('every way to read returns what was put, and undefined for the rest', async (store) => {
    await fill(store, ['', 'a', 'b\0', '\u00ff']);
    for (const key of ['', 'a', 'b\0', '\u00ff', 'b', 'c']) {
      const expected = ['b', 'c'].includes(key) ? undefined : `value of ${key}`;
      assert.is(text(store.getSync(bytes(key))), expected);
      assert.is(text(await store.get(bytes(key))), expected);
    }
    const many = await store.getMany([bytes('a'), bytes('x'), bytes('')]);
    assert.equal(many.map(text), ['value of a', undefined, 'value of ']);
  });

  withStore('an empty value is a value', async (store) => {
    const batch = store.batch();
    batch.put(bytes('k'), new Uint8Array(0));
    await store.write(batch, sync);
    assert.is(store.getSync(bytes('k'))?.length, 0);
  });

  withStore(
    'the last operation on a key in a batch wins; a batch may be used again',
    async (store) => {
      const batch = store.batch();
      batch.put(bytes('a'), bytes('1'));
      batch.put(bytes('a'), bytes('2'));
      batch.put(bytes('b'), bytes('1'));
      batch.delete(bytes('b'));
      await store.write(batch, { sync: true });
      assert.is(text(store.getSync(bytes('a'))), '2');
      assert.is(store.getSync(bytes('b')), undefined);
      batch.clear();
      batch.put(bytes('c'), bytes('3'));
      await store.write(batch, sync);
      assert.equal(await keys(store, {}), ['a', 'c']);
    },
  );

  withStore(
    'a batch copies, also from shared memory: the bytes may change after put',
    async (store) => {
      const memory = new Uint8Array(new SharedArrayBuffer(64));
      memory.set(bytes('keyvalue'));
      const batch = store.batch();
      batch.put(memory.subarray(0, 3), memory.subarray(3, 8));
      memory.fill(0);
      await store.write(batch, sync);
      assert.is(text(store.getSync(bytes('key'))), 'value');
    },
  );

  withStore('what was read belongs to the caller', async (store) => {
    await fill(store, ['a']);
    store.getSync(bytes('a'))?.fill(0);
    assert.is(text(store.getSync(bytes('a'))), 'value of a');
  });

  withStore('a read sees the store as of its call', async (store) => {
    await fill(store, ['a']);
    const before = [store.get(bytes('a')), store.getMany([bytes('a')]).then(([one]) => one)];
    const batch = store.batch();
    batch.delete(bytes('a'));
    await store.write(batch, sync);
    assert.equal((await Promise.all(before)).map(text), ['value of a', 'value of a']);
    assert.is(await store.get(bytes('a')), undefined);
  });
}

function iterateContract(withStore: WithStore): void {
  const all = ['', 'a', 'a\0', 'aa', 'b', '\u00fe', '\u00ff', '\u00ffz'];

  withStore('an entry that is kept holds the memory of few others', async (store) => {
    // Any short buffer holds a pool of Node.js, whose size depends on the version.
    const poolBytes = Buffer.allocUnsafe(1).buffer.byteLength;
    const batch = store.batch();
    for (let i = 0; i < 1_000; i++) batch.put(bytes(`key ${i}`), Buffer.alloc(100));
    batch.put(bytes('large'), Buffer.alloc(100_000, 1));
    await store.write(batch, sync);
    const iterator = store.iterate({});
    for (let read = 1; read > 0;) {
      const entries = await iterator.nextv(1_000);
      for (const [key, value] of entries) {
        const held = Math.max(key.buffer.byteLength, value.buffer.byteLength);
        assert.ok(
          held <= Math.max(limits.rangePageBytes, poolBytes, key.length + value.length),
          `${held}`,
        );
      }
      read = entries.length;
    }
    await iterator.close();
  });

  withStore('ranges of every shape hold what a sorted list holds, both ways', async (store) => {
    await fill(store, all);
    for (const low of ['', 'a', 'ab', '\u00ff'])
      for (const high of ['', 'a\0', 'b', 'x', '\u00ffzz'])
        for (const lower of ['gte', 'gt'] as const)
          for (const upper of ['lte', 'lt'] as const) {
            const expected = all.filter(
              (key) =>
                (lower === 'gte' ? key >= low : key > low) &&
                (upper === 'lte' ? key <= high : key < high),
            );
            const range = { [lower]: bytes(low), [upper]: bytes(high) };
            assert.equal(
              await keys(store, range),
              expected,
              JSON.stringify([low, high, lower, upper]),
            );
            assert.equal(await keys(store, { ...range, reverse: true }), [...expected].reverse());
          }
    assert.equal(await keys(store, {}), all);
    assert.equal(await keys(store, { reverse: true }), [...all].reverse());
  });

  withStore('an iterator sees the store as of its creation', async (store) => {
    await fill(store, ['a', 'b']);
    const iterator = store.iterate({});
    const batch = store.batch();
    batch.delete(bytes('a'));
    batch.put(bytes('c'), bytes('new'));
    await store.write(batch, sync);
    assert.equal(await rest(iterator), ['a', 'b']);
    await iterator.close();
    assert.equal(await keys(store, {}), ['b', 'c']);
  });

  withStore('nextv takes a count that no memory could hold', async (store) => {
    await fill(store, ['a', 'b', 'c']);
    const snapshot = store.snapshot();
    for (const iterator of [store.iterate({}), snapshot.iterate({})]) {
      assert.is((await iterator.nextv(2 ** 31 - 1)).length, 3);
      await iterator.close();
    }
    await snapshot.close();
  });

  withStore('nextv returns at most as many as asked for, and nothing at the end', async (store) => {
    await fill(store, ['a', 'b', 'c']);
    const iterator = store.iterate({});
    assert.is((await iterator.nextv(1)).length, 1);
    assert.is((await iterator.nextv(2)).length, 2);
    assert.is((await iterator.nextv(2)).length, 0);
    await iterator.close();
  });

  withStore('iterators of a snapshot return keys of any bytes, both ways', async (store) => {
    const random = seededRandom(11).stream('keys');
    // Text, the character that stands for what is none, and pieces that are text only together.
    const pieces = [
      'a',
      '\0',
      '\u00c3',
      '\u00a9',
      '\u00ef\u00bf\u00bd',
      '\u00f0\u009f',
      '\u00ed\u00a0',
      '\u00ff',
    ];
    const piece = (): string => pieces[random.below(pieces.length)] ?? '';
    for (const share of [0, 0.05, 1]) {
      await store.clear({});
      const names = Array.from({ length: 60 }, (_, i) => {
        return random.chance(share) ? piece() + piece() + piece() : `key ${i}`;
      });
      await fill(store, names);
      const all = [...new Set(names)].sort((a, b) => Buffer.compare(bytes(a), bytes(b)));
      const snapshot = store.snapshot();
      await store.clear({});
      for (let round = 0; round < 100; round++) {
        const [from, to] = [random.below(all.length), random.below(all.length)];
        const range = { gte: bytes(all[from] ?? ''), lt: bytes(all[to] ?? '') };
        const expected = all.slice(from, Math.max(from, to));
        const up = snapshot.iterate(range);
        assert.equal(await rest(up), expected);
        await up.close();
        const down = snapshot.iterate({ ...range, reverse: true });
        assert.equal(await rest(down), expected.reverse());
        await down.close();
      }
      await snapshot.close();
    }
  });

  withStore('clear removes the range and nothing else', async (store) => {
    await fill(store, all);
    await store.clear({ gt: bytes('a'), lte: bytes('b') });
    assert.equal(await keys(store, {}), ['', 'a', '\u00fe', '\u00ff', '\u00ffz']);
    await store.clear({});
    assert.equal(await keys(store, {}), []);
  });
}

const filledBytes = 3_000_000;

function spaceContract(withStore: WithStore): void {
  withStore(
    'sizes are about those of what is there, and compaction follows them',
    async (store) => {
      const batch = store.batch();
      for (let i = 0; i < filledBytes / 1000; i++)
        batch.put(bytes(`${10_000 + i}`), randomBytes(1000));
      await store.write(batch, { sync: false });
      await store.compact(bytes('0'), bytes('9'));
      const [all, part, none] = [
        await store.approximateBytes(bytes('1'), bytes('2')),
        await store.approximateBytes(bytes('1'), bytes('11')),
        await store.approximateBytes(bytes('2'), bytes('3')),
      ];
      assert.ok(all > filledBytes * 0.9 && all < filledBytes * 1.2, `${all} bytes for all`);
      assert.ok(part > all * 0.25 && part < all * 0.42, `${part} bytes for a third`);
      assert.is(none, 0);
      await store.clear({});
      await store.compact(bytes('0'), bytes('9'));
      assert.ok((await store.approximateBytes(bytes('1'), bytes('2'))) < filledBytes / 100);
    },
  );

  withStore('keys are counted up to a limit, and the last one is known', async (store) => {
    assert.equal(await store.countKeys({}, 5), { keys: 0, last: null });
    await fill(store, ['a', 'b', 'c', 'd']);
    const { keys: counted, last } = await store.countKeys({ gt: bytes('a') }, 2);
    assert.is(counted, 2);
    assert.is(last === null ? null : Buffer.from(last).toString(), 'c');
    assert.is((await store.countKeys({ lt: bytes('d') }, 5)).keys, 3);
  });
}

/** Random batches, ranges and reads by two handles, beside a map that does the same. */
function modelContract(test: Register, name: string, create: () => StoresHarness): void {
  test(`${name}: it does what a map does`, async () => {
    for (let seed = 0; seed < 8; seed++) {
      const random = seededRandom(seed).stream('model');
      const { stores, path } = create();
      const place = path();
      const handles = [await stores.open(place), await stores.open(place)] as const;
      const model = new Map<string, string>();
      const anyKey = (): string =>
        `${['', 'a', '\u00fe', '\u00ff'][random.below(4)]}${random.below(40)}`;
      const sorted = (from: string, to: string, state = model): string[] => {
        const inside = [...state.keys()].filter((key) => key >= from && key < to);
        return inside.sort().map((key) => `${key}=${state.get(key)}`);
      };
      for (let step = 0; step < 60; step++) {
        const store = handles[random.below(2)] ?? handles[0];
        const before = new Map(model);
        const [from, to] = [anyKey(), anyKey()];
        const snapshot = store.snapshot();
        const batch = store.batch();
        for (let i = random.below(30); i >= 0; i--) {
          const [key, value] = [anyKey(), 'v'.repeat(random.below(200)) + step];
          if (random.chance(0.3)) {
            batch.delete(bytes(key));
            model.delete(key);
          } else {
            batch.put(bytes(key), bytes(value));
            model.set(key, value);
          }
        }
        await store.write(batch, { sync: false });
        const range = { gte: bytes(from), lt: bytes(to) };
        const [old, now] = [snapshot.iterate({ ...range, reverse: true }), store.iterate(range)];
        const where = `seed ${seed}, step ${step}`;
        assert.equal((await pairs(old)).reverse(), sorted(from, to, before), where);
        assert.equal(await pairs(now), sorted(from, to), where);
        const keys = Array.from({ length: random.below(9) }, anyKey);
        const values = await store.getMany(keys.map(bytes));
        assert.equal(
          values.map(text),
          keys.map((key) => model.get(key)),
          where,
        );
        assert.is(text(store.getSync(bytes(from))), model.get(from), where);
        const earlier = await snapshot.getMany?.(keys.map(bytes));
        assert.equal(earlier?.map(text), earlier && keys.map((key) => before.get(key)), where);
        for (const open of [old, now, snapshot]) await open.close();
      }
      for (const store of handles.toReversed()) await store.close();
    }
  });
}

async function pairs(iterator: KeyValueIterator): Promise<string[]> {
  const found: string[] = [];
  for (;;) {
    const entries = await iterator.nextv(5);
    if (entries.length === 0) return found;
    for (const [key, value] of entries) found.push(`${text(key)}=${text(value)}`);
  }
}

function handleContract(test: Register, name: string, create: () => StoresHarness): void {
  test(`${name}: handles of one folder see each other's writes at once`, async () => {
    const { stores, path } = create();
    const place = path();
    const first = await stores.open(place);
    const second = await stores.open(place);
    await fill(second, ['a']);
    assert.is(text(first.getSync(bytes('a'))), 'value of a');
    await second.close();
    assert.is(text(first.getSync(bytes('a'))), 'value of a');
    await first.close();
  });

  test(`${name}: what was written is there after reopening, under a new name too`, async () => {
    const { stores, path } = create();
    const [from, to] = [path(), path()];
    assert.not(stores.exists(from));
    const store = await stores.open(from);
    await fill(store, ['a']);
    await store.close();
    assert.ok(stores.exists(from));
    stores.rename(from, to);
    assert.not(stores.exists(from));
    const again = await stores.open(to);
    assert.is(text(again.getSync(bytes('a'))), 'value of a');
    await again.close();
    stores.remove(to);
    stores.remove(to);
    assert.not(stores.exists(to));
  });

  test(`${name}: a closed store refuses every call with THEMIS_CLOSED`, async () => {
    const { stores, path } = create();
    const store = await stores.open(path());
    const batch = store.batch();
    await store.close();
    const calls: (() => unknown)[] = [
      () => store.getSync(bytes('a')),
      () => store.get(bytes('a')),
      () => store.getMany([bytes('a')]),
      () => store.batch(),
      () => store.write(batch, sync),
      () => store.iterate({}),
      () => store.clear({}),
    ];
    for (const call of calls) {
      try {
        await call();
        assert.unreachable('a closed store answered');
      } catch (error) {
        assert.ok(isThemisError(error, 'THEMIS_CLOSED'), String(error));
      }
    }
  });

  test(`${name}: what is closed while it is read ends with THEMIS_CLOSED`, async () => {
    const { stores, path } = create();
    const store = await stores.open(path());
    const names = Array.from({ length: 3_000 }, (_, i) => `key ${i}`);
    await fill(store, names);
    const iterator = store.iterate({});
    const read = iterator.nextv(1);
    await iterator.close();
    assert.is((await read).length, 1);
    assert.is(await iterator.nextv(1).then(() => undefined, codeOf), 'THEMIS_CLOSED');
    const counted = store.countKeys({}, names.length).then(({ keys }) => keys, codeOf);
    await store.close();
    assert.ok([names.length, 'THEMIS_CLOSED'].includes((await counted) ?? ''), `${await counted}`);
  });
}

async function fill(store: KeyValueStore, names: readonly string[]): Promise<void> {
  const batch = store.batch();
  for (const key of names) batch.put(bytes(key), bytes(`value of ${key}`));
  await store.write(batch, sync);
}

async function keys(store: KeyValueStore, range: KeyRange): Promise<string[]> {
  const iterator = store.iterate(range);
  try {
    return await rest(iterator);
  } finally {
    await iterator.close();
  }
}

async function rest(iterator: KeyValueIterator): Promise<string[]> {
  const found: string[] = [];
  for (;;) {
    const entries = await iterator.nextv(3);
    if (entries.length === 0) return found;
    for (const [key] of entries) found.push(key.toString('latin1'));
  }
}

function bytes(value: string): Uint8Array {
  return Uint8Array.from(Buffer.from(value, 'latin1'));
}

function text(value: Buffer | undefined): string | undefined {
  return value?.toString('latin1');
}
