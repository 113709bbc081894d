/** Reads that followers witness, at leaders that are cut off or deposed. */
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { must } from '../../../src/runtime/base/index.js';
import { loadKernel } from '../../../src/runtime/kernel/index.js';
import { DirectedCluster } from './directed-cluster.js';
import { SimClientProcess } from './sim-client-process.js';
import type { SimMachine } from './sim-machine.js';

const { kernel } = loadKernel();
const withOneShard = (script: (cluster: DirectedCluster) => void) =>
  DirectedCluster.with(1, script, {}, { layout: { shards: 1 } });

/** Cuts the leader off from its followers, once the client has witnesses. */
function isolateLeader(cluster: DirectedCluster, prepare = () => undefined): SimMachine {
  const leader = cluster.leaderOf(1);
  const followers = cluster.machines.filter((one) => one !== leader).map(({ address }) => address);
  // The followers win each race, and are never late.
  cluster.land.delay(leader.address, cluster.client.name, 5);
  for (let reads = 0; reads < 20; reads++) cluster.wait(cluster.db.get('key'));
  prepare();
  for (const follower of followers) {
    cluster.land.cut(leader.address, follower);
    cluster.land.cut(follower, leader.address);
  }
  return leader;
}

function secondClient(cluster: DirectedCluster) {
  const { land, machines, run } = cluster;
  const { scheduler, note, fail } = run;
  const places = machines.map(({ address }) => address);
  const own = { name: 'writer', places, kernel, random: run.random.stream('writer') };
  const client = new SimClientProcess({ ...own, scheduler, land, note, fail, lost: () => null });
  run.until(10_000, 'it connects', () => (client.store === null ? 'it does not' : null));
  return must(client.store, 'it is connected');
}

const reads = {
  get: ({ db }: DirectedCluster, key: string) => db.get(key),
  getEntry: async ({ db }: DirectedCluster, key: string) => (await db.getEntry(key))?.value,
};

for (const [name, read] of Object.entries(reads)) {
  test(`${name} does not return the value of a deposed leader`, () =>
    withOneShard((cluster) => {
      const writer = secondClient(cluster);
      const put = (value: string) => writer.put(Buffer.from('key'), Buffer.from(value));
      cluster.wait(put('old'));
      const leader = isolateLeader(cluster);
      // The pause hides the election from the leader. The calls keep the connections open.
      cluster.pause(leader, 1_500);
      const resumesMs = cluster.nowMs + 1_500;
      const { services } = must(cluster.client.store?.leaders[0], 'there is a shard');
      const written = put('new');
      while (cluster.nowMs < resumesMs - 100) {
        for (const service of services) service.promised().catch(cluster.run.fail);
        cluster.pass(100);
      }
      cluster.wait(written);
      cluster.pass(Math.max(0, resumesMs - cluster.nowMs - 10));
      assert.equal(cluster.wait(read(cluster, 'key')), 'new');
    }));

  test(`${name} needs no round of the leader, except for a value that has expired`, () =>
    withOneShard((cluster) => {
      cluster.wait(cluster.db.put('key', 'value'));
      isolateLeader(cluster, () => void cluster.wait(cluster.db.put('brief', '1', { ttlMs: 50 })));
      cluster.pass(60);
      const answered: unknown[] = [];
      const both = ['key', 'brief'].map(async (key) => answered.push(await read(cluster, key)));
      cluster.pass(50);
      assert.deepEqual(answered, ['value']);
      cluster.wait(Promise.all(both));
      assert.deepEqual(answered, ['value', undefined]);
    }));
}

test.run();
