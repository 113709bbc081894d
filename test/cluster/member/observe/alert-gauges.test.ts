/** The series that alerts need are there, and right, after a restart. */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { hasRepairedState } from '../../../fixtures/state-repairs.ts';
import { NodeWorld } from '../../../worlds/nodes.ts';

async function afterStop(check: (world: NodeWorld) => Promise<void>): Promise<void> {
  const release = keepProcessAlive();
  const world = new NodeWorld(3);
  world.isObserved = true;
  try {
    const nodes = await world.startAll([1, 2, 3]);
    await world.until(() => nodes.every((node) => node.checks().every(({ isWell }) => isWell)));
    for (const node of [1, 2, 3]) await world.stop(node);
    await check(world);
  } finally {
    await world.close().finally(release);
  }
}

test('a node without a majority, or with an empty folder, shows `failed` and its disk', () =>
  afterStop(async (world) => {
    rmSync(world.folder(2), { recursive: true });
    for (const number of [1, 2]) {
      const text = await (await world.start(number)).metrics();
      assert.match(text, /^themis_health_verdict 2$/m);
      assert.match(text, /^themis_health_nodes_may_fail 0$/m);
      assert.match(text, /^themis_disk_free_bytes \d+$/m);
    }
  }));

test('a state that is rebuilt at the start is counted', () =>
  afterStop(async (world) => {
    const state = join(world.folder(3), 'shards/group-1/state');
    for (const name of readdirSync(state).filter((one) => one.startsWith('MANIFEST'))) {
      writeFileSync(join(state, name), Buffer.alloc(64, 7));
    }
    const [node] = await world.startAll([3, 1, 2]);
    assert.ok(await hasRepairedState(node));
    assert.match(await node.metrics(), /^themis_state_rebuilds_total 1$/m);
  }));

test('a zone that holds a majority has its series at 1', () =>
  afterStop(async (world) => {
    const first = await world.start(1, { zone: 'east' });
    await world.start(2, { zone: 'east' });
    await world.start(3, { zone: 'west' });
    const series = async () =>
      (await first.metrics()).match(/(?<=^themis_health_zone_critical).*/gm);
    const expected = ['{zone="east"} 1', '{zone="west"} 0'];
    while (`${await series()}` !== `${expected}`) await new Promise(setImmediate);
    await world.stop(2);
    await world.start(2, { zone: 'north' });
    while ((await series())?.length !== 3) await new Promise(setImmediate);
    assert.equal(await series(), ['{zone="east"} 0', '{zone="north"} 0', '{zone="west"} 0']);
  }));

test.run();
