/** Each change of the members ends while every disk is slow, and takes effect once. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.
import assert from 'node:assert/strict';
import { test } from 'uvu';
import type { NodeStatus } from '../../../src/cluster/member/index.ts';
import type { ClusterChange } from '../../../src/protocols/metadata/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { location } from '../engine/engine-disk.ts';
import { DirectedCluster } from './directed-cluster.ts';
import type { SimMachine } from './sim-machine.ts';
import { whyNotVoters } from './whole-nodes.ts';

const patienceMs = 600_000;
const layout = { shards: 1 };

function follower(cluster: DirectedCluster): SimMachine {
  const leaders = [0, 1].map((shard) => cluster.leaderOf(shard));
  return must(
    cluster.machines.find((one) => !leaders.includes(one)),
    'two groups have two leaders at most',
  );
}

/** The answer may be late, and the change is then not repeated, as `themis` advises. */
function ask(cluster: DirectedCluster, change: ClusterChange): void {
  const outcome = cluster.wait(cluster.change(change).then(() => 'done', codeOf));
  assert.match(`${outcome}`, /done|THEMIS_DEADLINE_EXCEEDED|THEMIS_OUTCOME_UNKNOWN/);
}

function untilDirectory(cluster: DirectedCluster, isDone: (status: NodeStatus) => boolean): void {
  const sees = ({ node }: SimMachine) => node !== null && isDone(node.status());
  cluster.run.until(patienceMs, 'the change ends', () =>
    cluster.machines.every(sees) ? null : 'it runs',
  );
}

/** Adds a node whose disk is as slow as the others, and returns its number. */
function grown(cluster: DirectedCluster, slowness: number): number {
  const machine = cluster.addMachine();
  machine.slowDown(slowness);
  cluster.run.until(patienceMs, 'all nodes vote', () => whyNotVoters(cluster.machines));
  return must(machine.node, 'it runs').status().node ?? 0;
}

/** Returns the incarnations of the nodes afterwards, sorted. */
type Change = (cluster: DirectedCluster, slowness: number) => number[];

const changes: Record<string, Change> = {
  'a node is replaced': (cluster) => {
    const machine = follower(cluster);
    machine.end('killed');
    machine.disk.remove(location);
    machine.healing.retired();
    machine.start();
    return [1, 1, 2];
  },
  'a node is added': (cluster) => {
    cluster.addMachine();
    return [1, 1, 1, 1];
  },
  'a leader restarts': (cluster) => {
    const machine = cluster.leaderOf(0);
    machine.end('killed');
    machine.start();
    return [1, 1, 1];
  },
};

const copies: Record<string, Change> = {
  'a replica is moved': (cluster, slowness) => {
    const to = grown(cluster, slowness);
    const from = must(cluster.leaderOf(1).node, 'it runs').status().node ?? 0;
    ask(cluster, { kind: 'move', shard: 1, from, to });
    untilDirectory(
      cluster,
      ({ shards }) => !shards.some((one) => one.shard === 1 && one.members.includes(from)),
    );
    return [1, 1, 1, 1];
  },
  'a node is removed': (cluster, slowness) => {
    const node = must(cluster.leaderOf(1).node, 'it runs').status().node ?? 0;
    grown(cluster, slowness);
    ask(cluster, { kind: 'remove', node });
    untilDirectory(cluster, ({ shards }) => !shards.some(({ members }) => members.includes(node)));
    return [1, 1, 1, 1];
  },
  'a shard is split': (cluster) => {
    ask(cluster, { kind: 'split', shard: 1 });
    const hasEnded = ({ events }: SimMachine) =>
      events.some(({ event }) => event === 'split ended');
    cluster.run.until(patienceMs, 'the split ends', () =>
      cluster.machines.some(hasEnded) ? null : 'it runs',
    );
    return [1, 1, 1];
  },
};

for (const [syncMsMax, all] of [
  [1_500, { ...changes, ...copies }],
  [8_000, changes],
] as const) {
  for (const [name, change] of Object.entries(all)) {
    test(`${name} beside syncs of up to ${syncMsMax} ms`, () => {
      const script = (cluster: DirectedCluster): void => {
        const { machines, run } = cluster;
        const keys = Array.from({ length: 2_000 }, (_, at) => `key ${at}`);
        if (name in copies)
          cluster.wait(cluster.db.batch(keys.map((key) => ({ type: 'put', key, value: key }))));
        for (const machine of machines) machine.slowDown(syncMsMax / 2);
        const wanted = change(cluster, syncMsMax / 2);
        run.until(patienceMs, 'all nodes vote', () => whyNotVoters(machines));
        const { nodes } = must(cluster.leaderOf(0).node, 'it runs').status();
        assert.deepEqual(nodes.map(({ incarnation }) => incarnation).sort(), wanted);
      };
      return DirectedCluster.with(1, script, {}, { layout });
    });
  }
}

test.run();
