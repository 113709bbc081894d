/** The stopped nodes that are left after a majority was lost. */
// long: each case founds a cluster and loses its majority
// real-time: it recovers and backs up real folders
import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClientStore } from '../../../src/api/client/client-store.ts';
import { backUpStoppedNode, open } from '../../../src/api/database/index.ts';
import {
  type NodeProcess,
  planRecovery,
  type RunningNode,
  recoverCluster,
} from '../../../src/cluster/member/index.ts';
import { nodeMachine } from '../../../src/cluster/replica/index.ts';
import { connect, startNode } from '../../../src/index.ts';
import { type Attempt, defaultBudget } from '../../../src/protocols/transaction/index.ts';
import { codeOf, MiB, must } from '../../../src/runtime/base/index.ts';
import { SystemError } from '../../../src/runtime/io/index.ts';
import { clientOf } from '../../api/server/client-of.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../promises/trial.ts';
import { NodeWorld, onSockets } from '../../worlds/nodes.ts';

const keys = Array.from({ length: 20 }, (_, at) => Buffer.from(`key${at}`));
const { signal } = new AbortController();
const outcome = (work: Promise<unknown>) => work.then(() => 'done', codeOf);

function versionsOf(client: ClientStore): Promise<number[]> {
  const run = (attempt: Attempt) => Promise.all(keys.map((key) => attempt.versionOf(key)));
  return client.transactions.run({ run, commit: (attempt) => attempt.commit([]) }, defaultBudget);
}

async function putAll(client: ClientStore, value: string): Promise<void> {
  await Promise.all(keys.map((key) => client.put(key, Buffer.from(value))));
}

async function valuesIn(client: ClientStore): Promise<string[]> {
  return [...new Set((await client.getMany(keys)).map(String))];
}

/** Resolves when every replica has applied all that any has committed. */
function caughtUp(world: NodeWorld): Promise<void> {
  return world.until(() => {
    const all = [...world.running.values()].flatMap((node) => node.status().groups);
    const held = all.filter(({ role }) => role !== 'none');
    return held.every(({ group, applied }) => {
      return held.every((other) => other.group !== group || other.committed <= applied);
    });
  });
}

/** Flips a bit in every record with that text, and deletes the states of the shards. */
function damageAll(folder: string, text: string): void {
  for (const name of readdirSync(join(folder, 'log')).filter((one) => one.endsWith('.wal'))) {
    const path = join(folder, 'log', name);
    const bytes = readFileSync(path);
    if (!bytes.includes(text)) continue;
    for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) {
      bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    }
    writeFileSync(path, bytes);
  }
  for (const name of readdirSync(join(folder, 'shards')).filter((one) => one !== 'group-0')) {
    rmSync(join(folder, 'shards', name, 'state'), { recursive: true });
  }
}

test('one node of three gives its data back, and goes on as a new cluster', async () => {
  const world = new NodeWorld(3);
  const { machine } = world;
  const [one, two] = [world.folder(1), world.folder(2)];
  const plan = (...folders: string[]) => planRecovery(machine, folders, signal);
  try {
    await world.startAll([1, 2, 3]);
    let client = await clientOf(world);
    await putAll(client, 'kept');
    for (let at = 0; at < 3; at++)
      await client.put(Buffer.from(`large${at}`), Buffer.alloc(2 * MiB));
    await caughtUp(world);
    assert.is(await outcome(plan(one)), 'LEVEL_LOCKED');
    await world.stop(1);
    await putAll(client, 'lost');
    const lostVersions = await versionsOf(client);
    const watcher = await clientOf(world);
    const running = watcher.watches.open({});
    await running.whenStarted();
    const { position } = running;
    await watcher.close();
    // The others get a directory with a higher revision than the survivor's.
    for (let turn = 0; turn < 8; turn++) {
      await world.change({ kind: turn % 2 === 0 ? 'remove' : 'keep', node: 3 });
    }
    await client.close();
    for (const node of [2, 3]) await world.stop(node);

    assert.is(await outcome(plan(one, two)), 'THEMIS_CONFIG_INVALID');
    assert.is(await outcome(plan(one, one)), 'THEMIS_FOLDER_INVALID');
    assert.is(await outcome(recoverCluster(machine, [`${one}-none`])), 'THEMIS_FOLDER_INVALID');
    renameSync(join(one, 'superblock'), join(world.root, 'superblock'));
    assert.is(await outcome(plan(one)), 'THEMIS_FOLDER_INVALID');
    renameSync(join(world.root, 'superblock'), join(one, 'superblock'));
    const { givenUp, entries, lostKeys } = await plan(one);
    assert.equal([givenUp.map(({ node }) => node), entries], [[2, 3], 23 - lostKeys.length]);
    const skipped: string[] = [];
    const backup = join(world.root, 'backup');
    await backUpStoppedNode(one, backup, { onLost: (key) => skipped.push(String(key)) });
    const copy = await open(backup);
    assert.equal([skipped, (await copy.keys().all()).length], [lostKeys, entries]);
    await copy.close();

    // The recovery fails at its last write of the file `node`.
    let writes = 0;
    const replace: typeof machine.files.replace = async (path, bytes) => {
      if (++writes === 3) throw new SystemError('EIO', 'write', path);
      await machine.files.replace(path, bytes);
    };
    const failing = { ...machine, files: { ...machine.files, replace } };
    assert.is(await outcome(recoverCluster(failing, [one])), 'THEMIS_IO');
    assert.is(await outcome(world.start(1)), 'THEMIS_FOLDER_INVALID');
    assert.ok((await plan(one)).shards.every(({ mayLoseWrites }) => mayLoseWrites));
    await recoverCluster(machine, [one]);
    assert.is(await outcome(plan(one, two)), 'THEMIS_FOLDER_FOREIGN');

    await world.startAll([1]);
    client = await clientOf(world);
    assert.equal(await valuesIn(client), ['kept']);
    assert.ok(Math.min(...(await versionsOf(client))) > Math.max(...lostVersions));
    const resumed = client.watches.open({}, { position });
    for (let turn = 0; turn < 5; turn++) await putAll(client, 'new');
    assert.is(await outcome(resumed.next()), 'THEMIS_REVISION_COMPACTED');
    for (const node of [2, 3]) rmSync(world.folder(node), { recursive: true });
    const nodes = await world.startAll([2, 3], {}, [1]);
    await world.until(() => nodes[0].status().groups.every(({ voters }) => voters.length === 3));
    assert.ok(nodes.slice(0, 2).every((node) => must(node.status().incarnation, 'joined') > 1));
    assert.equal(await valuesIn(client), ['new']);
    await client.close();
  } finally {
    await world.close();
  }
});

