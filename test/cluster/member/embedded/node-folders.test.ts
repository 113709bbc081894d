/** Which folders of an embedded cluster are used, set aside or done without; and format 1. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import {
  nodeFolder,
  readCluster,
  writeCluster,
} from '../../../../src/cluster/member/stopped/cluster-folder.ts';
import { readNodeFile, shardFolder } from '../../../../src/cluster/replica/index.ts';
import { codeOf, MiB, must } from '../../../../src/runtime/base/index.ts';
import {
  keepProcessAlive,
  nodeClock,
  readWhole,
  seededRandom,
  writeWhole,
} from '../../../../src/runtime/io/index.ts';
import { portableKernel as kernel } from '../../../../src/runtime/kernel/index.ts';
import { floorOf, versionFloorKey } from '../../../../src/storage/state/index.ts';
import { migrateReplicas } from '../../../../src/store/core/folder/migrations.ts';
import { openFolder } from '../../../../src/store/core/index.ts';
import { writeText } from '../../../../src/tools/cli/object/target-file.ts';
import { toFormat1 } from '../../../crash/old-formats.ts';
import { FaultyFileSystem } from '../../../doubles/index.ts';
import { codeOfFailure } from '../../../fixtures/failures.ts';
import { rejoins } from '../../../fixtures/state-repairs.ts';
import {
  bytes,
  type ClusterDisk,
  clusterOptions,
  newDisk,
  openOnDisk,
} from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

const own = nodeFolder('/cluster', 2);

async function closedCluster(replicas = 3): Promise<ClusterDisk> {
  const disk = newDisk();
  const store = await openOnDisk(disk, clusterOptions({ replicas }));
  await store.put(bytes('a'), bytes('1'));
  await store.close();
  return disk;
}

function copyOf({ fileSystem, stores }: ClusterDisk): ClusterDisk {
  return { fileSystem: fileSystem.crash('keep-all'), stores: stores.crashed((_, all) => all) };
}

/** Waits until every node votes in every group; returns their incarnations. */
async function whenWhole(store: ClusterStore): Promise<number[]> {
  assert.is(String(await store.get(bytes('a'))), '1');
  const isWhole = () => {
    const replicas = store.cluster.groups().flatMap((group) => group.replicas);
    return replicas.every(({ role, lag }) => lag === 0 && /leader|follower/.test(role));
  };
  while (!isWhole()) await new Promise(setImmediate);
  return store.cluster.nodes.map((node) => node?.self.incarnation ?? 0);
}

const closed = closedCluster();

const losses: readonly (readonly [string, (disk: ClusterDisk) => void, RegExp])[] = [
  [
    'a flipped bit in its file node',
    (disk) => disk.fileSystem.flipBit(`${own}/node`, 36, 0),
    /file node is missing or damaged/,
  ],
  [
    'the loss of its superblock',
    (disk) => disk.fileSystem.unlink(`${own}/superblock`),
    /superblock is missing/,
  ],
  [
    'damage to three copies of its superblock',
    ({ fileSystem }) => {
      for (const copy of [0, 1, 3]) fileSystem.flipBit(`${own}/superblock`, copy * 4096 + 56, 0);
    },
    /1 of 4 copies are valid/,
  ],
  [
    'the loss of its identity',
    (disk) => disk.fileSystem.rename(`${own}/identity`, '/cluster/moved'),
    /identity is missing/,
  ],
  ['the loss of its log', (disk) => disk.fileSystem.removeTree(`${own}/log`), /node-2/],
];

for (const [what, befall, why] of losses) {
  test(`a node comes back as a new incarnation after ${what}`, async () => {
    const disk = copyOf(await closed);
    befall(disk);
    const store = await openOnDisk(disk, clusterOptions());
    const [event = ''] = await rejoins(store);
    assert.match(event, /node-2: the node starts empty/);
    assert.match(event, why);
    assert.not.match(store.health().findings.join(), /backup/);
    assert.equal(await whenWhole(store), [1, 2, 1]);
    assert.ok(disk.fileSystem.list(`${own}/lost/1`).includes('shards'));
    while (store.health().verdict !== 'healthy') await new Promise(setImmediate);
    await store.close();
  });
}

