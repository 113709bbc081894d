/** What the leader of the metadata shard makes of what nodes say. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { membersOf, upkeepOf } from '../../../../src/cluster/member/directory/directory-upkeep.ts';
import {
  featureLevel,
  foundingTopology,
  type Introduction,
  type NodeRecord,
  type Topology,
} from '../../../../src/protocols/metadata/index.ts';
import { seenBy } from '../failover/views.ts';

const topology = foundingTopology(['a:1', 'b:1', 'c:1'], 1);

/** The nodes as they introduce themselves; node 1 leads all groups, which have their members. */
function introductions({ nodes, shards, slots }: Topology): Introduction[] {
  const led = shards.map((shard) => {
    return { group: shard.shard, epoch: 1, voters: membersOf(shard, nodes), learners: [] };
  });
  return nodes.map(({ node, incarnation, address, zone }) => ({
    address,
    zone,
    plan: null,
    featureLevel,
    heard: [],
    led: node === 1 ? led : [],
    fragments: 0,
    membership: {
      clusterId: '00',
      phase: 'member',
      self: { node, incarnation, boot: 1 },
      groups: 2,
      founders: 3,
      revision: 1,
      nodes,
      shards,
      slots,
      starts: [],
    },
  }));
}

const all = introductions(topology);

function withState(node: number, state: NodeRecord['state']): Topology {
  const nodes = topology.nodes.map((one) => (one.node === node ? { ...one, state } : one));
  return { ...topology, nodes };
}

test('a cluster in which all is well is left alone', () => {
  assert.equal(upkeepOf(topology, seenBy(all)), {});
});

test('a node that moved has its new address and zone', () => {
  const moved = all.map((one, at) => (at === 1 ? { ...one, address: 'b:2', zone: 'z' } : one));
  const [node] = upkeepOf(topology, seenBy(moved)).nodes ?? [];
  assert.equal([node?.node, node?.address, node?.zone], [2, 'b:2', 'z']);
});

test('a copy that waits for its node to end does not get its address', () => {
  const running = all.map((one, at) => (at === 1 ? { ...one, heard: [1, 2] } : one));
  const copy = { ...(all[1] as Introduction), address: 'copy:1' };
  assert.equal(upkeepOf(topology, seenBy([copy, ...running])), {});
});

test('nodes become active when they are complete, and lost after the grace time', () => {
  const unreached = { ...seenBy(all), reached: new Set<string>() };
  assert.equal(upkeepOf(withState(2, 'JOINING'), unreached), {}, 'its address is not proven');
  const joining = upkeepOf(withState(2, 'JOINING'), seenBy(all));
  assert.equal(
    joining.nodes?.map(({ state }) => state),
    ['ACTIVE'],
  );
  const without = all.slice(0, 2);
  assert.equal(upkeepOf(topology, seenBy(without)), {});
  const lost = upkeepOf(topology, seenBy(without, [3]));
  assert.equal(
    lost.nodes?.map(({ node, state }) => [node, state]),
    [[3, 'LOST']],
  );
  const back = upkeepOf(withState(3, 'LOST'), seenBy(all));
  assert.equal(
    back.nodes?.map(({ state }) => state),
    ['ACTIVE'],
  );
});

test('a node that leaves is gone when no group has it any more', () => {
  const leaving = withState(3, 'DRAINING');
  const shards = leaving.shards.map((shard) => ({ ...shard, members: [1, 2] }));
  const moved = { ...leaving, shards };
  assert.equal(upkeepOf(moved, seenBy(all)), {}, 'it still votes');
  const seen = introductions(moved);
  const leaderless = seen.map((one) => ({ ...one, led: one.led.slice(1) }));
  const stays = upkeepOf(moved, seenBy(leaderless));
  assert.equal(stays, {}, 'a group without a leader may need its vote');
  const left = upkeepOf(moved, seenBy(seen));
  assert.equal(
    left.nodes?.map(({ node, state }) => [node, state]),
    [[3, 'LEFT']],
  );
});

test('a node that is taken out after it was lost is gone, too', () => {
  const leaving = withState(3, 'DRAINING');
  const shards = leaving.shards.map((shard) => ({ ...shard, members: [1, 2] }));
  const moved = { ...leaving, shards };
  const seen = introductions(moved).slice(0, 2);
  assert.equal(upkeepOf(moved, seenBy(seen)), {}, 'it may come back');
  const left = upkeepOf(moved, seenBy(seen, [3]));
  assert.equal(
    left.nodes?.map(({ node, state }) => [node, state]),
    [[3, 'LEFT']],
  );
});

test.run();
