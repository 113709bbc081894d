/** Copies of the folder of a running node, which lack what it accepted since. */
// long: each case founds a cluster and copies its folders
// real-time: it copies the real folders of running nodes

import { renameSync, rmSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { featureLevel } from '../../../src/protocols/metadata/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { clientOf } from '../../api/server/client-of.ts';
import { ManualClock } from '../../doubles/index.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

/** Lets another node know what this one says of itself, as they do once a second. */
async function tell({ land, peers }: NodeWorld, from: number, to: number): Promise<void> {
  const links = land.links();
  const callsOf = (node: number) => links.callsOf(must(peers[node - 1], 'there is such a node'));
  const nobody = {
    address: 'nobody',
    zone: '',
    plan: null,
    heard: [],
    led: [],
    fragments: 0,
    featureLevel,
  };
  const said = await callsOf(from).introduce({ ...nobody, membership: null });
  await callsOf(to).introduce(said);
  await links.close();
}

test('a copy of a running node is not used in its place, and a crash is no copy', async () => {
  const world = new NodeWorld(3);
  try {
    await replaceByCopies(world);
  } finally {
    await world.close();
  }
});

test('a copy from the time when a node was alone ends when the others appear', async () => {
  const world = new NodeWorld(1);
  try {
    await world.startAll([1]);
    await world.stop(1);
    world.copy(1, 'alone');
    const [, , third] = await world.startAll([1, 2, 3]);
    await world.until(
      () => third?.status().groups.every(({ voters }) => voters.length === 3) === true,
    );
    const client = await clientOf(world);
    await client.put(Buffer.from('later'), Buffer.from('1'));
    await client.close();
    for (const node of [1, 2, 3]) await world.stop(node);
    rmSync(world.folder(1), { recursive: true });
    renameSync(`${world.root}/alone`, world.folder(1));
    const [copy] = await world.startAll([1]);
    await world.startAll([2, 3]);
    assert.is((await copy.whenStopped())?.code, 'THEMIS_INCARNATION_STALE');
    await world.stop(1);
    const [again] = await world.startAll([1]);
    assert.is(again.status().incarnation, 2);
    const reader = await clientOf(world);
    assert.is(String(await reader.get(Buffer.from('later'))), '1');
    await reader.close();
  } finally {
    await world.close();
  }
});

test('a copy that waits for its node to end does not go on as that node', async () => {
  const world = new NodeWorld(3);
  try {
    await world.startAll([1, 2, 3]);
    world.copy(2, 'n9');
    await write(world);
    // It waits by its own clock, however busy this machine is.
    const clock = new ManualClock();
    const copy = await world.start(9, {}, clock);
    await world.until(() => copy.checks().some(({ why }) => why.includes('another process')));
    await world.stop(2);
    clock.advance(limits.gossipMs + 1);
    await copy.whenReady();
    assert.is(copy.status().node, 2);
    assert.is(copy.status().incarnation, 2);
  } finally {
    await world.close();
  }
});

test('a copy does not take the place of a node that joined later and has no replicas', async () => {
  const world = new NodeWorld(3);
  try {
    await world.startAll([1, 2, 3]);
    const [joined] = await world.startAll([4], { peers: world.peers });
    for (const name of ['n8', 'n9']) world.copy(4, name);
    // The second one has to ask for a new name, as its folder is damaged.
    rmSync(`${world.folder(9)}/superblock`);
    for (const node of [8, 9]) {
      const copy = await world.start(node);
      const outcome = await copy.whenReady().then(() => 'it serves', codeOf);
      assert.is(outcome, 'LEVEL_LOCKED');
      world.running.delete(node);
    }
    assert.equal([joined.phase, joined.status().incarnation], ['ready', 1]);
  } finally {
    await world.close();
  }
});

async function replaceByCopies(world: NodeWorld): Promise<void> {
  await world.startAll([1, 2, 3]);
  world.copy(2, 'copy');
  await write(world);
  await tell(world, 2, 1);
  await world.stop(2);
  // No start in between: the boot number of the copy is the newest.
  rmSync(world.folder(2), { recursive: true });
  renameSync(`${world.root}/copy`, world.folder(2));
  const [copy] = await world.startAll([2]);
  assert.is(copy.status().incarnation, 2);
  await write(world);
  await tell(world, 2, 1);
  await world.stop(2);
  const [restarted] = await world.startAll([2]);
  assert.is(restarted.status().incarnation, 2);
}

async function write(world: NodeWorld): Promise<void> {
  const client = await clientOf(world);
  for (let i = 0; i < 20; i++) await client.put(Buffer.from(`k${i}`), Buffer.from('v'));
  await client.close();
}

test.run();
