/** Replicas against the best spread over zones. A failure prints its seed and its layout. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { upkeepOf } from '../../../src/cluster/member/directory/directory-upkeep.ts';
import { foundedTopology } from '../../../src/cluster/member/directory/founding.ts';
import {
  featureLevel,
  foundingTopology,
  type NodeRecord,
  newShard,
  nextPlacement,
  type Topology,
} from '../../../src/protocols/metadata/index.ts';
import { answersOf, clusterOf, seenBy, withNodes } from '../../cluster/member/failover/views.ts';
import * as fc from '../../fixtures/properties.ts';
import { layouts, leastLosses, lossesOf } from '../../fixtures/zone-layouts.ts';

function inZones(topology: Topology, layout: string): Topology {
  const nodes = topology.nodes.map((one, at) => ({ ...one, zone: layout.charAt(at) }));
  return { ...topology, nodes };
}

function atRest(first: Topology): Topology {
  let topology = first;
  for (let moves = 0; moves < 200; moves++) {
    const next = nextPlacement(topology, new Set());
    if (next === null) return topology;
    const shards = topology.shards.map((one) => (one.shard === next.shard ? next : one));
    topology = { ...topology, shards };
  }
  throw new Error('It does not come to rest.');
}

function activeZones({ nodes }: Topology): string[] {
  return nodes.filter(({ state }) => state === 'ACTIVE').map(({ zone }) => zone);
}

function assertBest(topology: Topology): void {
  const zones = activeZones(topology);
  for (const { shard, members } of topology.shards) {
    const losses = lossesOf(members.map((node) => topology.nodes[node - 1]?.zone));
    assert.is(losses, leastLosses(zones, members.length), `shard ${shard} on ${members}`);
    const survives = 2 * Number(losses[0]) < members.length;
    assert.is(survives, new Set(zones).size >= 3, `shard ${shard} loses ${losses}`);
  }
  const five = leastLosses(zones, 5);
  const hasFive = zones.length >= 5 && (five < '3' || new Set(zones).size < 3);
  assert.is(topology.shards[0]?.members.length === 5, hasFive, 'replicas of the metadata shard');
}

test('after the founding, changes of nodes and splits, no zone has more than it must', async () => {
  const states = fc.constantFrom<NodeRecord['state']>('ACTIVE', 'ACTIVE', 'DRAINING', 'LOST');
  const changes = fc.array(fc.array(states, { minLength: 9, maxLength: 9 }), { maxLength: 3 });
  const property = fc.property(layouts(3, 9), changes, (layout, steps) => {
    let topology = atRest(inZones(foundingTopology([...layout], 4), layout));
    assertBest(topology);
    for (const step of steps) {
      const nodes = topology.nodes.map((one, at) => ({ ...one, state: step[at] ?? one.state }));
      topology = atRest({ ...topology, nodes });
      if (activeZones(topology).length < 3) continue;
      topology = { ...topology, shards: [...topology.shards, newShard(topology)] };
      assertBest(topology);
    }
  });
  await fc.assert(property, {
    numRuns: 300,
    examples: [
      ['aaabbcc', []],
      ['aaabc', []],
    ],
  });
});

/** The cluster that node 1 founds. */
function founded(layout: string, replicas?: number): Topology {
  const peers = [...layout].map((_, at) => `n${at + 1}`);
  const plan = { peers, shards: 4 };
  const answers = peers.slice(1).map((address, at) => {
    const isLast = at === peers.length - 2;
    const own = { featureLevel, plan: isLast ? { ...plan, replicas } : plan };
    const rest = { membership: null, heard: [], led: [], fragments: 0 };
    return [address, { address, zone: layout.charAt(at + 1), ...own, ...rest }] as const;
  });
  return foundedTopology(plan, layout.charAt(0), new Map(answers));
}

test('a new cluster has the best spread before any replica has moved', async () => {
  const property = fc.property(layouts(5, 9), (layout) => {
    fc.pre(new Set(layout).size > 1);
    assertBest(inZones(founded(layout), layout));
    for (const { members, founders } of founded(layout, 5).shards) {
      assert.is(lossesOf(members.map((node) => layout[node - 1])), leastLosses([...layout], 5));
      assert.equal(
        founders?.map(({ node }) => node),
        members,
      );
    }
  });
  await fc.assert(property, { examples: [['aaabbbccc']] });
});

test('in one zone, the founding ignores zones', () => {
  const plain = foundingTopology(['n1', 'n2', 'n3', 'n4'], 4);
  assert.equal(founded('aaaa'), plain);
});

test('the nodes of a zone share its replicas evenly', async () => {
  const property = fc.property(layouts(3, 9), (layout) => {
    const { nodes, shards } = atRest(inZones(foundingTopology([...layout], 12), layout));
    const loads = nodes.map(({ node }) => shards.filter(({ members }) => members.includes(node)));
    for (const zone of layout) {
      const own = loads.filter((_, at) => layout[at] === zone).map(({ length }) => length);
      assert.ok(Math.max(...own) - Math.min(...own) <= 1, `zone ${zone} has ${own}`);
    }
  });
  await fc.assert(property);
});

/** The cluster after node 1 was lost, or asked to leave. */
function withoutFirst(layout: string, spares: string, state: 'LOST' | 'DRAINING'): Topology {
  let topology = atRest(inZones(clusterOf(layout.length, [...spares]), layout + spares));
  const up = topology.nodes.map(({ node }) => node).slice(state === 'LOST' ? 1 : 0);
  const leaving = topology.nodes.slice(0, 1).map((one) => ({ ...one, state }));
  if (state === 'DRAINING') topology = withNodes(topology, leaving);
  const seen = seenBy(answersOf(topology, up), [1]);
  return atRest(withNodes(topology, upkeepOf(topology, seen).nodes));
}

test('no other spare would allow a better spread, of any number of copies', async () => {
  const property = fc.property(layouts(3, 6), layouts(1, 3), (layout, spares) => {
    const zones = activeZones(withoutFirst(layout, spares, 'LOST'));
    // A node without replicas is not replaced.
    fc.pre(zones.length === layout.length);
    for (let copies = 2; copies <= zones.length; copies++) {
      const each = [...spares].map((spare) => leastLosses([...layout.slice(1), spare], copies));
      assert.is(leastLosses(zones, copies), each.sort()[0]);
    }
  });
  await fc.assert(property);
});

test('a spare replaces a leaving node if the others would crowd a zone', () => {
  assert.is(activeZones(withoutFirst('caab', 'ac', 'DRAINING')).join(''), 'aabc');
  assert.is(activeZones(withoutFirst('aabc', 'ac', 'DRAINING')).join(''), 'abc');
});

test.run();