test('a superblock that the drive cannot read costs its node only, and no data', async () => {
  const disk = copyOf(await closed);
  const rule = {
    operation: 'read',
    path: `${own}/superblock`,
    error: 'EIO',
    sticky: true,
  } as const;
  const failing = new FaultyFileSystem(disk.fileSystem, { rules: [rule] });
  const without = await openOnDisk(disk, clusterOptions(), failing);
  assert.match(without.health().findings.join(), /Node 2 takes no part.*fails every read/);
  await without.put(bytes('b'), bytes('2'));
  await without.close();
  const store = await openOnDisk(disk, clusterOptions());
  assert.equal(await whenWhole(store), [1, 1, 1]);
  await store.close();
});

test('nodes that a recovery gave up do not outvote the one that went on', async () => {
  const disk = copyOf(await closed);
  const rules = [2, 3].map(
    (node) => ({ path: `node-${node}/`, error: 'EIO', sticky: true }) as const,
  );
  const failing = new FaultyFileSystem(disk.fileSystem, { rules });
  const refused = () => openOnDisk(disk, clusterOptions(), failing);
  assert.is(await codeOfFailure(refused), 'THEMIS_UNAVAILABLE');
  const alone = await openOnDisk(disk, clusterOptions({ recovery: 'unsafe-recover' }), failing);
  await alone.put(bytes('b'), bytes('2'));
  await alone.close();
  const store = await openOnDisk(disk, clusterOptions());
  assert.equal(await whenWhole(store), [1, 2, 2]);
  assert.not.match(store.health().findings.join(), 'has all entries');
  assert.is(String(await store.get(bytes('b'))), '2');
  await store.close();
});

test('versions jump after an unsafe recovery, wherever its open is interrupted', async () => {
  const disk = copyOf(await closed);
  for (const node of [2, 3]) disk.fileSystem.removeTree(nodeFolder('/cluster', node));
  const cuts: ClusterDisk[] = [];
  const watched = new FaultyFileSystem(disk.fileSystem, {
    onCall: ({ operation, path }, phase) => {
      if (phase === 'after' && operation === 'syncDirectory' && path === '/cluster')
        cuts.push(copyOf(disk));
    },
  });
  const unsafe = clusterOptions({ recovery: 'unsafe-recover' });
  await (await openOnDisk(disk, unsafe, watched)).close();
  const floorIn = async (cut: ClusterDisk): Promise<number | null> => {
    const store = await openOnDisk(cut, clusterOptions()).catch((error: unknown) => {
      assert.is(codeOf(error), 'THEMIS_UNAVAILABLE');
      return null;
    });
    const record = await store?.get(versionFloorKey);
    await store?.close();
    return store && floorOf(record);
  };
  const floors: (number | null)[] = [];
  for (const cut of cuts) floors.push(await floorIn(cut));
  // The first cut is before the groups are forced, and the last one after the jump.
  assert.ok(floors.filter((floor) => floor !== null).length >= 3, `${floors}`);
  assert.not.ok(floors.includes(0), `${floors}`);
  assert.is(await floorIn(disk), floors.at(-1), 'a finished recovery is not repeated');
});

test('old copies of all nodes that are there need an unsafe recovery', async () => {
  const disk = copyOf(await closed);
  const ports = { fileSystem: disk.fileSystem, kernel };
  const manifest = must(readCluster(ports, '/cluster'), 'it was written');
  assert.is(manifest.starts.length, 3);
  // As a later open leaves it; a close counts, too.
  const starts = manifest.starts.map((start) => ({ ...start, boot: start.boot + 2 }));
  writeCluster(ports, '/cluster', { ...manifest, starts });
  const rules = [{ path: 'node-3/', error: 'EIO', sticky: true }] as const;
  const failing = new FaultyFileSystem(disk.fileSystem, { rules });
  for (const fileSystem of [failing, undefined]) {
    const refusal = await openOnDisk(disk, clusterOptions(), fileSystem).catch(String);
    assert.match(String(refusal), /node 1: its files are an older copy.*unsafe-recover/);
  }
  const old = await openOnDisk(disk, clusterOptions({ recovery: 'unsafe-recover' }), failing);
  await old.put(bytes('b'), bytes('2'));
  await old.close();
  const store = await openOnDisk(disk, clusterOptions());
  assert.equal(await whenWhole(store), [1, 1, 2]);
  assert.is(String(await store.get(bytes('b'))), '2');
  await store.close();
});

