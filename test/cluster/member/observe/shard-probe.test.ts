/** The probe costs the same with any number of working shards, and misses none that fails. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ShardProbe } from '../../../../src/cluster/member/observe/shard-probe.ts';
import {
  foundingTopology,
  type NodeMembership,
  slotOf,
} from '../../../../src/protocols/metadata/index.ts';
import { defaultObjectives, limits } from '../../../../src/runtime/config/index.ts';
import { portableKernel as kernel } from '../../../../src/runtime/kernel/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

const monitor = {
  objectives: defaultObjectives,
  addOutage: async () => undefined,
  standstill: null,
};

function probeOf(count: number, node = { isCalm: false }, phase: 'ready' | 'draining' = 'ready') {
  const clock = new ManualClock();
  const topology = foundingTopology(['a:1'], count);
  const self = { node: 1, incarnation: 1, boot: 1 };
  const membership = { ...topology, self, phase: 'member' } as NodeMembership;
  const [broken, unwritable, values] = [new Set<number>(), new Set<number>(), new Map()];
  let written: number[] = [];
  const store = {
    put: async (key: Uint8Array, value: Uint8Array) => {
      const shard = Number(topology.slots?.ownerOf(slotOf(key, kernel)));
      written.push(shard);
      if (!broken.has(shard)) values.set(`${key}`, value);
    },
    get: async (key: Uint8Array) => values.get(`${key}`),
  };
  const groupOf = (group: number) => ({ group, isWritable: !unwritable.has(group) });
  const health = () => ({ groups: topology.shards.map(({ shard }) => groupOf(shard)) });
  const context = Object.assign(node, {
    environment: { clock, timers: memoryTimers(clock) },
    record: { membership },
    phase,
    store: () => store,
  });
  const probe = new ShardProbe(context as never, { kernel, monitor, health } as never);
  const round = async () => {
    written = [];
    values.clear();
    const states = await probe.run();
    assert.equal([states?.size, states?.probed?.size ?? count], [count, written.length]);
    return { written, down: [...(states ?? [])].flatMap(([shard, isUp]) => (isUp ? [] : shard)) };
  };
  return { broken, unwritable, round };
}

test('a round writes four shards, and each shard has its turn', async () => {
  for (const count of [4, 5, 64]) {
    const { round } = probeOf(count);
    const probed = new Set<number>();
    for (let rounds = 0; rounds < (count - 1) / 3; rounds++) {
      const { written, down } = await round();
      assert.equal([written.length, down], [4, []]);
      for (const shard of written) probed.add(shard);
    }
    assert.is(probed.size, count);
  }
});

test('a shard that the verdict doubts is probed at once, and until it works', async () => {
  const { broken, unwritable, round } = probeOf(64);
  broken.add(50);
  unwritable.add(50);
  assert.equal((await round()).down, [50]);
  unwritable.clear();
  assert.equal((await round()).down, [50]);
  broken.clear();
  assert.equal((await round()).down, []);
  assert.is((await round()).written.length, 4);
});

test('a node that drains goes on probing', async () => {
  const { broken, round } = probeOf(4, { isCalm: false }, 'draining');
  broken.add(2);
  assert.equal((await round()).down, [2]);
});

test('a calm node probes the first shard and those in doubt, and seldom the others', async () => {
  const node = { isCalm: true };
  const { broken, round } = probeOf(4, node);
  broken.add(3);
  for (let rounds = 1; rounds < limits.sloCalmRotationRounds; rounds++) {
    assert.equal(await round(), { written: [1], down: [] });
  }
  assert.equal((await round()).down, [3]);
  const { written, down } = await round();
  assert.equal([written.toSorted(), down], [[1, 3], [3]]);
  node.isCalm = false;
  assert.is((await round()).written.length, 4);
});

test('a wide outage gets a bounded number of probes, and counts in full', async () => {
  const { broken, unwritable, round } = probeOf(256);
  for (let shard = 1; shard <= 200; shard++) for (const set of [broken, unwritable]) set.add(shard);
  for (let rounds = 0; rounds < 3; rounds++) {
    const { written, down } = await round();
    assert.ok(written.length <= 68 && down.length === 200, `${written.length}, ${down.length}`);
  }
});

test('a long wait for leaders counts after a restart, and not at the founding', async () => {
  for (const first of ['entering', 'member'] as const) {
    const clock = new ManualClock();
    const membership = { ...foundingTopology(['a:1'], 1), phase: first };
    const environment = { clock, timers: memoryTimers(clock) };
    const context = { environment, record: { membership }, phase: 'starting' };
    const probe = new ShardProbe(context as never, { kernel, monitor } as never);
    membership.phase = 'member';
    clock.advance(2 * limits.leaderWaitMs);
    assert.equal(await probe.run(), first === 'member' ? null : new Map());
  }
});

test.run();