test('nodes that were given up and told to leave hold up no start', async () => {
  const world = new NodeWorld(3);
  try {
    await world.startAll([1, 2, 3]);
    for (const node of [1, 2, 3]) await world.stop(node);
    await recoverCluster(world.machine, [world.folder(1)]);
    await world.startAll([1]);
    for (const node of [2, 3]) await world.change({ kind: 'remove', node });
    await world.stop(1);
    const [first] = await world.startAll([1]);
    await world.startAll([4, 5], { peers: [first.address] });
    const states = () => first.status().nodes.map(({ state }) => state);
    await world.until(() => String(states()) === 'ACTIVE,LEFT,LEFT,ACTIVE,ACTIVE');
  } finally {
    await world.close();
  }
});

test('a recovered copy and the real nodes run side by side', () =>
  onSockets(3, async (addresses, [first, second]) => {
    const [real, copy] = [must(second, 'there are three'), join(temporaryFolder(), 'copy')];
    const { directory } = (first as NodeProcess).options;
    await first?.stop();
    cpSync(directory, copy, { recursive: true });
    await recoverCluster(nodeMachine(undefined), [copy]);
    const own = { certificates: null, engine: { computeThreads: 1 } };
    const nodes = [
      await startNode({ ...own, directory }),
      await startNode({ ...own, directory: copy, listen: '127.0.0.1:0' }),
    ];
    try {
      await Promise.all(nodes.map((node) => node.whenReady()));
      const rehearsed = must(nodes[1], 'there are two');
      const insecure = { insecure: true };
      const [db, drill] = await Promise.all([
        connect(addresses, insecure),
        connect(rehearsed.address, insecure),
      ]);
      await Promise.all([db.put('order', 'paid'), drill.put('order', 'drill')]);
      const moved = () => rehearsed.status().nodes[0]?.address === rehearsed.address;
      await until('the copy has its address', moved);
      assert.equal([await db.get('order'), await drill.get('order')], ['paid', 'drill']);
      const states = (node: RunningNode) => {
        return String(node.status().nodes.map(({ state, incarnation }) => state + incarnation));
      };
      assert.equal([real, rehearsed].map(states), [
        'ACTIVE1,ACTIVE1,ACTIVE1',
        'ACTIVE1,LOST2,LOST2',
      ]);
      const mixed = connect([...addresses, rehearsed.address], insecure);
      assert.is(await outcome(mixed), 'THEMIS_CLUSTER_FOREIGN');
      await Promise.all([db.close(), drill.close()]);
    } finally {
      await Promise.all(nodes.map((node) => node.stop()));
    }
  }));

test('folders of copies that were written separately are not recovered together', async () => {
  const world = new NodeWorld(3);
  const all = [1, 2, 3];
  const write = async (value: string): Promise<void> => {
    await world.startAll(all);
    const client = await clientOf(world);
    await putAll(client, value);
    await client.close();
    await caughtUp(world);
    for (const node of all) await world.stop(node);
  };
  try {
    await write('common');
    for (const node of all)
      cpSync(world.folder(node), join(world.root, `copy-${node}`), { recursive: true });
    await write('one');
    const forked = join(world.root, 'forked');
    renameSync(world.folder(1), forked);
    for (const node of all) {
      rmSync(world.folder(node), { recursive: true, force: true });
      renameSync(join(world.root, `copy-${node}`), world.folder(node));
    }
    await write('other');
    const folders = [forked, world.folder(2)];
    const refusal = await planRecovery(world.machine, folders, signal).catch(String);
    assert.match(String(refusal), `${forked} has other writes than ${world.folder(2)}`);
    assert.is(await outcome(recoverCluster(world.machine, folders)), 'THEMIS_FOLDER_FOREIGN');
  } finally {
    await world.close();
  }
});