test('the advice on folders that are mixed up loses nothing', async () => {
  const disk = copyOf(await closed);
  const refusal = async () => String(await openOnDisk(disk, clusterOptions()).catch(String));
  const swap = () => {
    for (const [from, to] of ['1 9', '2 1', '9 2'].map((pair) => pair.split(' '))) {
      disk.fileSystem.rename(`/cluster/node-${from}`, `/cluster/node-${to}`);
    }
  };
  swap();
  assert.match(await refusal(), 'only folder of node 2, and belongs at /cluster/node-2');
  swap();
  const ports = { fileSystem: disk.fileSystem, kernel };
  const manifest = must(readCluster(ports, '/cluster'), 'it was written');
  writeCluster(ports, '/cluster', { ...manifest, clusterId: 'ab'.repeat(16) });
  assert.match(await refusal(), 'delete the file /cluster/cluster');
  disk.fileSystem.unlink('/cluster/cluster');
  const store = await openOnDisk(disk, clusterOptions());
  assert.equal(await whenWhole(store), [1, 1, 1]);
  await store.close();
});

const strangers: readonly (readonly [string, (disk: ClusterDisk) => void])[] = [
  [
    'another store',
    ({ fileSystem }) => {
      const choice = { kernel, reason: 'a test', tiers: [] };
      const ports = { fileSystem, clock: nodeClock(), random: seededRandom(1), kernel: choice };
      openFolder(ports, { location: own, createIfMissing: true, errorIfExists: true });
    },
  ],
  [
    'photos',
    ({ fileSystem }) => {
      for (const path of [own, `${own}/photos`]) fileSystem.makeDirectory(path);
    },
  ],
];

for (const [what, place] of strangers) {
  test(`a node's folder that holds ${what} is refused, and stays as it is`, async () => {
    const disk = copyOf(await closed);
    disk.fileSystem.removeTree(own);
    place(disk);
    const names = disk.fileSystem.list(own);
    const refusal = await openOnDisk(disk, clusterOptions()).catch((error) => error);
    assert.is(refusal.code, 'THEMIS_FOLDER_FOREIGN');
    assert.match(refusal.message, `holds ${what}`);
    assert.equal(disk.fileSystem.list(own), names);
  });
}

test("another shard's state is rebuilt, and its snapshots are refused", async () => {
  const disk = newDisk();
  const options = clusterOptions({ shards: 2 });
  const keys = [...'abcdefgh'].map(bytes);
  const first = await openOnDisk(disk, options);
  for (const key of keys) await first.put(key, key);
  await first.takeSnapshot();
  await first.close();
  const swap = (files: Pick<ClusterDisk['stores'], 'rename'>, part: string) => {
    for (const node of [1, 2, 3]) {
      const at = (group: number) => `${shardFolder(nodeFolder('/cluster', node), group)}/${part}`;
      files.rename(at(1), `${at(1)}.0`);
      files.rename(at(2), at(1));
      files.rename(`${at(1)}.0`, at(2));
    }
  };
  swap(disk.fileSystem, 'snapshots');
  assert.is(await codeOfFailure(() => openOnDisk(disk, options)), 'THEMIS_FOLDER_FOREIGN');
  swap(disk.fileSystem, 'snapshots');
  swap(disk.stores, 'state');
  const store = await openOnDisk(disk, options);
  for (const key of keys) assert.is(String(await store.get(key)), String(Buffer.from(key)));
  await store.close();
});

