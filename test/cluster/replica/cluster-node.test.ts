/** Node folders on a real disk that are lost, damaged, copied or swapped while a cluster is closed. */
// long: each case founds a cluster on a real disk
import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import { openClusterOn } from '../../../src/cluster/member/embedded/open-cluster.ts';
import { codeOf, MiB, messageOf } from '../../../src/runtime/base/index.ts';
import {
  planMemory,
  type ThemisOptions,
  validateOptions,
} from '../../../src/runtime/config/index.ts';
import { createClusterBackends } from '../../../src/store/core/backend/backend-node.ts';
import { rejoins } from '../../fixtures/state-repairs.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const bytes = (text: string): Buffer => Buffer.from(text);

function openIn(location: string, options: ThemisOptions = {}): Promise<ClusterStore> {
  const threads = { computeThreads: 1, deviceThreads: 1 };
  return openClusterOn(
    createClusterBackends({
      kernel: undefined,
      coder: undefined,
      ...threads,
      memory: planMemory(validateOptions('node')),
    }),
    validateOptions(location, { replicas: 3, segmentBytes: MiB, ...options }),
  );
}

async function fill(store: ClusterStore, from: number, count: number): Promise<void> {
  const keys = Array.from({ length: count }, (_, i) => `k${from + i}`);
  await Promise.all(keys.map((key) => store.put(bytes(key), bytes(`v-${key}`))));
}

async function missing(store: ClusterStore, count: number): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, i) => `k${i}`);
  const values = await store.getMany(keys.map(bytes));
  return keys.filter((key, i) => String(values[i]) !== `v-${key}`);
}

/** A closed cluster with keys k0 to k(count - 1) on every node. */
async function closedCluster(count: number): Promise<string> {
  const location = temporaryFolder();
  const store = await openIn(location);
  await fill(store, 0, count);
  await whole(store);
  await store.close();
  return location;
}

