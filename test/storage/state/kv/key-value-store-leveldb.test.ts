/**
 * LevelDB as a KeyValueStore, through the addon and through classic-level: the contract, and what
 * damage and locks look like.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, isThemisError, KiB, MiB } from '../../../../src/runtime/base/index.ts';
import { nodeFileSystem, packageFolder } from '../../../../src/runtime/io/index.ts';
import { loadLevelCalls, portableKernel } from '../../../../src/runtime/kernel/index.ts';
import { type KeyValueStore, levelStores } from '../../../../src/storage/state/index.ts';
import { repairLevelDb } from '../../../../src/storage/tables/leveldb-audit.ts';
import { keyValueStoreContract, powerCutContract } from '../../../contract/key-value-store.ts';
import { FaultyFileSystem } from '../../../doubles/index.ts';
import { testAddon, testKernel } from '../../../fixtures/addon.ts';
import { tablesOf, wreckTable } from '../../../fixtures/table-damage.ts';
import { testIf } from '../../../runner/skip.ts';
import { addonFile } from '../../../runtime/kernel/addon-file.ts';

const root = fs.mkdtempSync(path.join(os.tmpdir(), 'themis-leveldb-'));
const addonStore = new URL(
  '../../../../src/storage/state/kv/key-value-store-addon.ts',
  import.meta.url,
).href;
const kernels = new URL('../../../../src/runtime/kernel/index.ts', import.meta.url).href;
let folders = 0;
const nextPath = (): string => path.join(root, `store-${folders++}`);

/** The forced kernel, which decides about LevelDB, too. */
const bindings = { addon: undefined, 'classic-level': 'portable' } as const;

testIf(addonFile !== null, 'the addon')(
  'the addon has LevelDB, unless a kernel is forced that leaves it alone',
  () => {
    assert.ok(loadLevelCalls('addon') !== null);
    assert.is(loadLevelCalls(bindings['classic-level']), null);
  },
);

/** Number of tables after many gets that each look into both of two tables. */
async function tablesAfterGets(kernel: string | undefined): Promise<number> {
  const [stores, place] = [levelStores(nodeFileSystem(), kernel), nextPath()];
  // Each close or open writes a table.
  for (const keys of ['amz', 'az']) {
    const store = await stores.open(place);
    const batch = store.batch();
    for (const key of keys) batch.put(Buffer.from(key), Buffer.from(keys));
    await store.write(batch, { sync: false });
    await store.close();
  }
  const store = await stores.open(place);
  // LevelDB allows 100 such gets. It forgets a compaction that has not begun when another is asked
  // for, and the next get brings it back.
  for (let round = 0; round < 20; round++) {
    for (let i = 0; i < 110; i++) assert.is(`${await store.get(Buffer.from('m'))}`, 'amz');
    // Compacting a range without keys waits for LevelDB's thread.
    await store.compact(Buffer.from('0'), Buffer.from('1'));
  }
  await store.close();
  return fs.readdirSync(place).filter((name) => name.endsWith('.ldb')).length;
}

testAddon(
  'gets through the addon start no compaction, where those of classic-level do',
  async () => {
    assert.is(await tablesAfterGets(bindings['classic-level']), 1);
    assert.is(await tablesAfterGets(bindings.addon), 2);
  },
);

test('classic-level is pinned, because the addon patches its sources', () => {
  const read = (file: string) =>
    JSON.parse(fs.readFileSync(path.join(packageFolder, file), 'utf8'));
  const { version } = read('node_modules/classic-level/package.json');
  assert.is(read('package.json').dependencies['classic-level'], version);
});

for (const [name, kernel] of Object.entries(bindings)) {
  const stores = levelStores(nodeFileSystem(), kernel);
  const testBinding = testKernel(kernel);

  keyValueStoreContract(testBinding, name, () => ({ stores, path: nextPath }));

  testBinding(
    `${name}: a write that fails ends the handle for writes, and reads go on`,
    async () => {
      const place = nextPath();
      const store = await stores.open(place);
      const put = async (bytes: number): Promise<string | undefined> => {
        const batch = store.batch();
        batch.put(Buffer.from('key'), Buffer.alloc(bytes, 1));
        return store.write(batch, { sync: false }).then(() => undefined, codeOf);
      };
      assert.is(await put(9 * MiB), undefined);
      // LevelDB cannot create its next log.
      fs.renameSync(place, `${place}-moved`);
      assert.is(await put(1), 'THEMIS_IO');
      fs.renameSync(`${place}-moved`, place);
      assert.is(await put(1), 'THEMIS_IO');
      assert.is(store.getSync(Buffer.from('key'))?.length, 9 * MiB);
      await store.close();
    },
  );

  testBinding(
    `${name}: a folder that LevelDB cannot open is reported as a state to rebuild`,
    async () => {
      const place = nextPath();
      const store = await stores.open(place);
      await store.close();
      fs.writeFileSync(path.join(place, 'CURRENT'), 'MANIFEST-999999\n');
      try {
        await stores.open(place);
        assert.unreachable('a broken folder was opened');
      } catch (error) {
        assert.ok(isThemisError(error, 'THEMIS_STATE_CORRUPT'), String(error));
        assert.match(String(error), place);
      }
    },
  );
}