test('a node whose device is gone gets a new one, and its fragments back', async () => {
  const disk = newDisk();
  const options = clusterOptions({ redundancy: 'MIRROR:2' });
  const first = await openOnDisk(disk, options);
  const keys = ['a', 'b', 'c'].map(bytes);
  for (const key of keys) await first.put(key, Buffer.alloc(2 * MiB, key));
  await first.close();
  const holder = [1, 2, 3]
    .map((node) => `${nodeFolder('/cluster', node)}/device-0`)
    .find((path) => disk.fileSystem.stat(path) !== null);
  assert.ok(holder);
  disk.fileSystem.removeTree(holder);
  const store = await openOnDisk(disk, options);
  const states = store.cluster.nodes
    .flatMap((node) => node?.largeValues.fragments.opened?.devices ?? [])
    .filter(({ role }) => role === 'active');
  assert.ok(states.every(({ isWritable }) => isWritable));
  assert.is((await store.blobs.repair({ kind: 'survey' }, () => undefined)).documentsFailed, 0);
  assert.equal(store.health().findings, []);
  await store.close();
  disk.fileSystem.removeTree(holder);
  disk.fileSystem.makeDirectory(holder);
  const unmounted = await openOnDisk(disk, options);
  assert.match(unmounted.health().findings.join(), 'stores no large values');
  // The first attempt may choose the node without a device.
  await unmounted.blobs.repair({ kind: 'survey' }, () => undefined);
  assert.is((await unmounted.blobs.repair({ kind: 'survey' }, () => undefined)).documentsFailed, 0);
  await unmounted.close();
});

test('a device without its identity is to be kept, and serves again with it', async () => {
  const disk = newDisk();
  const options = clusterOptions({ redundancy: 'NONE' });
  const first = await openOnDisk(disk, options);
  await first.put(bytes('a'), Buffer.alloc(2 * MiB));
  await first.close();
  const identity = disk.fileSystem.paths().find((path) => path.endsWith('/device-0/device'));
  assert.ok(identity);
  disk.fileSystem.rename(identity, '/identity');
  for (const what of ['missing', 'damaged in both copies']) {
    const store = await openOnDisk(disk, options);
    await store.blobs.repair({ kind: 'survey' }, () => undefined);
    const findings = store.health().findings.join();
    assert.match(findings, `the file device, is ${what}; its volumes may be whole: keep them`);
    assert.match(findings, 'may hold the only copy');
    assert.not.match(findings, /delete/i);
    await store.close();
    if (what === 'missing') writeText(disk.fileSystem, identity, '');
  }
  disk.fileSystem.rename('/identity', identity);
  const store = await openOnDisk(disk, options);
  assert.is((await store.get(bytes('a')))?.length, 2 * MiB);
  await store.close();
});

test('a refused open replaces no device, so that missing ones can be put back', async () => {
  const disk = newDisk();
  const first = await openOnDisk(disk, clusterOptions());
  await first.put(bytes('a'), Buffer.alloc(2 * MiB, 'a'));
  await first.close();
  const { fileSystem } = disk;
  const folders = [1, 2, 3].map((node) => nodeFolder('/cluster', node));
  const one = folders.find((folder) => fileSystem.stat(`${folder}/device-0`) !== null);
  const paths = folders.flatMap((folder) => {
    return folder === one ? [`${one}/device-0`] : [`${folder}/log`, `${folder}/ends`];
  });
  for (const [at, path] of paths.entries()) fileSystem.rename(path, `/away-${at}`);
  assert.is(await codeOfFailure(openOnDisk(disk, clusterOptions())), 'THEMIS_UNAVAILABLE');
  assert.is(fileSystem.stat(`${one}/device-0`), null);
  for (const [at, path] of paths.entries()) {
    fileSystem.removeTree(path);
    fileSystem.rename(`/away-${at}`, path);
  }
  const store = await openOnDisk(disk, clusterOptions());
  const job = await store.blobs.repair({ kind: 'survey' }, () => undefined);
  assert.equal([job.documentsRepaired, store.health().findings], [0, []]);
  await store.close();
});

test('a log that ends in zeros after a close does not pass for a short one', async () => {
  const disk = await closedCluster(1);
  const only = nodeFolder('/cluster', 1);
  const log = disk.fileSystem.open(`${only}/log/0000000000000001.wal`, { access: 'read-write' });
  const contents = Buffer.alloc(log.size());
  readWhole(log, contents, contents.length, 0);
  const marks = contents.findLastIndex((byte) => byte !== 0);
  contents.fill(0, marks - (marks % 4096) - 2 * 4096);
  writeWhole(log, contents, contents.length, 0);
  log.close();
  disk.stores.remove(`${shardFolder(only, 1)}/state`);
  const opened = () => openOnDisk(disk, clusterOptions({ replicas: 1 }));
  assert.is(await codeOfFailure(opened), 'THEMIS_LOG_UNKNOWN');
});

