/** The leaders of several shards even out the nodes, and rest. A failure prints its seed. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FragmentBalance } from '../../../../src/cluster/replica/values/fragment-balance.ts';
import { KiB, MiB, must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { fragmentStride, type Manifest } from '../../../../src/storage/blob/index.ts';
import { planStripe } from '../../../../src/storage/blob/stripe-plan.ts';
import * as fc from '../../../fixtures/properties.ts';
import { layouts, lossesOf } from '../../../fixtures/zone-layouts.ts';

interface Value {
  readonly shard: number;
  readonly manifest: Manifest;
  /** The node of each fragment of its one stripe. */
  readonly places: number[];
}

interface Cluster {
  readonly layout: string;
  readonly capacities: readonly number[];
  readonly values: readonly Value[];
}

const shards = [0, 1, 2];

/** The last node has just joined. */
function clusters(zones: fc.Arbitrary<string>): fc.Arbitrary<Cluster> {
  return zones.chain((layout) => {
    const nodes = [...[...layout].keys()];
    const value = fc.tuple(
      fc.constantFrom(...shards),
      fc.integer({ min: 64 * KiB, max: 4 * MiB }),
      fc.shuffledSubarray(nodes.slice(0, -1), { minLength: 2 }),
    );
    const sizes = fc.tuple(...nodes.map(() => fc.integer({ min: 600, max: 2_400 })));
    const drawn = fc.tuple(sizes, fc.array(value, { maxLength: 100, size: 'max' }));
    return drawn.map(([mebibytes, all]) => {
      const values = all.map(([shard, length, places], blob) => {
        const shape = { blob, data: 1, parity: places.length - 1, stripeBytes: 4 * MiB, length };
        return { shard, manifest: shape as Manifest, places: [...places] };
      });
      return { layout, capacities: mebibytes.map((size) => size * MiB), values };
    });
  });
}

function bytesOf(values: readonly Value[], node: number): number {
  const own = values.filter(({ places }) => places.includes(node));
  return own.reduce((sum, { manifest }) => sum + fragmentStride(manifest, 0), 0);
}

/**
 * Each leader surveys, and moves what it wants. All measure the nodes before any has moved, which
 * is the worst that concurrent leaders can do. Returns the number of moves.
 */
function round({ layout, capacities, values }: Cluster): number {
  const nodes = [...capacities.keys()];
  const spaces = capacities.map((capacityBytes, node) => {
    return [node, { capacityBytes, usedBytes: bytesOf(values, node) }] as const;
  });
  let moves = 0;
  for (const shard of shards) {
    const own = values.filter((value) => value.shard === shard);
    const balance = new FragmentBalance();
    balance.measured(new Map(spaces));
    balance.surveying()(new Map(nodes.map((node) => [node, bytesOf(own, node)])));
    const evens = balance.evens.bind(balance);
    const zones = {
      zoneOf: (at: number) => layout[at],
      refusing: new Set([]),
      canMove: true,
      evens,
    };
    for (const { manifest, places } of own) {
      const losses = () => lossesOf(places.map((node) => layout[node]));
      const before = losses();
      const { fragments } = planStripe(
        {
          manifest,
          zones,
          targets: () => balance.emptiestFirst(nodes),
          copies: ({ number }) => [{ place: must(places[number], 'a node'), state: 'sound' }],
        },
        0,
      );
      for (const { number, movesTo } of fragments) {
        if (movesTo === undefined) continue;
        balance.changed(must(places[number], 'a node'), -fragmentStride(manifest, 0));
        balance.changed(movesTo, fragmentStride(manifest, 0));
        places[number] = movesTo;
        moves++;
      }
      assert.is(new Set(places).size, places.length, 'each fragment has a node of its own');
      assert.ok(losses() <= before, `the zones had ${before} fragments, and have ${losses()}`);
    }
  }
  return moves;
}

function settle(cluster: Cluster): void {
  for (let rounds = 0; round(cluster) > 0; rounds++) assert.ok(rounds < 20, 'the moves end');
}

test('moves end, and never worsen the spread over zones', async () => {
  await fc.assert(fc.property(clusters(layouts(3, 7)), settle), { numRuns: 100 });
});

test('at rest no node is much fuller than another that could take its fragments', async () => {
  const property = fc.property(clusters(fc.constantFrom('aaa', 'aaaaa')), (cluster) => {
    settle(cluster);
    const { capacities, values } = cluster;
    const half = 2 * MiB + limits.blockBytes;
    const isNear = (some: readonly Value[], from: number, to: number): boolean => {
      const source = (bytesOf(some, from) - half) / must(capacities[from], 'a size');
      const target = (bytesOf(some, to) + half) / must(capacities[to], 'a size');
      return source <= target * (1 + limits.balanceMarginPercent / 100);
    };
    for (const { shard, places } of values) {
      const own = values.filter((value) => value.shard === shard);
      for (const to of [...capacities.keys()].filter((node) => !places.includes(node))) {
        assert.ok(places.every((from) => isNear(values, from, to) || isNear(own, from, to)));
      }
    }
  });
  await fc.assert(property, { numRuns: 50 });
});

/** Node 1 may give a fragment of 4 to node 2. Each pair has the numbers of the two nodes. */
const table: readonly (readonly [string, number[], number[], number[], boolean])[] = [
  ['a much fuller node gives', [100, 50], [1_000, 1_000], [100, 50], true],
  ['a difference within the margin stays', [100, 90], [1_000, 1_000], [100, 90], false],
  ['a difference of one fragment stays', [4, 0], [1_000, 1_001], [4, 0], false],
  ['twice the capacity holds twice the bytes', [100, 50], [2_000, 1_000], [100, 50], false],
  ['a shard that is even leaves it to others', [100, 50], [1_000, 1_000], [20, 20], false],
  ['shards that cancel out stay', [100, 100], [1_000, 1_000], [80, 20], false],
  ['a target keeps room for its log', [999, 798], [1_000, 1_000], [999, 798], false],
  ['a node that reports no space takes nothing', [100], [1_000], [100, 0], false],
];

for (const [name, used, capacities, ofShard, moves] of table) {
  test(name, () => {
    const balance = new FragmentBalance();
    const spaces = used.map((usedBytes, at) => {
      return [at + 1, { usedBytes, capacityBytes: must(capacities[at], 'a size') }] as const;
    });
    balance.measured(new Map(spaces));
    balance.surveying()(new Map(ofShard.map((bytes, at) => [at + 1, bytes])));
    assert.is(balance.evens(1, 2, 4), moves);
  });
}

test.run();
