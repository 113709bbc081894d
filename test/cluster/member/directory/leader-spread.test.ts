/** Leaders are gathered, or spread while a node is busy, and then left alone. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  handOversOf,
  type LeadingNode,
} from '../../../../src/cluster/member/directory/leader-spread.ts';
import { LoopLoad } from '../../../../src/cluster/member/loop-load.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import * as fc from '../../../fixtures/properties.ts';

/** Which shards each node leads. */
type Leads = Record<number, number[]>;
type VotersOf = (shard: number) => readonly number[];

const nobody: ReadonlySet<number> = new Set();

/** By default all nodes vote in all shards. */
function nodesOf(leads: Leads, votersOf?: VotersOf): LeadingNode[] {
  const nodes = Object.keys(leads).map(Number);
  return nodes.map((node) => {
    const led = (leads[node] ?? []).map((group) => {
      const voters = (votersOf?.(group) ?? nodes).map((one) => ({ node: one, incarnation: 1 }));
      return { group, epoch: 1, voters, learners: [] };
    });
    return { node, led };
  });
}

/** Lets all nodes act at once, round after round, until none wants to. */
function settled(given: Leads, apart: ReadonlySet<number>, votersOf?: VotersOf) {
  const leads = structuredClone(given);
  let actingMax = 0;
  for (let rounds = 0; rounds < 100; rounds++) {
    const all = nodesOf(leads, votersOf);
    const wanted = all.flatMap(({ node }) => {
      const [first] = handOversOf(node, all, apart);
      return first === undefined ? [] : [{ node, ...first }];
    });
    if (wanted.length === 0) return { leads, rounds, actingMax };
    actingMax = Math.max(actingMax, wanted.length);
    for (const { node, groups, to } of wanted) {
      leads[node] = (leads[node] ?? []).filter((group) => !groups.includes(group));
      leads[to]?.push(...groups);
    }
  }
  throw new Error(`The leaders keep moving: ${JSON.stringify(leads)}`);
}

const countsOf = (leads: Leads): number[] =>
  Object.values(leads).map((groups) => groups.filter((group) => group > 0).length);
const shards = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

const cases: [what: string, leads: Leads, together: number[], apart: number[]][] = [
  ['one node leads all', { 1: [0, ...shards(1, 4)], 2: [], 3: [] }, [4, 0, 0], [2, 1, 1]],
  ['many shards', { 1: shards(1, 32), 2: shards(33, 64), 3: [] }, [64, 0, 0], [21, 21, 22]],
  ['the metadata shard is not counted', { 1: [1], 2: [0], 3: [] }, [1, 0, 0], [1, 0, 0]],
  ['every node leads', { 1: [1], 2: [2, 0], 3: [3, 4] }, [0, 0, 4], [1, 1, 2]],
];

for (const [what, given, together, apart] of cases) {
  test(`leaders are gathered in one round: ${what}`, () => {
    const { leads, rounds } = settled(given, nobody);
    assert.equal(countsOf(leads), together);
    assert.ok(rounds <= 1);
  });

  test(`leaders are spread while any voter wants that: ${what}`, () => {
    const { leads, actingMax } = settled(given, new Set([3]));
    assert.equal(countsOf(leads).sort(), [...apart].sort());
    assert.ok(actingMax <= 1, 'one node hands over at a time');
  });
}

test('bundles of other voters go to other nodes', () => {
  const votersOf = (shard: number) => (shard <= 2 ? [1, 2, 3] : [1, 2, 4]);
  const { leads } = settled({ 1: shards(1, 4), 2: [], 3: [], 4: [] }, nobody, votersOf);
  assert.equal(countsOf(leads), [2, 2, 0, 0]);
});

test('any leaders come to rest, with one leader for each bundle', async () => {
  const shard = fc.tuple(fc.subarray(shards(1, 5), { minLength: 3, maxLength: 3 }), fc.nat(2));
  const busy = fc.subarray(shards(1, 5), { maxLength: 1 });
  const property = fc.property(fc.array(shard, { maxLength: 20 }), busy, (all, apart) => {
    const given: Leads = { 1: [], 2: [], 3: [], 4: [], 5: [] };
    for (const [at, [voters, leader]] of all.entries()) given[voters[leader] ?? 0]?.push(at + 1);
    const votersOf = (group: number) => all[group - 1]?.[0] ?? [];
    const leaders = new Map<string, string>();
    for (const [node, groups] of Object.entries(settled(given, new Set(apart), votersOf).leads)) {
      for (const voters of groups.map(votersOf)) {
        if (voters.some((one) => apart.includes(one))) continue;
        assert.is(leaders.get(voters.join()) ?? node, node);
        leaders.set(voters.join(), node);
      }
    }
  });
  await fc.assert(property, { numRuns: 500 });
});

test('a node does not hand back a bundle that its former leader still claims', () => {
  assert.equal(handOversOf(2, nodesOf({ 1: [1, 2], 2: [1, 2] }), nobody), []);
});

test('a shard stays where no other voter leads fewer', () => {
  const nodes = nodesOf({ 1: [1, 2], 2: [] }, () => [1]);
  assert.equal(handOversOf(1, nodes, new Set([1])), []);
});

test('nodes without a shard in common hand over at the same time', () => {
  const all = [...nodesOf({ 1: [1, 2, 3], 2: [] }), ...nodesOf({ 3: [4, 5], 4: [] })];
  const receivers = [1, 3].map((node) => handOversOf(node, all, new Set([1, 3]))[0]?.to);
  assert.equal(receivers, [2, 4]);
});

test('a loop is busy after a long time at its limit, until one loop could do all work', () => {
  let [nowMs, workedMs] = [0, 0];
  const loop = new LoopLoad(() => workedMs);
  const isBusyAfter = (ms: number, percent: number, othersPercent = 0): boolean => {
    for (const endMs = nowMs + ms; nowMs < endMs;) {
      nowMs += 1_000;
      workedMs += 10 * percent;
      loop.sample(nowMs, othersPercent);
    }
    return loop.isBusy;
  };
  const { spreadAfterMs, gatherAfterMs } = limits;
  assert.not(isBusyAfter(10 * spreadAfterMs, 85), 'below the limit');
  assert.not(isBusyAfter(spreadAfterMs - 1_000, 100) || isBusyAfter(1_000, 50), 'a burst');
  assert.ok(isBusyAfter(spreadAfterMs, 95));
  assert.ok(isBusyAfter(10 * gatherAfterMs, 5, 90), 'the load has only moved to other voters');
  assert.ok(isBusyAfter(gatherAfterMs - 1_000, 5, 5) && isBusyAfter(1_000, 40, 80), 'a lull');
  assert.not(isBusyAfter(gatherAfterMs, 15, 30));
});

test.run();
