/**
 * Replicas whose states are large: their snapshots are links, and other nodes are their spare copy.
 */
// long: it damages and copies states of real size
// real-time: three replicas with real threads repair LevelDB's files
import { existsSync, readdirSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../src/index.ts';
import { codeOf, MiB } from '../../src/runtime/base/index.ts';
import { openLevelStore } from '../../src/storage/state/index.ts';
import { hasAddon } from '../fixtures/addon.ts';
import { hasRepairedState } from '../fixtures/state-repairs.ts';
import { rotTable, tablesOf, wreckTable } from '../fixtures/table-damage.ts';
import { copyOf, keyAt, largeStore, load, readers, records, valueAt } from './large-state.ts';

const sound = hasAddon ? await largeStore({ replicas: 3 }) : '';
const nodes = [1, 2, 3];
const shardOf = (folder: string, node: number) => join(folder, `node-${node}/shards/group-1`);
const stateOf = (folder: string, node: number) => join(shardOf(folder, node), 'state');

function testAddon(title: string, run: () => Promise<void>): void {
  if (!title.includes(process.argv[2] ?? '')) return;
  test(title, async () => (hasAddon ? run() : console.log(`skip: ${title}: needs the addon`)));
}

async function readAll(db: Themis): Promise<void> {
  for (const read of Object.values(readers)) await read(db, records);
}

async function whenAllCount(db: Themis): Promise<void> {
  while ((await db.health()).mayFail < 1) await setTimeout(20);
}

testAddon('every replica has one linked snapshot, without parity across tables', async () => {
  for (const node of nodes) {
    const snapshots = join(shardOf(sound, node), 'snapshots');
    const [name = '', ...others] = readdirSync(snapshots);
    assert.match(name, /\.linked$/);
    assert.equal(others, []);
    assert.not.match(readdirSync(join(snapshots, name)).join(), 'parity');
  }
});

testAddon('rot at all nodes, and all their states deleted, cost no call', async () => {
  for (const damage of [
    (state: string) => tablesOf(state).map((table) => rotTable(table)),
    (state: string) => rmSync(state, { recursive: true }),
  ]) {
    const folder = copyOf(sound);
    for (const node of nodes) damage(stateOf(folder, node));
    const db = await open(folder);
    await readAll(db);
    await db.close();
  }
});

for (const [name, read] of Object.entries(readers)) {
  testAddon(`${name} passes destroyed tables at the leader, whichever node leads`, async () => {
    const folder = copyOf(sound);
    const db = await open(folder);
    await whenAllCount(db);
    const leader = (await db.health()).groups.find(({ group }) => group === 1)?.leader ?? 0;
    for (const table of tablesOf(stateOf(folder, leader))) wreckTable(table);
    // A scan ends with the replica that it reads, as when that node is lost.
    await read(db, records).catch((error: unknown) => {
      assert.ok(name !== 'get' && codeOf(error) === 'THEMIS_UNAVAILABLE', String(error));
      return read(db, records);
    });
    while (!(await hasRepairedState(db))) await setTimeout(20);
    await db.close();
  });
}

testAddon('a start with a destroyed table costs a node that replica alone', async () => {
  const folder = copyOf(await largeStore({ replicas: 3, shards: 2 }));
  for (const node of [1, 2]) {
    const state = join(folder, `node-${node}/shards/group-${node}/state`);
    for (const table of tablesOf(state)) truncateSync(table);
  }
  // The first open may end before the snapshots have arrived.
  await (await open(folder)).close();
  const db = await open(folder);
  await readAll(db);
  while (/being restored/.test((await db.health()).findings.join())) await setTimeout(20);
  await whenAllCount(db);
  await db.close();
  for (const node of nodes) assert.not.ok(existsSync(join(folder, `node-${node}/lost`)));
});

testAddon('a node that lost its folder gets a copy, while links replace the snapshot', async () => {
  const folder = copyOf(sound);
  for (const node of nodes) {
    rmSync(join(folder, `node-${node}`), { recursive: true });
    const db = await open(folder, { snapshotLogBytes: 4 * MiB });
    await load(db, 0, 3_000);
    await whenAllCount(db);
    await db.close();
  }
  const db = await open(folder);
  await readAll(db);
  await db.close();
});

testAddon('a record that one replica lost is found by the hashes, and comes back', async () => {
  const folder = copyOf(sound);
  // Not a late record: a follower may have closed before it applied that, and then replays it.
  const number = 1_000;
  const lost = Buffer.from(keyAt(number));
  const state = await openLevelStore(stateOf(folder, 2));
  assert.ok(await state.get(lost));
  const batch = state.batch();
  batch.delete(lost);
  await state.write(batch, { sync: true });
  await state.close();
  const db = await open(folder, { snapshotLogBytes: 4 * MiB });
  // A pass is due whenever the log has grown by twice the state's size. One that leaves a slow
  // replica out is otherwise repeated only after an hour, so the writes go on.
  for (let rounds = 0; !/^themis_state_divergences_total 1$/m.test(await db.metrics()); rounds++) {
    assert.ok(rounds < 3_000, 'a comparison finds the difference');
    await Promise.all([load(db, 0, rounds < 30 ? number : 100), setTimeout(100)]);
  }
  while (!(await hasRepairedState(db))) await setTimeout(20);
  while ((await db.health()).verdict !== 'healthy') await setTimeout(20);
  await db.close();
  const repaired = await openLevelStore(stateOf(folder, 2));
  assert.ok((await repaired.get(lost))?.includes(valueAt(number)));
  await repaired.close();
});

test.run();