const classic = bindings['classic-level'];

powerCutContract(test, 'classic-level', 12, () => {
  /** Bytes of each log that a sync made durable. */
  const durable = new Map<string, number>();
  const files = new FaultyFileSystem(nodeFileSystem(), {
    onCall: ({ operation, path: file }, phase) => {
      if (operation !== 'sync' || phase === 'before') return;
      durable.set(path.basename(file), fs.statSync(file).size);
    },
  });
  return {
    stores: levelStores(files, classic),
    path: nextPath,
    valueBytes: 3 * MiB,
    powerCut: (place, random) => {
      for (const name of fs.readdirSync(place).filter((one) => one.endsWith('.log'))) {
        const log = path.join(place, name);
        const least = durable.get(name) ?? 0;
        const most = fs.statSync(log).size;
        const some = least + random.below(most - least + 1);
        fs.truncateSync(log, [least, some, most][random.below(3)]);
      }
      assert.is(repairLevelDb(nodeFileSystem(), place, portableKernel).kind, 'sound');
      return levelStores(nodeFileSystem(), classic).open(place);
    },
  };
});

powerCutContract(testAddon, 'addon', 6, () => {
  const stores = levelStores(nodeFileSystem());
  // The close of a folder that was moved flushes nothing, and tables are synced before they count.
  const open = async (place: string) => {
    const store = await stores.open(place);
    const close = store.close.bind(store);
    store.close = async () => {
      fs.renameSync(place, `${place}-cut`);
      fs.mkdirSync(place);
      await close();
    };
    return store;
  };
  const powerCut = (place: string) => {
    assert.equal(fs.readdirSync(place), [], "the path may be another store's");
    return stores.open(`${place}-cut`);
  };
  return { stores: { ...stores, open }, path: nextPath, valueBytes: KiB, powerCut };
});

test('classic-level: a synced write syncs every log that LevelDB has, and the folder', async () => {
  const place = nextPath();
  const files = new FaultyFileSystem(nodeFileSystem());
  const store = await levelStores(files, classic).open(place);
  const logs = () => fs.readdirSync(place).filter((name) => name.endsWith('.log'));
  const write = async (bytes: number, sync: boolean): Promise<void> => {
    const batch = store.batch();
    batch.put(Buffer.from('key'), Buffer.alloc(bytes));
    await store.write(batch, { sync });
  };
  // LevelDB is writing the table of the older log when this ends.
  while (logs().length < 2) await write(MiB, false);
  const before = logs();
  const synced = () =>
    files.calls().flatMap(({ operation, path: file }) => {
      return operation === 'sync' || operation === 'syncDirectory'
        ? [path.relative(place, file)]
        : [];
    });
  assert.equal(synced(), []);
  await write(1, true);
  const missing = before.filter((name) => !synced().includes(name) && logs().includes(name));
  assert.equal(missing, []);
  assert.ok(synced().length >= 2);
  assert.is(synced().at(-1), '');
  await store.close();
});

testAddon('a thread that is ended while its calls run leaves the folder to others', async () => {
  const place = nextPath();
  const stores = levelStores(nodeFileSystem());
  for (const isOpenHere of [false, true, false]) {
    const here = isOpenHere ? await stores.open(place) : null;
    const worker = new Worker(new URL('../../../fixtures/level-worker.ts', import.meta.url), {
      workerData: place,
    });
    await once(worker, 'message');
    await worker.terminate();
    await here?.close();
    const other = await levelStores(nodeFileSystem(), 'portable').open(place);
    assert.is(other.getSync(Uint8Array.of(0, 20))?.length, 30_000);
    await other.close();
  }
});

testAddon(
  'one binding opens what the other wrote, and is kept out while the other has it',
  async () => {
    const place = nextPath();
    const names = ['addon', 'classic-level', 'addon', 'classic-level'] as const;
    for (const [i, name] of names.entries()) {
      const store = await levelStores(nodeFileSystem(), bindings[name]).open(place);
      const other = levelStores(nodeFileSystem(), bindings[names[(i + 1) % 2] ?? name]);
      assert.is(await other.open(place).then(() => undefined, codeOf), 'LEVEL_LOCKED');
      const batch = store.batch();
      batch.put(Uint8Array.of(i), Buffer.alloc(MiB, name));
      await store.write(batch, { sync: false });
      for (let j = 0; j <= i; j++) {
        assert.equal(store.getSync(Uint8Array.of(j)), Buffer.alloc(MiB, names[j]));
      }
      await store.close();
    }
  },
);

