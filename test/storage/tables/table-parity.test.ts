/** The parity in a table's file: which damage a read repairs, and that it serves nothing else. */
import { randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { hardLinks, nodeFileSystem } from '../../../src/runtime/io/index.ts';
import { type KeyValueStore, openLevelStore } from '../../../src/storage/state/index.ts';
import {
  repairTable,
  salvageTables,
  tableDeps,
  tableFiles,
} from '../../../src/storage/tables/index.ts';
import { testAddon } from '../../fixtures/addon.ts';
import * as fc from '../../fixtures/properties.ts';
import {
  changeFile,
  pageBytes,
  rotTable,
  tableBytesOf,
  tablesOf,
} from '../../fixtures/table-damage.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const keyOf = (number: number): Buffer => Buffer.from(String(number).padStart(6, '0'));
const values = Array.from({ length: 1_500 }, () => randomBytes(1_000));

/** A closed folder with one table of the first `count` values. */
async function folderOf(count: number, kernel?: string) {
  const folder = join(temporaryFolder(), 'state');
  const store = await openLevelStore(folder, nodeFileSystem(), kernel);
  const batch = store.batch();
  for (const [number, value] of values.slice(0, count).entries()) batch.put(keyOf(number), value);
  await store.write(batch, { sync: false });
  await store.compact(keyOf(0), keyOf(count));
  await store.close();
  const table = must(tablesOf(folder)[0], 'a table');
  return { folder, table, sound: readFileSync(table) };
}

async function scan(store: KeyValueStore, reverse = false): Promise<Buffer[]> {
  const iterator = store.iterate({ reverse });
  const found: Buffer[] = [];
  try {
    for (let page = await iterator.nextv(500); page.length > 0; page = await iterator.nextv(500)) {
      found.push(...page.map(([, value]) => value));
    }
  } finally {
    await iterator.close();
  }
  return reverse ? found.reverse() : found;
}

const isAll = (found: readonly (Buffer | undefined)[], count: number): boolean =>
  found.length === count && found.every((value, at) => values[at]?.equals(must(value, 'a value')));

const readers: Record<string, (store: KeyValueStore, count: number) => Promise<boolean>> = {
  scan: async (store, count) => isAll(await scan(store), count),
  'reverse scan': async (store, count) => isAll(await scan(store, true), count),
  getSync: async (store, count) =>
    isAll(
      Array.from({ length: count }, (_, at) => store.getSync(keyOf(at))),
      count,
    ),
  getMany: async (store, count) =>
    isAll(await store.getMany(Array.from({ length: count }, (_, at) => keyOf(at))), count),
};

testAddon('every kind of read repairs any four pages, and any run of a sixteenth', async () => {
  for (const count of [1, 250, 1_500]) {
    const { folder, table, sound } = await folderOf(count);
    const dataPages = Math.ceil(tableBytesOf(sound) / pageBytes);
    const runPages = 4 * Math.ceil(dataPages / 64);
    const page = fc.nat(dataPages + runPages - 1);
    const run = fc.nat(dataPages - 1).map((first) => {
      return Array.from({ length: Math.min(runPages, dataPages - first) }, (_, i) => first + i);
    });
    const damage = fc.oneof(fc.array(page, { minLength: 1, maxLength: 4 }), run);
    const reader = fc.constantFrom(...Object.values(readers));
    const property = fc.property(damage, reader, async (pages, read) => {
      changeFile(table, (bytes) => {
        for (const one of pages) randomBytes(pageBytes).copy(bytes, one * pageBytes);
      });
      const store = await openLevelStore(folder);
      const isRead = await read(store, count);
      await store.close();
      // No read meets a page of parity.
      const condition = must(tableFiles(undefined), 'the addon').repair(table);
      assert.ok(isRead && (condition === 'sound' || condition === 'repaired'), condition);
      assert.ok(readFileSync(table).equals(sound), 'the file is as it was written');
    });
    await fc.assert(property, { numRuns: 25 });
  }
});

testAddon('a flipped bit in the checksums or in the end costs no parity', async () => {
  for (const count of [1, 250, 1_500]) {
    const { table, sound } = await folderOf(count);
    const files = must(tableFiles(undefined), 'the addon');
    // The checksums of the four last pages, and the end.
    for (let back = 1; back <= 40; back += 3) {
      rotTable(table);
      changeFile(table, (bytes) => {
        bytes.writeUInt8(bytes.readUInt8(bytes.length - back) ^ 8, bytes.length - back);
      });
      assert.is(files.repair(table), 'repaired', `${back} bytes from the end`);
      assert.is(files.repair(table), 'without parity');
      files.addParity(table, tableBytesOf(sound));
      assert.ok(readFileSync(table).equals(sound), 'the file is as it was written');
    }
  }
});

testAddon('a compaction repairs the table that it reads', async () => {
  const { folder, table } = await folderOf(250);
  rotTable(table);
  const store = await openLevelStore(folder);
  const batch = store.batch();
  for (const number of [0, 249]) batch.put(keyOf(number), must(values[number], 'a value'));
  await store.write(batch, { sync: false });
  await store.compact(keyOf(0), keyOf(250));
  assert.is(store.tables?.repairs, 1);
  assert.ok(isAll(await scan(store), 250));
  await store.close();
});

testAddon('five pages of a stripe are an error that names the table', async () => {
  const { folder, table } = await folderOf(250);
  changeFile(table, (bytes) => bytes.fill(1, 10 * pageBytes, 15 * pageBytes));
  const store = await openLevelStore(folder);
  const error = await scan(store).catch((thrown: unknown) => thrown);
  assert.is(codeOf(error), 'THEMIS_STATE_CORRUPT');
  assert.match(String(error), basename(table));
  await store.close();
});

testAddon('the blocks of an older table are repaired or refused, and never read', async () => {
  const { folder, sound: older } = await folderOf(250);
  const newer = values.slice(250, 500);
  let store = await openLevelStore(folder);
  const batch = store.batch();
  for (const [number, value] of newer.entries()) batch.put(keyOf(number), value);
  await store.write(batch, { sync: false });
  await store.compact(keyOf(0), keyOf(250));
  await store.close();
  const table = must(tablesOf(folder)[0], 'a table');
  const sound = readFileSync(table);
  const listed = { number: Number.parseInt(basename(table), 10), bytes: tableBytesOf(sound) };
  const deps = { ...tableDeps(nodeFileSystem(), undefined), links: hardLinks };
  for (const [from, to, finding] of [
    [10 * pageBytes, 14 * pageBytes, 'sound'],
    [10 * pageBytes, 30 * pageBytes, 'damaged'],
    [0, sound.length, 'damaged'],
  ] as const) {
    writeFileSync(table, sound);
    changeFile(table, (bytes) => older.copy(bytes, from, from, to));
    store = await openLevelStore(folder);
    assert.equal(
      await scan(store).catch(codeOf),
      finding === 'sound' ? newer : 'THEMIS_STATE_CORRUPT',
    );
    await store.close();
    assert.is(repairTable(folder, listed, deps), finding);
    const salvaged = join(temporaryFolder(), 'salvaged');
    salvageTables(folder, salvaged, [], deps);
    store = await openLevelStore(salvaged);
    const kept = await scan(store);
    await store.close();
    assert.ok(kept.every((value) => newer.some((one) => one.equals(value))));
    assert.ok(kept.length >= 240 - (to - from) / 1_000, `${kept.length} values are kept`);
  }
});

testAddon('a table behind a symbolic link is repaired in memory, and stays as it is', async () => {
  const { folder, table } = await folderOf(250);
  rotTable(table);
  const rotten = readFileSync(table);
  const shadow = join(temporaryFolder(), 'shadow');
  mkdirSync(shadow);
  for (const name of readdirSync(folder)) {
    const place = name.endsWith('.ldb') ? symlinkSync : cpSync;
    place(join(folder, name), join(shadow, name));
  }
  const store = await openLevelStore(shadow);
  assert.ok(isAll(await scan(store), 250));
  await store.close();
  assert.ok(readFileSync(table).equals(rotten));
});

testAddon(
  'a table that classic-level wrote gets parity, and it reads one that has it',
  async () => {
    const { folder, table, sound } = await folderOf(250, 'portable');
    const files = must(tableFiles(undefined), 'the addon');
    assert.is(files.repair(table), 'without parity');
    files.addParity(table, sound.length);
    rotTable(table);
    assert.is(files.repair(table), 'repaired');
    const store = await openLevelStore(folder, nodeFileSystem(), 'portable');
    assert.ok(isAll(await scan(store), 250));
    await store.close();
  },
);

test.run();
