/** Critical zones against the loss of each zone in turn. A failure prints its seed and layout. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { criticalZones } from '../../../src/runtime/base/index.ts';
import type { Manifest } from '../../../src/storage/blob/index.ts';
import { PlacementTally } from '../../../src/storage/blob/placement-tally.ts';
import type { NodeReport, ReportedNode } from '../../../src/store/contract/index.ts';
import { judge } from '../../../src/store/health/index.ts';
import * as fc from '../../fixtures/properties.ts';
import { layouts } from '../../fixtures/zone-layouts.ts';

interface Cluster {
  /** The zone of each node, from node 1 on. */
  readonly zones: readonly string[];
  /** The voters of each shard, from the metadata shard on. The first that answers leads. */
  readonly shards: readonly (readonly number[])[];
  readonly silent?: (node: number) => boolean;
  readonly values?: NonNullable<NodeReport['valuesByCriticalZone']>;
}

function healthOf({ zones, shards, silent = () => false, values = [] }: Cluster) {
  const nodes = zones.map((zone, at): ReportedNode => {
    const node = at + 1;
    const record = { node, address: `n${node}`, zone, state: 'ACTIVE', incarnation: 1 } as const;
    if (silent(node)) return { ...record, report: null, why: 'refused' };
    const groups = shards.flatMap((voters, group) => {
      const leader = voters.find((one) => !silent(one)) ?? null;
      const role = node === leader ? ('leader' as const) : ('follower' as const);
      const replica = { group, voters, leader, role, incarnation: 1, commit: 9, applied: 9 };
      return voters.includes(node) ? replica : [];
    });
    const valuesByCriticalZone = node <= 2 ? values : [];
    return { ...record, report: { kernel: '', findings: [], groups, valuesByCriticalZone } };
  });
  const placed = shards.map((voters, shard) => ({ shard, nodes: voters, slots: shard }));
  return judge({ kind: 'cluster', nodes, shards: placed });
}

test('a zone is critical exactly if too few parts have a copy outside it', async () => {
  const parts = fc.array(fc.array(fc.constantFrom(...'abcde'), { minLength: 1, maxLength: 3 }));
  const property = fc.property(parts, fc.nat(5), (all, mayLose) => {
    const fatal = [...'abcde'].filter((lost) => {
      const left = all.filter((copies) => copies.some((zone) => zone !== lost));
      return left.length < all.length - mayLose;
    });
    assert.equal(criticalZones(all, mayLose).sort(), fatal);
  });
  await fc.assert(property, { numRuns: 1_000 });
});

test('health names the shards that stop when the zone is lost, for any replicas', async () => {
  const clusters = layouts(2, 9).chain((layout) => {
    const numbers = [...layout].map((_, at) => at + 1);
    const voters = fc.subarray(numbers, { minLength: 1 });
    const shards = fc.array(voters, { minLength: 2, maxLength: 4 });
    return fc.record({ zones: fc.constant([...layout]), shards });
  });
  const property = fc.property(clusters, ({ zones, shards }) => {
    fc.pre(new Set(zones).size > 1);
    const outages = [...new Set(zones)].sort().flatMap((zone) => {
      const after = healthOf({ zones, shards, silent: (node) => zones[node - 1] === zone });
      const groups = after.groups.flatMap(({ group, isWritable }) => (isWritable ? [] : group));
      return groups.length === 0 ? [] : { zone, groups, largeValues: 0 };
    });
    const { criticalZones: found = [], findings } = healthOf({ zones, shards });
    assert.equal(found, outages);
    for (const { zone } of outages) assert.match(findings.join(), `loss of zone ${zone} would`);
  });
  await fc.assert(property, { numRuns: 300 });
});

test('a survey counts the values that cannot be read when the zone is lost', async () => {
  const places = fc.uniqueArray(fc.nat(8), { minLength: 1, maxLength: 2 });
  const values = fc.tuple(fc.integer({ min: 1, max: 4 }), fc.nat(3)).chain(([data, parity]) => {
    const stripe = fc.array(places, { minLength: data + parity, maxLength: data + parity });
    const stripes = fc.array(stripe, { minLength: 1, maxLength: 3 });
    return fc.record({ data: fc.constant(data), parity: fc.constant(parity), stripes });
  });
  const property = fc.property(layouts(9, 9), fc.array(values), (layout, all) => {
    const tally = new PlacementTally();
    for (const { stripes, ...code } of all) {
      tally.add({
        manifest: { ...code, blob: 1, stripeBytes: 100, length: 100 * stripes.length } as Manifest,
        zones: { zoneOf: (place) => layout[place], refusing: new Set(), canMove: true },
        copies: ({ stripe, number }) =>
          (stripes[stripe]?.[number] ?? []).map((place) => ({ place, state: 'sound' })),
      });
    }
    for (const zone of layout) {
      const isLeft = (copies: number[]) => copies.some((place) => layout[place] !== zone);
      const unreadable = all.filter(({ data, stripes }) => {
        return stripes.some((fragments) => fragments.filter(isLeft).length < data);
      });
      assert.is(tally.valuesByCriticalZone.get(zone) ?? 0, unreadable.length);
    }
  });
  await fc.assert(property);
});

const three = [
  [1, 2, 3],
  [1, 2, 3],
];
const rows: readonly (readonly [string, Partial<Cluster>, verdict: string, told: RegExp])[] = [
  ['a b c', {}, 'healthy', /^Healthy[^.]*\.$/],
  ['default default default', { values: [['default', 4]] }, 'healthy', /^Healthy[^.]*\.$/],
  ['default default a', {}, 'healthy', /^Healthy[^.]*\.$/],
  ['a a a', { values: [['a', 4]] }, 'healthy', /\. All nodes are in zone a, so its loss would/],
  ['a a b', {}, 'degraded', /^The loss of zone a would stop shard 1\. /],
  ['a a default', {}, 'degraded', /^The loss of zone a would stop shard 1\. /],
  ['a a b', { values: [['a', 1]] }, 'degraded', /stop shard 1 and make 2 large values unreadable/],
  ['a b c', { values: [['c', 2]] }, 'degraded', /zone c would make 4 large .* add nodes/],
  ['a b c', { silent: (node) => node === 3 }, 'degraded', /^Node 3 does not answer\. All data/],
];

for (const [zones, more, verdict, told] of rows) {
  test(`nodes in the zones ${zones} are ${verdict}: ${told.source}`, () => {
    const health = healthOf({ zones: zones.split(' '), shards: three, ...more });
    assert.is(health.verdict, verdict);
    assert.match([health.sentence, ...health.caveats].join(' '), told);
  });
}

test.run();