for (const moment of ['logged', 'known', 'joined'] as const) {
  test(`a survivor finishes a split that it had only ${moment}`, async () => {
    const world = new NodeWorld(3);
    try {
      await world.startAll([1, 2, 3], { shards: 1 });
      let client = await clientOf(world);
      await putAll(client, 'kept');
      await client.close();
      await caughtUp(world);
      const before = join(world.root, 'before');
      cpSync(join(world.folder(3), 'node'), before);
      // A file in the place of its folder keeps a node from joining the new shard.
      for (const node of moment === 'joined' ? [1, 2] : [1, 2, 3]) {
        writeFileSync(join(world.folder(node), 'shards', 'group-2'), '');
      }
      await world.change({ kind: 'split', shard: 1 });
      await world.until(() => {
        const { shards, groups } = must(world.running.get(3), 'it runs').status();
        return (moment === 'joined' ? groups : shards).length === 3;
      });
      await caughtUp(world);
      for (const node of [1, 2, 3]) await world.stop(node);
      if (moment !== 'joined') rmSync(join(world.folder(3), 'shards', 'group-2'));
      if (moment === 'logged') cpSync(before, join(world.folder(3), 'node'));

      const plan = await planRecovery(world.machine, [world.folder(3)], signal);
      assert.is(plan.entries, keys.length);
      await recoverCluster(world.machine, [world.folder(3)]);
      const [node] = await world.startAll([3], { shards: undefined });
      assert.is(node.status().groups.length, 3);
      client = await clientOf(world);
      assert.equal(await valuesIn(client), ['kept']);
      await client.close();
    } finally {
      await world.close();
    }
  });
}

test('two nodes of five go on when they have every shard between them', async () => {
  const world = new NodeWorld(5);
  try {
    await world.startAll([1, 2, 3, 4, 5]);
    let client = await clientOf(world);
    await client.write(keys.map((key) => ({ type: 'put', key, value: Buffer.from('kept') })));
    await client.close();
    await caughtUp(world);
    for (const node of [1, 2, 3, 4, 5]) await world.stop(node);
    // Shard 1 is on nodes 2 to 4, and shard 2 on nodes 3 to 5.
    const moved = join(world.root, 'moved');
    renameSync(world.folder(5), moved);
    assert.is(await outcome(recoverCluster(world.machine, [moved])), 'THEMIS_UNAVAILABLE');
    // The first attempt ends when one of the folders has the new id.
    const { files } = world.machine;
    const replace: typeof files.replace = async (path, bytes) => {
      if (path === join(moved, 'node')) throw new SystemError('EIO', 'write', path);
      await files.replace(path, bytes);
    };
    const failing = { ...world.machine, files: { ...files, replace } };
    assert.is(await outcome(recoverCluster(failing, [world.folder(2), moved])), 'THEMIS_IO');
    await recoverCluster(world.machine, [world.folder(2), moved]);
    renameSync(moved, world.folder(5));
    const [node] = await world.startAll([2, 5]);
    client = await clientOf(world);
    assert.equal(await valuesIn(client), ['kept']);
    await world.until(() => node.status().groups.every(({ voters }) => voters.length === 2));
    await putAll(client, 'new');
    await client.close();
  } finally {
    await world.close();
  }
});

test('nodes that have all lost one record go on from the entry before it', async () => {
  const world = new NodeWorld(3);
  const folders = [1, 2, 3].map((node) => world.folder(node));
  try {
    await world.startAll([1, 2, 3]);
    let client = await clientOf(world);
    await putAll(client, 'kept');
    await putAll(client, 'damaged');
    for (const key of keys) await client.put(key, Buffer.from('behind it'));
    await caughtUp(world);
    await client.close();
    for (const node of [1, 2, 3]) await world.stop(node);
    for (const folder of folders) damageAll(folder, 'damaged');
    await recoverCluster(world.machine, folders);
    await world.startAll([1, 2, 3]);
    client = await clientOf(world);
    assert.equal(await valuesIn(client), ['kept']);
    await putAll(client, 'later');
    await world.until(() => {
      const groups = [...world.running.values()].flatMap((node) => node.status().groups);
      return groups.every(({ voters }) => voters.length === 3);
    });
    await caughtUp(world);
    await world.stop(1);
    assert.equal(await valuesIn(client), ['later']);
    await client.close();
  } finally {
    await world.close();
  }
});

test.run();
