/** Leaders are spread over the nodes, and then left alone. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  handOverOf,
  type LeadingNode,
} from '../../../../src/cluster/member/directory/leader-spread.js';
import { must } from '../../../../src/runtime/base/index.js';

/** Which shards each node leads; all nodes vote in all of them. */
type Leads = Record<number, number[]>;

function nodesOf(leads: Leads): LeadingNode[] {
  const nodes = Object.keys(leads).map(Number);
  const voters = nodes.map((node) => ({ node, incarnation: 1 }));
  return nodes.map((node) => {
    const groups = leads[node] ?? [];
    const led = groups.map((group) => ({ group, epoch: 1, voters, learners: [] }));
    return { node, led };
  });
}

const shards = (first: number, last: number): number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

const cases: [what: string, leads: Leads, counts: number[]][] = [
  ['one node leads all', { 1: [0, ...shards(1, 4)], 2: [], 3: [] }, [2, 1, 1]],
  ['many shards', { 1: shards(1, 32), 2: shards(33, 64), 3: [] }, [21, 21, 22]],
  ['the metadata shard is not counted', { 1: [0, 1], 2: [], 3: [] }, [1, 0, 0]],
  ['all is well', { 1: [1], 2: [2, 0], 3: [3, 4] }, [1, 1, 2]],
];

for (const [what, given, counts] of cases) {
  test(`leaders are spread: ${what}`, () => {
    const leads: Leads = structuredClone(given);
    const nodes = Object.keys(leads).map(Number);
    for (let rounds = 0; rounds < 100; rounds++) {
      const all = nodesOf(leads);
      const wanted = nodes.flatMap((node) => {
        const handOver = handOverOf(node, all);
        return handOver === null ? [] : [{ node, ...handOver }];
      });
      assert.ok(wanted.length <= 1, 'one node hands over at a time');
      const [next] = wanted;
      if (next === undefined) break;
      const to = must(next.to[0], 'somebody takes it');
      leads[next.node] = (leads[next.node] ?? []).filter((group) => group !== next.group);
      leads[to]?.push(next.group);
    }
    const led = nodes.map((node) => leads[node]?.filter((group) => group > 0).length ?? 0);
    assert.equal([...led].sort(), [...counts].sort());
  });
}

test('a shard stays where no other voter leads fewer', () => {
  const [first, second] = nodesOf({ 1: [1, 2], 2: [] });
  const alone = { ...must(first, 'node 1'), led: must(first, 'node 1').led.map(onlyItself) };
  assert.is(handOverOf(1, [alone, must(second, 'node 2')]), null);
});

test('nodes without a shard in common hand over at the same time', () => {
  const all = [...nodesOf({ 1: [1, 2, 3], 2: [] }), ...nodesOf({ 3: [4, 5], 4: [] })];
  assert.equal([handOverOf(1, all)?.to, handOverOf(3, all)?.to], [[2], [4]]);
});

function onlyItself<T extends { readonly voters: readonly unknown[] }>(group: T): T {
  return { ...group, voters: group.voters.slice(0, 1) };
}

test.run();