/** An open store with 100 values of 8 KiB in tables, uncompressed. */
async function openWithTables() {
  const place = nextPath();
  const stores = levelStores(nodeFileSystem(), undefined, { compression: false });
  const written = await stores.open(place);
  const batch = written.batch();
  for (let i = 0; i < 100; i++) batch.put(Uint8Array.of(i), Buffer.alloc(8_192, i));
  await written.write(batch, { sync: false });
  await written.compact(Uint8Array.of(0), Uint8Array.of(255));
  await written.close();
  const store = await stores.open(place);
  assert.equal(store.getSync(Uint8Array.of(0)), Buffer.alloc(8_192, 0));
  return { place, store };
}

const damages: Record<string, (table: string) => void> = {
  'cannot be read': (table) => fs.truncateSync(table),
  'has a flipped bit in each block': (table) => {
    const bytes = fs.readFileSync(table);
    for (let at = 0; at < bytes.length; at += 4_000) bytes[at] = (bytes[at] ?? 0) ^ 1;
    fs.writeFileSync(table, bytes);
  },
};

for (const [what, damage] of Object.entries(damages)) {
  testAddon(`addon: a table of the open store that ${what} is reported`, async () => {
    const { place, store } = await openWithTables();
    const tables = fs.readdirSync(place).filter((name) => name.endsWith('.ldb'));
    assert.ok(tables.length > 0);
    for (const name of tables) damage(path.join(place, name));
    const read = store.get(Uint8Array.of(99));
    assert.is(await read.then(() => undefined, codeOf), 'THEMIS_STATE_CORRUPT');
    await store.close();
  });
}

testAddon('addon: a closed folder has no file that LevelDB has deleted', async () => {
  const stores = levelStores(nodeFileSystem());
  const write = async (store: KeyValueStore, bytes: number): Promise<void> => {
    const batch = store.batch();
    for (let i = 0; i < 100; i++) batch.put(Uint8Array.of(i), Buffer.alloc(bytes, i));
    await store.write(batch, { sync: false });
  };
  const [busy, small] = [await stores.open(nextPath()), nextPath()];
  const before = await stores.open(small);
  await write(before, 1);
  await before.close();
  await write(busy, 300 * KiB);
  // The thread that deletes files has this to do first.
  const compacted = busy.compact(Uint8Array.of(0), Uint8Array.of(255));
  // Opening writes a table in the place of the log, which goes.
  await (await stores.open(small)).close();
  const logs = fs.readdirSync(small).filter((name) => name.endsWith('.log'));
  await compacted;
  await busy.close();
  assert.is(logs.length, 1, logs.join());
});

testAddon('addon: a scan ends at a block that cannot be read, and skips nothing', async () => {
  const { place, store } = await openWithTables();
  for (const table of tablesOf(place)) wreckTable(table, 0.505);
  for (const reverse of [false, true]) {
    const scan = store.iterate({ reverse });
    const keys: (number | undefined)[] = [];
    const readAll = async (): Promise<void> => {
      for (let read = 1; read > 0;) {
        const entries = await scan.nextv(10);
        for (const [key] of entries) keys.push(key[0]);
        read = entries.length;
      }
    };
    for (const _again of [1, 2]) {
      assert.is(await readAll().then(() => undefined, codeOf), 'THEMIS_STATE_CORRUPT');
    }
    assert.equal(keys, reverse ? keys.map((_, i) => 99 - i) : keys.map((_, i) => i));
    assert.ok(keys.length <= 50, `${keys.length} keys`);
    await scan.close();
  }
  await store.close();
});

/** Writes and reads a store of small tables, and says how many of its keys it found. */
const manyTables = `
  import { readdirSync } from 'node:fs';
  import { createRequire } from 'node:module';
  import { fileURLToPath } from 'node:url';
  // An import opens many modules at once, and would meet the limit by itself.
  const load = (url) => createRequire(url)(fileURLToPath(url));
  const { AddonStore } = load(${JSON.stringify(addonStore)});
  const { loadLevelCalls } = load(${JSON.stringify(kernels)});
  const calls = loadLevelCalls();
  const level = await calls.open(process.argv[1], 1e6, 65_536, 1e6, false, 1e6, 100, 0);
  const store = new AddonStore(calls, level);
  const value = new Uint8Array(70_000);
  for (let i = 0; i < 100; i++) {
    const batch = store.batch();
    batch.put(Uint8Array.of(i >>> 8, i), value);
    await store.write(batch, { sync: false });
  }
  const { keys } = await store.countKeys({}, 1_000);
  const tables = readdirSync(process.argv[1]).filter((name) => name.endsWith('.ldb'));
  console.log(keys, tables.length > 90);
  await store.close();
`;

testAddon('addon: a store may have more tables than the process may open files', () => {
  if (process.platform === 'win32') {
    console.log('skip: a store may have more tables than files: needs ulimit');
    return;
  }
  const node = [process.execPath, '--input-type=module', '-e', manyTables, nextPath()];
  const run = spawnSync('sh', ['-c', 'ulimit -n 64; exec "$@"', 'sh', ...node], {
    encoding: 'utf8',
    timeout: 60_000,
  });
  assert.is(run.stdout.trim(), '100 true', run.stderr);
});

test.after(() => fs.rmSync(root, { recursive: true }));
test.run();
