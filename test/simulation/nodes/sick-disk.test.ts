/** A node's slow or hung disk is named, loses the lead, and holds up no large value. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.
import assert from 'node:assert/strict';
import { test } from 'uvu';
import type { NodeProcess } from '../../../src/cluster/member/start/node-process.ts';
import { MiB, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { DirectedCluster } from './directed-cluster.ts';
import type { SimMachine } from './sim-machine.ts';

const backendOf = ({ node }: SimMachine) =>
  must((node as NodeProcess).engine, 'it runs').node.backend;
const numberOf = ({ node }: SimMachine) => must(node, 'it runs').status().node;
const healthOf = (cluster: DirectedCluster) => {
  return cluster.wait(must(cluster.leaderOf(1).node, 'it runs').health());
};

/** Its device ends no read and no write. */
function hangDevice(machine: SimMachine): void {
  const { blobCompute } = backendOf(machine);
  const { run } = blobCompute;
  blobCompute.run = (task, ...rest) => {
    const isRead = task === 'read-back' || task === 'read-pieces';
    return isRead ? new Promise(() => undefined) : run(task, ...rest);
  };
  must(machine.fragments?.opened, 'it has fragments').append = () => undefined;
}

test('a leader whose reads hang hands over, and is named until they end', () => {
  const script = (cluster: DirectedCluster): void => {
    const sick = cluster.leaderOf(1);
    const end = backendOf(sick).disk.lane('reads of tables').begin();
    cluster.pass(limits.hungCallMs + 3_000);
    assert.ok(![0, 1].some((shard) => cluster.leaderOf(shard) === sick), 'it leads nothing');
    const finding = `Node ${numberOf(sick)}: its disk hangs: reads of tables do not end.`;
    assert.deepEqual(healthOf(cluster).findings, [finding]);
    end();
    cluster.pass(limits.slowDiskMs + 1_000);
    assert.deepEqual(healthOf(cluster).findings, []);
    assert.match(healthOf(cluster).caveats.join(), /its disk is slow/);
  };
  return DirectedCluster.with(1, script, {}, { layout: { shards: 1 } });
});

test('health names a slow disk, and only its own node may stop', () => {
  const script = (cluster: DirectedCluster): void => {
    const slow = must(
      cluster.machines.find((one) => one !== cluster.leaderOf(1)),
      'a node follows',
    );
    const ofDisks = () => healthOf(cluster).caveats.filter((text) => text.includes('its disk'));
    slow.slowDown(450);
    for (let puts = 0; ofDisks().length === 0; puts++) {
      assert.ok(puts < 100, 'the disk is named');
      cluster.wait(cluster.db.put('key', 'value'));
      cluster.pass(1_000);
    }
    const number = numberOf(slow);
    assert.deepEqual(ofDisks(), [`Node ${number}: its disk is slow: writes of the log end late.`]);
    for (const { node, whyNotStop } of healthOf(cluster).nodes) {
      if (node === number) assert.equal(whyNotStop, null);
      else assert.match(`${whyNotStop}`, new RegExp(`wait for the slow disk of node ${number}`));
    }
  };
  return DirectedCluster.with(1, script, {}, { layout: { shards: 1 } });
});

// Three nodes keep copies, and four a code whose every fragment a write needs.
for (const [nodes, role] of [
  [3, 'leader'],
  [4, 'follower'],
] as const) {
  test(`large values pass the hung device of a ${role} among ${nodes} nodes`, () => {
    const script = (cluster: DirectedCluster): void => {
      const store = must(cluster.client.store, 'it is connected');
      const entryOf = (at: number, bytes: number) => {
        const value = Buffer.alloc(bytes);
        cluster.run.random.stream(`value ${at}`).fill(value);
        return [Buffer.of(at), value] as const;
      };
      const old = [1, 2, 3, 4].map((at) => entryOf(at, MiB + 1));
      const fresh = [entryOf(5, 17 * MiB), ...[6, 7, 8].map((at) => entryOf(at, MiB + 1))];
      const putAll = (all: typeof old) =>
        cluster.wait(Promise.all(all.map((one) => store.put(...one))));
      const checkAll = (all: typeof old): void => {
        const read = cluster.wait(Promise.all(all.map(([key]) => store.get(key))));
        assert.ok(all.every(([, value], at) => read[at]?.equals(value)));
      };
      putAll(old);
      const leader = cluster.leaderOf(1);
      const sick = cluster.machines.find((one) => (one === leader) === (role === 'leader'));
      hangDevice(must(sick, 'it has that role'));
      const beganMs = cluster.nowMs;
      checkAll(old);
      assert.ok(cluster.nowMs - beganMs < 1_000, `the gets took ${cluster.nowMs - beganMs} ms`);
      putAll(fresh);
      checkAll(fresh);
      assert.ok(cluster.nowMs - beganMs < 5_000, `all took ${cluster.nowMs - beganMs} ms`);
      cluster.pass(limits.hungCallMs);
      assert.match(healthOf(cluster).findings.join(), /its disk hangs: reads of large values/);
    };
    return DirectedCluster.with(1, script, {}, { layout: { nodes, shards: 1 } });
  });
}

test('repairs that wait for a hung follower hold up no get, and its node may stop', () => {
  const script = (cluster: DirectedCluster): void => {
    const store = must(cluster.client.store, 'it is connected');
    const value = Buffer.alloc(limits.blobStripeBytes);
    cluster.run.random.stream('value').fill(value);
    cluster.wait(store.put(Buffer.of(0), value));
    const leaders = [1, 2, 3, 4].map((shard) => cluster.leaderOf(shard));
    const sick = must(
      cluster.machines.find((one) => !leaders.includes(one)),
      'a node follows',
    );
    const { deviceThreads } = backendOf(sick);
    deviceThreads.run = () => new Promise(() => undefined);
    for (let key = 1; key <= 10; key++) cluster.wait(store.put(Buffer.of(key), value));
    cluster.pass(3_000);
    const beganMs = cluster.nowMs;
    assert.ok(cluster.wait(store.get(Buffer.of(0)))?.equals(value));
    assert.ok(cluster.nowMs - beganMs < 1_000, `the get took ${cluster.nowMs - beganMs} ms`);
    cluster.pass(limits.blobWriteMs);
    const { nodes } = healthOf(cluster);
    const mayStop = nodes.flatMap(({ node, whyNotStop }) => (whyNotStop === null ? node : []));
    assert.deepEqual(mayStop, [numberOf(sick)]);
  };
  return DirectedCluster.with(1, script, {}, { layout: { shards: 4 } });
});

test.run();
