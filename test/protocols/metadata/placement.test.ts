/** Placement of shards: from any cluster it comes to rest, whole, and spread over zones and nodes. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  foundingTopology,
  type NodeRecord,
  newShard,
  nextPlacement,
  type Topology,
} from '../../../src/protocols/metadata/index.ts';
import { inState } from '../../../src/protocols/metadata/topology.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import * as fc from '../../fixtures/properties.ts';

test('splits make so many shards and no more', () => {
  const peers = ['a:1', 'b:1', 'c:1'];
  const most = limits.splitShardsMax;
  assert.is(newShard(foundingTopology(peers, most - 1)).shard, most);
  assert.throws(() => newShard(foundingTopology(peers, most)), /make 64 shards at most/);
});

test('a new shard has three replicas while a leaving node waits for its successor', () => {
  const first = foundingTopology(['a:1', 'b:1', 'c:1'], 1);
  const nodes = first.nodes.map((one) => (one.node === 2 ? inState(one, 'DRAINING') : one));
  assert.equal(newShard({ ...first, nodes }).members, [1, 2, 3]);
});

const nobodyMoves: ReadonlySet<number> = new Set();

/** Places shards until nothing is to be done; every move takes one member away at most. */
function placed(first: Topology, away: ReadonlySet<number> = new Set()): Topology {
  let topology = first;
  for (let moves = 0; moves < 1_000; moves++) {
    const next = nextPlacement(topology, nobodyMoves, away);
    if (next === null) return topology;
    const before = topology.shards.find(({ shard }) => shard === next.shard);
    const kept = before?.members.filter((node) => next.members.includes(node)) ?? [];
    assert.ok(kept.length >= (before?.members.length ?? 0) - 1, 'one at a time');
    assert.is(next.epoch, (before?.epoch ?? 0) + 1);
    const shards = topology.shards.map((one) => (one.shard === next.shard ? next : one));
    topology = { ...topology, shards };
  }
  throw new Error(`It does not come to rest: ${JSON.stringify(topology.shards)}`);
}

function loads({ nodes, shards }: Topology): number[] {
  const active = nodes.filter(({ state }) => state === 'ACTIVE');
  return active.map(({ node }) => shards.filter(({ members }) => members.includes(node)).length);
}

function withNodes({ nodes, ...rest }: Topology, more: readonly Partial<NodeRecord>[]): Topology {
  const joined = more.map((change, at): NodeRecord => {
    const node = nodes.length + at + 1;
    return {
      node,
      incarnation: 1,
      address: `n${node}`,
      zone: 'default',
      state: 'ACTIVE',
      ...change,
    };
  });
  return { ...rest, nodes: [...nodes, ...joined] };
}

test('a new cluster is at rest, and one that grows gives each node its share', () => {
  const three = foundingTopology(['a', 'b', 'c'], 8);
  assert.is(nextPlacement(three, nobodyMoves), null);
  const six = placed(withNodes(three, [{}, {}, {}]));
  const sorted = loads(six).sort((a, b) => a - b);
  assert.ok((sorted.at(-1) ?? 0) - (sorted[0] ?? 0) <= 2, String(sorted));
  assert.equal(new Set(six.shards.slice(1).map(({ members }) => members.length)), new Set([3]));
  assert.is(six.shards[0]?.members.length, 5, 'metadata has up to five');
});

test('replicas of a shard go to different zones', () => {
  const zones = ['x', 'x', 'y', 'y', 'z', 'z'];
  const first = foundingTopology(['a', 'b', 'c'], 4);
  const nodes = withNodes(first, [{}, {}, {}]).nodes.map((node, at) => {
    return { ...node, zone: zones[at] as string };
  });
  for (const { shard, members } of placed({ ...first, nodes }).shards) {
    const used = new Set(members.map((node) => zones[node - 1]));
    assert.is(used.size, 3, `shard ${shard} on ${members}`);
  }
});