test('five replicas each hold everything', async () => {
  const disk = await closedCluster(5);
  for (const node of [2, 3]) disk.fileSystem.removeTree(nodeFolder('/cluster', node));
  const store = await openOnDisk(disk, clusterOptions({ replicas: 5 }));
  assert.equal(await whenWhole(store), [1, 2, 2, 1, 1]);
  await store.close();
});

test('nodes of which no file says whose they are make no new cluster', async () => {
  const disk = copyOf(await closed);
  for (const path of ['cluster', 'node-1/node', 'node-2/node', 'node-3/node']) {
    disk.fileSystem.unlink(`/cluster/${path}`);
  }
  assert.is(await codeOfFailure(() => openOnDisk(disk, clusterOptions())), 'THEMIS_FOLDER_INVALID');
});

test('incarnations that format 1 used up are not given again', async () => {
  const disk = copyOf(await closed);
  const ports = { fileSystem: disk.fileSystem, kernel };
  const manifest = readCluster(ports, '/cluster');
  assert.ok(manifest);
  writeCluster(ports, '/cluster', { ...manifest, incarnations: [1, 3, 1] });
  toFormat1(disk);
  for (const count of [1, 0]) {
    const store = await openOnDisk(disk, clusterOptions());
    assert.equal(await whenWhole(store), [1, 3, 1]);
    assert.is((await rejoins(store)).length, count);
    await store.close();
  }
});

test('a node of format 1 that returns later learns of them, too', async () => {
  const disk = copyOf(await closed);
  const ports = { fileSystem: disk.fileSystem, kernel };
  const manifest = { ...must(readCluster(ports, '/cluster'), 'closed'), incarnations: [1, 3, 1] };
  toFormat1(disk);
  // As the first open leaves the file.
  writeCluster(ports, '/cluster', manifest);
  await migrateReplicas({ ...ports, lock: async () => async () => undefined }, '/cluster');
  const start = readNodeFile(ports, nodeFolder('/cluster', 3))?.starts.find(
    ({ node }) => node === 2,
  );
  assert.is(start?.incarnation, 2);
});

test('a majority without logs is refused where it has large values, which stay', async () => {
  for (const value of [Buffer.from('small'), Buffer.alloc(2 * MiB, 'large')]) {
    const disk = await closedCluster();
    const options = clusterOptions();
    const first = await openOnDisk(disk, options);
    await first.put(bytes('b'), value);
    await whenWhole(first);
    await first.close();
    const logs = [1, 2].map((node) => `${nodeFolder('/cluster', node)}/log`);
    for (const [at, log] of logs.entries()) disk.fileSystem.rename(log, `/away-${at}`);
    if (value.length > MiB) {
      assert.is(await codeOfFailure(openOnDisk(disk, options)), 'THEMIS_UNAVAILABLE');
      for (const [at, log] of logs.entries()) {
        disk.fileSystem.removeTree(log);
        disk.fileSystem.rename(`/away-${at}`, log);
      }
    }
    const again = await openOnDisk(disk, options);
    assert.ok(value.equals(must(await again.get(bytes('b')), 'it was written')));
    await again.close();
  }
});

test('format 1 with a lost majority is recovered', async () => {
  const disk = copyOf(await closed);
  toFormat1(disk);
  for (const node of [1, 3]) disk.fileSystem.removeTree(nodeFolder('/cluster', node));
  assert.is(await codeOfFailure(() => openOnDisk(disk, clusterOptions())), 'THEMIS_UNAVAILABLE');
  const store = await openOnDisk(disk, clusterOptions({ recovery: 'unsafe-recover' }));
  assert.equal(await whenWhole(store), [2, 1, 2]);
  await store.close();
});

test('a node that lost its folder takes the segmentBytes of the others', async () => {
  const disk = await closedCluster();
  disk.fileSystem.removeTree(own);
  const store = await openOnDisk(disk, clusterOptions({ segmentBytes: undefined }));
  assert.equal(await whenWhole(store), [1, 2, 1]);
  const sizes = store.cluster.nodes.map((node) => node?.report.segmentBytes);
  await store.close();
  assert.equal(sizes, [2 * MiB, 2 * MiB, 2 * MiB]);
});

test.run();
