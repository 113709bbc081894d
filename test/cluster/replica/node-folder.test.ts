/** What a node keeps of its cluster in its folder, also while its disk is full. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { NodeEngine, NodeFolder, type NodeMachine } from '../../../src/cluster/replica/index.ts';
import { foundingTopology, type NodeMembership } from '../../../src/protocols/metadata/index.ts';
import { codeOf, messageOf, must } from '../../../src/runtime/base/index.ts';
import {
  backgroundFilesOver,
  type FileSystem,
  MemoryNetwork,
  nodeClock,
  nodeTimers,
  seededRandom,
} from '../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import type { Backend } from '../../../src/store/core/backend/backend.ts';
import { createMemoryBackend } from '../../../src/store/core/backend/backend-memory.ts';
import { firstRecord } from '../../../src/store/core/log/first-group.ts';
import {
  FaultyFileSystem,
  type FileOperation,
  ManualClock,
  MemoryFileSystem,
  MemoryStores,
} from '../../doubles/index.ts';
import { clusterOptions } from '../../worlds/embedded.ts';

const membership: NodeMembership = {
  ...foundingTopology(['a:1', 'b:1', 'c:1'], 1),
  ...{ clusterId: '00', phase: 'member', groups: 2, founders: 3, revision: 1 },
  self: { node: 1, incarnation: 1, boot: 1 },
  starts: [],
};

function machineOn(fileSystem: FileSystem): NodeMachine {
  return {
    fileSystem,
    files: backgroundFilesOver(fileSystem),
    kernel: loadKernel(),
    clock: new ManualClock(),
    random: seededRandom(1),
    lock: async () => async () => undefined,
    engine: () => {
      const create = (): Backend =>
        createMemoryBackend({
          fileSystem,
          stores: new MemoryStores(),
          clock: nodeClock(),
          timers: nodeTimers(),
          random: seededRandom(1),
          kernel: loadKernel(),
          defer: setImmediate,
        });
      return { own: create(), member: create, options: clusterOptions() };
    },
  };
}

function openEngine(machine: NodeMachine, of: NodeMembership): Promise<NodeEngine> {
  return NodeEngine.open({
    directory: '/node',
    machine,
    options: {},
    membership: of,
    network: new MemoryNetwork({ defer: setImmediate }),
    others: () => [],
    wanted: () => null,
    slots: () => null,
    peerOf: () => assert.unreachable() as never,
    changed: () => undefined,
    failed: () => undefined,
  });
}

test('a full disk refuses a newer membership, and the older one stays', async () => {
  const fileSystem = new MemoryFileSystem({ capacityBytes: 64 * 1024 });
  const folder = await NodeFolder.open('/node', machineOn(fileSystem));
  await folder.write(membership);
  const filler = fileSystem.open('/filler', { access: 'read-write', create: true });
  filler.truncate(fileSystem.space('/').freeBytes);
  const newer = folder.write({ ...membership, revision: 2 });
  assert.is(await newer.catch(codeOf), 'THEMIS_DISK_FULL');
  assert.equal(await folder.read(), membership);
  filler.truncate(0);
  await folder.write({ ...membership, revision: 2 });
  assert.is((await folder.read())?.revision, 2);
  filler.close();
  await folder.close();
});

test('a disk that fails while a node starts is named by a typed error', async () => {
  const disk = new MemoryFileSystem();
  const faulty = new FaultyFileSystem(disk);
  const machine = machineOn(faulty);
  const folder = await NodeFolder.open('/node', machine);
  await folder.write(membership);
  const engine = () => openEngine(machine, membership);
  const steps: readonly (readonly [FileOperation, () => Promise<unknown>])[] = [
    ['list', () => NodeFolder.open('/node', machine)],
    ['open', () => folder.read()],
    ['open', engine],
    ['stat', async () => folder.lastBoot()],
    ['list', async () => folder.clear()],
  ];
  for (const [operation, step] of steps) {
    faulty.inject({ operation, error: 'EIO' });
    assert.is(await step().catch(codeOf), 'THEMIS_IO');
    faulty.heal();
  }
  await folder.close();
});

test('first records of new and emptied replicas count once they are durable', async () => {
  const engine = await openEngine(machineOn(new MemoryFileSystem()), {
    ...membership,
    clusterId: '00'.repeat(16),
    phase: 'founding',
  });
  let isStarting = true;
  const started = engine.node.start().then(() => {
    isStarting = false;
  });
  while (isStarting) {
    assert.is(engine.journalled(2), 0);
    await new Promise(setImmediate);
  }
  await started;
  const durable = engine.journalled(2);
  assert.ok(durable >= 2);
  const [node, listener] = [must(engine.node.driver, 'it runs'), engine.node.hosts[1]];
  const recovered = must(node.replica(1), 'it is hosted').emptied(9);
  const records = [firstRecord(recovered)];
  node.addGroup({ group: 1, recovered, records, listener: must(listener, 'it has a host') });
  assert.is(engine.journalled(2), durable);
  await node.whenJournalled(1);
  assert.ok(engine.journalled(2) > durable);
  await engine.stop();
});

test('a folder opens again wherever the move of its old data has stopped', async () => {
  for (const name of ['identity', 'log', 'superblock']) {
    const disk = new MemoryFileSystem();
    const rule = { operation: 'rename', path: `/node/${name}`, error: 'EIO' } as const;
    const machine = machineOn(new FaultyFileSystem(disk, { rules: [rule] }));
    const folder = await NodeFolder.open('/node', machine);
    for (const file of ['identity', 'log/1.wal', 'superblock'])
      disk.open(`/node/${file}`, { access: 'read-write', create: true }).close();
    assert.throws(() => folder.clear(), /EIO/);
    (await NodeFolder.open('/node', machine)).clear();
    assert.equal(disk.list('/node'), ['lock', 'lost']);
  }
});

function touch(disk: FileSystem, names: readonly string[]): void {
  for (const name of names)
    disk.open(`/node/${name}`, { access: 'read-write', create: true }).close();
}

const ownLogs = ['audit.log', 'audit.log.1', 'events.log', 'events.log.partial', 'settings.json'];

test('the files that a node writes before it has a store let it start again', async () => {
  const disk = new MemoryFileSystem();
  await NodeFolder.open('/node', machineOn(disk));
  touch(disk, ownLogs);
  await NodeFolder.open('/node', machineOn(disk));
  touch(disk, ['notes.txt']);
  assert.is(await NodeFolder.open('/node', machineOn(disk)).catch(codeOf), 'THEMIS_FOLDER_INVALID');
});

test("a rejoin moves the data, and leaves the node's logs and the files of others", async () => {
  const disk = new MemoryFileSystem();
  const folder = await NodeFolder.open('/node', machineOn(disk));
  const kept = [...ownLogs, 'notes.txt', 'state.json', 'themis.json'];
  const data = ['devices', 'ends', 'identity', 'objectives', 'scrub', 'superblock.partial'];
  for (const name of ['certs', 'device-0', 'shards']) disk.makeDirectory(`/node/${name}`);
  touch(disk, [...kept, ...data, 'superblock', 'log/1.wal', 'certs/ca.pem']);
  folder.clear();
  assert.equal(disk.list('/node'), [...kept, 'certs', 'lock', 'lost'].sort());
  await NodeFolder.open('/node', machineOn(disk));
  // Data without its identity is still refused.
  touch(disk, ['devices']);
  assert.is(await NodeFolder.open('/node', machineOn(disk)).catch(codeOf), 'THEMIS_FOLDER_INVALID');
});

test('a folder on another drive stays there, and a rejoin waits until it is emptied', async () => {
  for (const name of ['log', 'shards']) {
    const disk = new MemoryFileSystem();
    const space = disk.space('/');
    disk.space = (path) => ({ ...space, fileSystemId: String(path === `/node/${name}`) });
    const folder = await NodeFolder.open('/node', machineOn(disk));
    disk.makeDirectory('/node/shards');
    touch(disk, ['identity', 'superblock', `${name}/old`, `${name}/lost+found`]);
    const before = disk.list('/node');
    assert.throws(() => folder.clear(), new RegExp(`/node/${name} is on another drive`));
    assert.equal(disk.list('/node'), before);
    disk.unlink(`/node/${name}/old`);
    folder.clear();
    assert.equal(disk.list('/node'), ['lock', 'lost', name].sort());
    await NodeFolder.open('/node', machineOn(disk));
  }
});

test('the advice for a lost file of a node spares the only copy', async () => {
  for (const names of [['identity'], ['identity', 'node'], ['node', 'superblock']]) {
    const disk = new MemoryFileSystem();
    for (const path of ['/node', '/node/lock']) disk.makeDirectory(path);
    touch(disk, names);
    const read = NodeFolder.open('/node', machineOn(disk)).then((folder) => folder.read());
    assert.match(String(await read.catch(messageOf)), /has other nodes, .*--peers.* the only copy/);
  }
});

test('the format of the file rises with the ratchet', async () => {
  const machine = machineOn(new MemoryFileSystem());
  const folder = await NodeFolder.open('/node', machine);
  const versions = [];
  for (const own of [
    membership,
    { ...membership, replicasWanted: 5, level: 7 },
    { ...membership, level: 8 },
  ]) {
    await folder.write(own);
    assert.is((await folder.read())?.replicasWanted, own.replicasWanted);
    versions.push((await machine.files.read('/node/node', 2 ** 20))?.[8]);
  }
  assert.equal(versions, [3, 3, 4]);
  await folder.close();
});

test.run();
