/** Leaders stay on a slow host, are replaced at once after a kill, and say why they were lost. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.
import assert from 'node:assert/strict';
import { test } from 'uvu';
import type { NodeProcess } from '../../../src/cluster/member/start/node-process.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { DirectedCluster } from './directed-cluster.ts';
import type { SimMachine } from './sim-machine.ts';

const keys = Array.from({ length: 8 }, (_, at) => `key${'s'.repeat(at)}`);

/** Returns a function for the cause of the node's next event `leader lost` of shard 1. */
function nextCause(machine: SimMachine): () => unknown {
  const seen = machine.events.length;
  return () => {
    const lost = machine.events.slice(seen).filter(({ event }) => event === 'leader lost');
    return lost.find(({ details }) => details['shard'] === 1)?.details['cause'];
  };
}

/** Stops each node for up to 400 ms at a time, 85 % of the time. */
function throttle(cluster: DirectedCluster, forMs: number): void {
  const { scheduler, random } = cluster.run;
  const endMs = cluster.nowMs + forMs;
  for (const machine of cluster.machines) {
    const stops = random.stream(`stops ${machine.number}`);
    const stop = (): void => {
      const ms = 1 + stops.below(400);
      if (cluster.nowMs + ms > endMs) return;
      cluster.pause(machine, ms);
      scheduler.after(ms / 0.85, stop);
    };
    stop();
  }
  cluster.pass(forMs);
}

/** The time from a fault of shard 1's leader until all shards have taken a write. */
function outageMs(cluster: DirectedCluster, fault: (leader: SimMachine) => void): number {
  const putAll = () => cluster.wait(Promise.all(keys.map((key) => cluster.db.put(key, 'value'))));
  putAll();
  fault(cluster.leaderOf(1));
  const beganMs = cluster.nowMs;
  putAll();
  return cluster.nowMs - beganMs;
}

for (const seed of [1, 2]) {
  test(`throttling deposes a leader once at most and fails no put, seed ${seed}`, () =>
    DirectedCluster.with(seed, (cluster) => {
      const seen = cluster.machines.map(({ events }) => events.length);
      const end = cluster.repeat(8, (loop) => cluster.db.put(must(keys[loop], 'a key'), 'value'));
      throttle(cluster, 15_000);
      const puts = end();
      const deposed = cluster.machines
        .flatMap(({ events }, at) => events.slice(seen[at]))
        .filter(({ details }) => /stall|disk|network/.test(`${details['cause']}`))
        .map(({ details }) => details['shard']);
      console.log(`seed ${seed}: ${puts} puts; deposed: ${deposed.length} leaders`);
      assert.equal(new Set(deposed).size, deposed.length, `elections in shards ${deposed}`);
      const killMs = outageMs(cluster, (leader) => leader.end('killed'));
      assert.ok(killMs < 700, `a kill costs ${killMs} ms, although the timeouts have grown`);
    }));
}

test('a silent leader is replaced within a second, or after electionTimeoutMs', async () => {
  const outages: number[] = [];
  const measure = (cluster: DirectedCluster) => {
    outages.push(outageMs(cluster, (leader) => leader.end('power')));
  };
  await DirectedCluster.with(1, measure);
  await DirectedCluster.with(1, measure, { electionTimeoutMs: 2_000 });
  const [usualMs = 0, raisedMs = 0] = outages;
  assert.ok(usualMs < 1_000 && raisedMs > 2_000, `${outages}`);
});

test('leaders that freeze and return do not slow the next failover', () =>
  DirectedCluster.with(1, (cluster) => {
    const outages = [800, 1_500, 1_500, 1_500, 3_500, 3_500, 3_500].map((pauseMs) => {
      const tookMs = outageMs(cluster, (leader) => cluster.pause(leader, pauseMs));
      cluster.pass(pauseMs + 2_000);
      return tookMs;
    });
    assert.ok(Math.max(...outages) < 2_000, `${outages}`);
  }));

test('a lost leader has its cause, and frequent losses are a finding for a minute', () =>
  DirectedCluster.with(1, (cluster) => {
    const { machines, land } = cluster;
    const findings = () =>
      cluster.wait(must(machines[0]?.node, 'it runs').health()).findings.join(' ');
    const losses = ({ node }: SimMachine) => ({
      ...(node as NodeProcess).engine?.running?.losses.counts,
    });
    const isolated = cluster.leaderOf(1);
    const others = machines.filter((one) => one !== isolated);
    const causes = [isolated, ...others].map(nextCause);
    for (const { address } of others) land.cut(isolated.address, address);
    cluster.pass(5_000);
    assert.deepEqual(
      causes.map((cause) => cause()),
      ['network', 'silent', 'silent'],
    );
    assert.deepEqual(losses(isolated), { stall: 0, disk: 0, network: 1 });
    land.heal();
    cluster.pass(5_000);
    // The longest timeout would not outlast these stops. Four of ten hit the same node.
    for (let stops = 0; !/keeps losing/.test(findings()); stops++) {
      assert.ok(stops < 10, 'there is a finding');
      const leader = cluster.leaderOf(1);
      const cause = nextCause(leader);
      cluster.pause(leader, 5_000);
      cluster.pass(9_000);
      assert.equal(cause(), 'stall');
    }
    assert.match(
      findings(),
      /Node \d: it keeps losing elections, last because its process stalled/,
    );
    cluster.pass(60_000);
    assert.equal(findings(), '');
    const slow = cluster.leaderOf(1);
    const ofSlow = nextCause(slow);
    slow.slowDown(10_000);
    // Syncs take random times, and each may stay below the longest timeout. A few are then enough
    // to show a slow disk.
    const endMs = cluster.nowMs + (limits.slowWrites + 1) * limits.adaptiveTimeoutMsMax;
    while (ofSlow() === undefined && cluster.nowMs < endMs) {
      cluster.wait(Promise.all(keys.map((key) => cluster.db.put(key, 'value'))));
      cluster.pass(1_000);
    }
    assert.equal(ofSlow(), 'disk');
    slow.heal();
    cluster.pass(25_000);
    const drained = cluster.leaderOf(1);
    const [ofDrained, before] = [nextCause(drained), losses(drained)];
    cluster.wait(must(drained.node, 'it runs').drain());
    assert.deepEqual([ofDrained(), losses(drained)], ['transfer', before]);
  }));

test.run();