/** Lets time pass until all replicas of all groups are voters that have everything. */
async function whole(store: ClusterStore): Promise<void> {
  for (;;) {
    const groups = store.status().groups ?? [];
    const replicas = groups.flatMap((group) => group.replicas);
    const isWhole = replicas.every(({ role, lag }) => lag === 0 && /leader|follower/.test(role));
    if (isWhole) return;
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Changes bytes in the middle of each file of a folder, where something was written. */
function damage(folder: string): void {
  for (const name of readdirSync(folder)) {
    const path = join(folder, name);
    const content = readFileSync(path);
    for (let at = 4_200; at < 40_000 && at < content.length; at += 64) content[at] = 0x5a;
    writeFileSync(path, content);
  }
}

function removeAllBut(folder: string, ...kept: readonly string[]): void {
  for (const name of readdirSync(folder)) {
    if (!kept.includes(name)) rmSync(join(folder, name), { recursive: true });
  }
}

test('a node whose folder is gone or damaged comes back as a new member', async () => {
  const location = await closedCluster(200);
  const node = (n: number): string => join(location, `node-${n}`);
  const losses: [number, string, () => void][] = [
    [1, 'its folder is removed', () => rmSync(node(1), { recursive: true })],
    [2, 'only its identity is left', () => removeAllBut(node(2), 'identity', 'node')],
    [3, 'its log is damaged', () => damage(join(node(3), 'log'))],
    [1, 'its file node is removed', () => rmSync(join(node(1), 'node'))],
  ];
  let keys = 200;
  for (const [n, what, lose] of losses) {
    lose();
    const store = await openIn(location);
    assert.equal(await missing(store, keys), [], what);
    await fill(store, keys, 50);
    keys += 50;
    await whole(store);
    const replica = store.status().groups?.[1]?.replicas[n - 1];
    assert.ok((replica?.incarnation ?? 0) > 1 || what.includes('damaged'), what);
    assert.equal(await missing(store, keys), [], what);
    await store.close();
  }
});

test('a state that is gone is made again from the log', async () => {
  const location = await closedCluster(100);
  for (const n of [1, 2, 3]) {
    rmSync(join(location, `node-${n}`, 'shards', 'group-1', 'state'), { recursive: true });
  }
  const store = await openIn(location);
  assert.equal(await missing(store, 100), []);
  await store.close();
});

test('a copy of a peer, and a node of another cluster, are refused by name', async () => {
  const location = await closedCluster(10);
  const other = await closedCluster(10);
  for (const source of [join(location, 'node-1'), join(other, 'node-2')]) {
    const own = join(location, 'node-2');
    cpSync(own, `${own}.kept`, { recursive: true });
    rmSync(own, { recursive: true });
    cpSync(source, own, { recursive: true });
    const error: unknown = await openIn(location).catch((caught) => caught);
    assert.is(codeOf(error), 'THEMIS_FOLDER_FOREIGN');
    rmSync(own, { recursive: true });
    cpSync(`${own}.kept`, own, { recursive: true });
    rmSync(`${own}.kept`, { recursive: true });
  }
  const store = await openIn(location);
  assert.equal(await missing(store, 10), []);
  await store.close();
});

test('files of an older incarnation are set aside, and the node joins anew', async () => {
  const location = await closedCluster(20);
  const own = join(location, 'node-2');
  cpSync(own, join(location, 'old'), { recursive: true });
  rmSync(own, { recursive: true });
  const first = await openIn(location);
  await whole(first);
  await first.close();
  rmSync(own, { recursive: true });
  cpSync(join(location, 'old'), own, { recursive: true });
  rmSync(join(location, 'old'), { recursive: true });
  const store = await openIn(location);
  await whole(store);
  assert.is(store.status().groups?.[1]?.replicas[1]?.incarnation, 3);
  assert.ok(existsSync(join(own, 'lost', '1', 'superblock')), 'what was there is kept');
  assert.match((await rejoins(store)).join(), /node-2: the node starts empty/);
  await store.close();
});

test("yesterday's files of one node are noticed, of all nodes are taken", async () => {
  const location = await closedCluster(20);
  const backup = `${location}.yesterday`;
  cpSync(location, backup, { recursive: true });
  const restore = (...names: string[]): void => {
    for (const name of names) {
      rmSync(join(location, name), { recursive: true });
      cpSync(join(backup, name), join(location, name), { recursive: true });
    }
  };
  const second = await openIn(location);
  await fill(second, 20, 20);
  await second.close();
  restore('node-1');
  const third = await openIn(location);
  assert.equal(await missing(third, 40), []);
  assert.match((await rejoins(third)).join(), /node-1: .*an older copy, of start/);
  await whole(third);
  await third.close();
  restore('node-2', 'node-3');
  const error: unknown = await openIn(location).catch((caught) => caught);
  assert.is(codeOf(error), 'THEMIS_UNAVAILABLE');
  assert.match(messageOf(error), /2 of 3 nodes are lost.*older copy.*older copy/);
  restore('node-1', 'cluster');
  const yesterday = await openIn(location);
  assert.equal(await missing(yesterday, 20), []);
  assert.is(await yesterday.get(bytes('k20')), undefined);
  assert.equal(yesterday.health().findings, []);
  await yesterday.close();
  rmSync(backup, { recursive: true });
});

test('a drive that is gone is done without, one that lost its files is used again', async () => {
  const location = await closedCluster(20);
  const own = join(location, 'node-3');
  const drive = `${location}.drive`;
  renameSync(own, drive);
  // The drive is not there.
  symlinkSync(join(drive, 'missing'), own);
  const without = await openIn(location);
  await fill(without, 20, 20);
  assert.match(without.health().findings.join(), /Node 3 takes no part/);
  await without.close();
  rmSync(own);
  symlinkSync(drive, own);
  const back = await openIn(location);
  await whole(back);
  assert.is(back.status().groups?.[1]?.replicas[2]?.incarnation, 1, 'it only lagged behind');
  await back.close();
  removeAllBut(drive);
  const empty = await openIn(location);
  await whole(empty);
  assert.equal(await missing(empty, 40), []);
  await empty.close();
  assert.ok(existsSync(join(drive, 'node')), 'it lies on its drive again');
  rmSync(drive, { recursive: true });
});

test('a lost majority is refused, and unsafe-recover goes on and says so', async () => {
  const location = await closedCluster(50);
  for (const n of [1, 3]) rmSync(join(location, `node-${n}`), { recursive: true });
  const error: unknown = await openIn(location).catch((caught) => caught);
  assert.is(codeOf(error), 'THEMIS_UNAVAILABLE');
  assert.match(messageOf(error), /node 1: its folder is missing; node 3/);
  const store = await openIn(location, { recovery: 'unsafe-recover' });
  assert.equal(await missing(store, 50), []);
  assert.match(
    store.health().findings.join(),
    /A majority was lost: group 1 goes on from what node 2/,
  );
  const request = {
    kind: 'acquire',
    name: 'job',
    id: 'a',
    holder: 'a',
    ttlMs: 100,
    waitMs: 0,
  } as const;
  const grant = await store.arbitration.ask(request);
  assert.ok(grant.kind === 'held' && grant.token > 2 ** 40, 'above all tokens of the lost logs');
  await store.arbitration.ask({ kind: 'withdraw', name: 'job', id: 'a' });
  await fill(store, 50, 10);
  await whole(store);
  await store.close();
  rmSync(join(location, 'node-2'), { recursive: true });
  const again = await openIn(location);
  assert.equal(await missing(again, 60), [], 'the others are whole members again');
  await again.close();
});

test('the file cluster is written again from what the members know', async () => {
  const location = await closedCluster(10);
  rmSync(join(location, 'cluster'));
  const store = await openIn(location);
  assert.equal(await missing(store, 10), []);
  assert.match(store.health().findings.join(), /The file cluster was lost/);
  await store.close();
});

test.run();
