/** The passes that compact deleted keys out of the tables. */
import * as fs from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB, MiB, must } from '../../../src/runtime/base/index.ts';
import { nodeFileSystem } from '../../../src/runtime/io/index.ts';
import { type KeyValueStore, levelStores } from '../../../src/storage/state/index.ts';
import { testAddon } from '../../fixtures/addon.ts';
import * as fc from '../../fixtures/properties.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { useRealTables, useTinyTables } from '../../fixtures/tiny-tables.ts';

const keyCount = 2_000;
const valueBytes = 500;
const keyOf = (at: number) => Buffer.from(`key${10_000 + at}`);
const span = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => from + at);

function open(folder: string): Promise<KeyValueStore> {
  const memory = { blockCacheBytes: MiB, memtableBytes: MiB };
  return levelStores(nodeFileSystem(), undefined, { memory, compression: false }).open(folder);
}

/** Deletes the keys if there is no value. */
async function write(store: KeyValueStore, keys: readonly number[], value?: string): Promise<void> {
  const batch = store.batch();
  for (const at of keys) {
    if (value === undefined) batch.delete(keyOf(at));
    else batch.put(keyOf(at), Buffer.from(value.padEnd(valueBytes)));
  }
  await store.write(batch, { sync: false });
}

const tablesOf = (store: KeyValueStore) => must(store.tables, 'the addon');
const bytesOf = (store: KeyValueStore) => store.approximateBytes(keyOf(0), keyOf(2 * keyCount));

async function pass(store: KeyValueStore): Promise<void> {
  for (let steps = 0; !(await tablesOf(store).compactDeletions()).endsPass; steps++) {
    assert.ok(steps < 2_000, 'a pass ends');
  }
}

async function filled(folder: string): Promise<KeyValueStore> {
  const store = await open(folder);
  await write(store, span(0, keyCount), 'value');
  await tablesOf(store).flush();
  await store.compact(keyOf(0), keyOf(keyCount));
  await pass(store);
  return store;
}

test.before(() => useTinyTables({ writeBufferBytes: 2 * MiB, fileBytes: 64 * KiB }));
test.after(useRealTables);

const deletions = {
  'all keys': span(0, keyCount),
  'a range in the middle': span(300, 1_700),
  'two ranges': [...span(0, 600), ...span(1_400, keyCount)],
  'every second key': span(0, keyCount).filter((at) => at % 2 === 0),
};
for (const [name, keys] of Object.entries(deletions)) {
  for (const isReopened of [false, true]) {
    testAddon(`a pass frees ${name}${isReopened ? ', after a reopen' : ''}`, async () => {
      const folder = `${temporaryFolder()}/state`;
      let store = await filled(folder);
      const before = await bytesOf(store);
      await write(store, keys);
      if (isReopened) store = await store.close().then(() => open(folder));
      await pass(store);
      const left = keyCount - keys.length;
      assert.ok((await bytesOf(store)) <= before * (left / keyCount) * 1.2);
      assert.is((await store.countKeys({}, keyCount)).keys, left);
      await store.close();
    });
  }
}

testAddon('sparse deletions rewrite no table', async () => {
  const folder = `${temporaryFolder()}/state`;
  const store = await filled(folder);
  const before = fs.readdirSync(folder);
  const sparse = span(0, keyCount).filter((at) => at % 20 === 0);
  await write(store, sparse);
  await pass(store);
  const added = fs.readdirSync(folder).filter((name) => !before.includes(name));
  assert.equal(added, []);
  await store.close();
});

testAddon('tombstones that a snapshot has kept in the last level go after its close', async () => {
  const store = await filled(`${temporaryFolder()}/state`);
  const snapshot = store.snapshot();
  await write(store, span(0, keyCount));
  await store.compact(keyOf(0), keyOf(keyCount));
  await pass(store);
  const seen = await snapshot.getMany?.(span(0, keyCount).map(keyOf));
  assert.is(seen?.filter(Boolean).length, keyCount);
  await snapshot.close();
  await pass(store);
  assert.is(await bytesOf(store), 0);
  await store.close();
});

testAddon('steps between writes and flushes change no value', async () => {
  const change = fc.record({
    from: fc.nat(keyCount / 2),
    length: fc.integer({ min: 200, max: keyCount / 2 }),
    isDelete: fc.boolean(),
    isFlushed: fc.boolean(),
    steps: fc.nat(6),
  });
  const property = fc.property(fc.array(change, { minLength: 8 }), async (changes) => {
    const store = await open(`${temporaryFolder()}/state`);
    const model = new Array<string | undefined>(keyCount).fill(undefined);
    for (const [round, { from, length, isDelete, isFlushed, steps }] of changes.entries()) {
      const value = isDelete ? undefined : `${round}`;
      await write(store, span(from, from + length), value);
      model.fill(value, from, from + length);
      if (isFlushed) await tablesOf(store).flush();
      for (let step = 0; step < steps; step++) await tablesOf(store).compactDeletions();
      const values = await store.getMany(span(0, keyCount).map(keyOf));
      const texts = values.map((one) => one?.toString().trim());
      assert.equal(texts, model);
    }
    await store.close();
  });
  await fc.assert(property, { numRuns: 6 });
});

test.run();