test('whatever becomes of nodes, placement comes to rest with whole shards', async () => {
  const states = fc.constantFrom('ACTIVE', 'ACTIVE', 'DRAINING', 'LOST', 'JOINING');
  const zones = fc.constantFrom('x', 'y', 'z');
  const changes = fc.array(fc.record({ state: states, zone: zones }), {
    minLength: 7,
    maxLength: 7,
  });
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 5 }), changes, (founders, change) => {
      const addresses = Array.from({ length: founders }, (_, at) => `n${at}`);
      const first = withNodes(foundingTopology(addresses, 5), [{}, {}]);
      const nodes = first.nodes.map((node, at) => ({ ...node, ...change[at] })) as NodeRecord[];
      const active = nodes.filter(({ state }) => state === 'ACTIVE').map(({ node }) => node);
      for (const { members } of placed({ ...first, nodes }).shards) {
        assert.ok(members.length >= Math.min(3, founders), 'no node leaves a shard short');
        const whole = members.filter((node) => active.includes(node)).length;
        assert.ok(whole >= Math.min(3, active.length), JSON.stringify({ members, active }));
      }
    }),
  );
});

test('the metadata shard of five gives up lost nodes, down to three', () => {
  const five = foundingTopology(['a', 'b', 'c', 'd', 'e'], 2);
  const membersWith = (active: number) => {
    const nodes = five.nodes.map((one): NodeRecord => {
      return one.node > active ? { ...one, state: 'LOST' } : one;
    });
    return placed({ ...five, nodes }).shards[0]?.members.length;
  };
  assert.equal([4, 3, 2].map(membersWith), [4, 3, 3]);
});

test('replicas go to five and back, on nodes that answer, and come to rest', async () => {
  const aways = fc.uniqueArray(fc.integer({ min: 1, max: 5 }), { maxLength: 2 });
  const property = fc.property(fc.integer({ min: 5, max: 9 }), aways, (count, absent) => {
    const first = foundingTopology([...'abcdefghi'.slice(0, count)], 6);
    const five = placed({ ...first, replicasWanted: 5 });
    for (const { members } of five.shards) assert.is(members.length, 5);
    const away = new Set(absent);
    const three = placed({ ...five, replicasWanted: 3 }, away);
    const again = placed({ ...three, replicasWanted: 5 }, away);
    const present = ({ shards }: Topology) => {
      assert.ok(shards.slice(1).every(({ members }) => members.every((one) => !away.has(one))));
      return [...new Set(shards.slice(1).map(({ members }) => members.length))];
    };
    assert.equal([present(three), present(again)], [[3], [Math.min(5, count - away.size)]]);
    assert.is(three.shards[0]?.members.length, 5, 'the metadata shard keeps five');
  });
  await fc.assert(property);
});

test('a node with one of five replicas leaves only for a successor, or for three replicas', () => {
  const five = placed({ ...foundingTopology([...'abcde'], 2), replicasWanted: 5 });
  for (const state of ['DRAINING', 'LOST'] as const) {
    const nodes = five.nodes.map((one) => (one.node === 2 ? inState(one, state) : one));
    const membersIn = (topology: Topology) => placed(topology).shards[1]?.members ?? [];
    assert.equal(membersIn({ ...five, nodes }), [1, 2, 3, 4, 5]);
    assert.equal(newShard({ ...five, nodes }).members.length, state === 'LOST' ? 4 : 5);
    assert.equal(membersIn(withNodes({ ...five, nodes }, [{}])), [1, 3, 4, 5, 6]);
    const three = membersIn({ ...five, nodes, replicasWanted: 3 });
    assert.equal([three.length, three.includes(2)], [3, false]);
  }
});

test('while a shard has not got its members yet, only that one may change', () => {
  const [first, ...others] = foundingTopology(['a', 'b', 'c'], 4).nodes as [NodeRecord];
  const topology = withNodes(
    { ...foundingTopology(['a', 'b', 'c'], 4), nodes: [{ ...first, state: 'LOST' }, ...others] },
    [{}],
  );
  assert.is(nextPlacement(topology, new Set([3]))?.shard, 3);
  assert.is(
    nextPlacement(withNodes(foundingTopology(['a', 'b', 'c'], 4), [{}]), new Set([3])),
    null,
  );
});

test.run();
