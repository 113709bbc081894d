/** Each migration of a folder resumes after a power cut or a failure at any of its calls. */
// virtual-time: it opens stores with replicas in memory
import { isDeepStrictEqual } from 'node:util';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../src/runtime/base/index.ts';
import {
  type FileSystem,
  keepProcessAlive,
  readSmallFile,
  seededRandom,
  unchangedFiles,
  writeSmallFile,
} from '../../src/runtime/io/index.ts';
import {
  migrateFolder,
  migrateInMemory,
  migrateReplicas,
  needsMigration,
} from '../../src/store/core/folder/migrations.ts';
import { FaultyFileSystem, type MemoryFileSystem } from '../doubles/index.ts';
import { codeOfFailure } from '../fixtures/failures.ts';
import { rejoins } from '../fixtures/state-repairs.ts';
import {
  bytes,
  type ClusterDisk,
  clusterOptions,
  newDisk,
  openOnDisk,
} from '../worlds/embedded.ts';
import { toFormat1 } from './old-formats.ts';

test.after(keepProcessAlive());

const nodes = [1, 2, 3].map((node) => `/cluster/node-${node}`);
/** As in a plain store, and as in a node. */
const markerFolders = ['/cluster/node-1', '/cluster/node-2/shards/group-1'];
const paths = [
  '/cluster/cluster',
  ...nodes.flatMap((node) => ['identity', 'member', 'node'].map((name) => `${node}/${name}`)),
  ...markerFolders.map((folder) => `${folder}/state.doubt`),
];

/** A closed store on which every row of the table has work to do. */
async function oldStore(): Promise<ClusterDisk> {
  const disk = newDisk();
  const store = await openOnDisk(disk, clusterOptions());
  await store.put(bytes('a'), bytes('1'));
  await store.close();
  toFormat1(disk);
  for (const folder of markerFolders) {
    const sentence = 'The state is damaged: a record of key 0x61 failed its check; reopen';
    writeSmallFile(disk.fileSystem, `${folder}/state.doubt`, bytes(sentence));
  }
  return { ...disk, fileSystem: disk.fileSystem.crash('keep-all') };
}

const old = oldStore();

async function migrate(fileSystem: FileSystem): Promise<void> {
  await migrateReplicas({ fileSystem, lock: async () => async () => undefined }, '/cluster');
  for (const node of nodes) migrateFolder(fileSystem, node);
}

function contentsOf(fileSystem: FileSystem): (string | undefined)[] {
  return paths.map((path) => readSmallFile(fileSystem, path)?.toString('latin1'));
}

async function migratedContents(): Promise<(string | undefined)[]> {
  const fileSystem = (await old).fileSystem.clone();
  await migrate(fileSystem);
  return contentsOf(fileSystem);
}

/** Opens the store, which must have its value and must not have rebuilt a node. */
async function verify(fileSystem: MemoryFileSystem): Promise<void> {
  const stores = (await old).stores.crashed((_, all) => all);
  const store = await openOnDisk({ fileSystem, stores }, clusterOptions());
  assert.is(String(await store.get(bytes('a'))), '1');
  assert.equal(await rejoins(store), []);
  await store.close();
  assert.not.ok(needsMigration(fileSystem, '/cluster'));
}

test('the table changes every old file, and then writes nothing', async () => {
  const fileSystem = (await old).fileSystem.clone();
  const before = contentsOf(fileSystem);
  assert.ok(needsMigration(fileSystem, '/cluster'));
  await migrate(fileSystem);
  const after = contentsOf(fileSystem.crash('drop-unsynced'));
  const unchanged = paths.filter((_, at) => after[at] === before[at]);
  assert.equal(unchanged, []);
  const watched = new FaultyFileSystem(fileSystem);
  await migrate(watched);
  const writes = watched.calls().filter(({ operation }) => /write|sync|name$|link/.test(operation));
  assert.equal(writes, []);
});

test('after a power cut at any call, the next open ends the migration', async () => {
  const live = (await old).fileSystem.clone();
  const [before, after] = [contentsOf(live), await migratedContents()];
  const random = seededRandom(7).stream('crash');
  const cuts: MemoryFileSystem[] = [];
  const watched = new FaultyFileSystem(live, {
    onCall: ({ operation }, phase) => {
      if (phase === 'before' || /stat|list|read|close|size|space/.test(operation)) return;
      cuts.push(live.crash('keep-all'), live.crash('drop-unsynced'));
      for (let draw = 0; draw < 4; draw++) cuts.push(live.crash({ random }));
    },
  });
  await migrate(watched);
  const stages = new Set<string>();
  for (const cut of cuts) {
    const found = contentsOf(cut);
    const isOld = found.map((one, at) => one === before[at]);
    assert.ok(
      found.every((one, at) => isOld[at] || one === after[at]),
      'no file is torn',
    );
    assert.ok(
      !isOld[0] || isDeepStrictEqual(found, before),
      '`cluster` locks old releases out first',
    );
    if (!stages.has(String(isOld))) await verify(cut.clone());
    stages.add(String(isOld));
    await migrate(cut);
    assert.ok(isDeepStrictEqual(contentsOf(cut), after), `from ${isOld}`);
  }
  assert.is(stages.size, paths.length + 1, 'the power was cut before and after each change');
});

test('after a failure of any call, the next open ends the migration', async () => {
  const after = await migratedContents();
  for (let nth = 1; ; nth++) {
    const fileSystem = (await old).fileSystem.clone();
    const faulty = new FaultyFileSystem(fileSystem, { rules: [{ nth, error: 'EIO' }] });
    await migrate(faulty).catch((error) => assert.is(codeOf(error), 'EIO'));
    if (faulty.fired() === 0) break;
    await migrate(fileSystem);
    assert.ok(isDeepStrictEqual(contentsOf(fileSystem), after), `call ${nth}`);
  }
});

test('a migration in memory gives the same files, and leaves the disk as it is', async () => {
  const fileSystem = (await old).fileSystem.clone();
  const replaced = new Map<string, Uint8Array | null>();
  const view = unchangedFiles(fileSystem, replaced);
  for (const folder of ['/cluster', ...nodes]) migrateInMemory(view, folder, replaced);
  assert.ok(isDeepStrictEqual(contentsOf(view), await migratedContents()));
  assert.ok(isDeepStrictEqual(contentsOf(fileSystem), contentsOf((await old).fileSystem)));
  const names = view.list('/cluster/node-1').filter((name) => /^(node|member)$/.test(name));
  assert.equal(names, ['node']);
});

test('the node of another store is refused, and is not migrated', async () => {
  const [own, other] = [await oldStore(), await oldStore()];
  const files = ['identity', 'member'].map((name) => `/cluster/node-2/${name}`);
  for (const path of files) own.fileSystem.overwrite(path, other.fileSystem.bytesOf(path), 0);
  assert.is(await codeOfFailure(openOnDisk(own, clusterOptions())), 'THEMIS_FOLDER_FOREIGN');
  for (const path of files)
    assert.equal(own.fileSystem.bytesOf(path), other.fileSystem.bytesOf(path));
});

test('a node with a damaged file `member` rejoins', async () => {
  const disk = await oldStore();
  disk.fileSystem.flipBit('/cluster/node-3/member', 36, 0);
  const store = await openOnDisk(disk, clusterOptions());
  assert.is((await rejoins(store)).length, 1);
  await store.close();
  assert.is(disk.fileSystem.stat('/cluster/node-3/member'), null);
});

test.run();
