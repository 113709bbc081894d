/** A replaced or joined node takes its share of large values, which never lose redundancy for it. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.

import assert from 'node:assert/strict';
import { test } from 'uvu';
import { LocalFragments } from '../../../src/cluster/replica/values/local-fragments.ts';
import { MiB, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { DirectedCluster } from './directed-cluster.ts';
import { FragmentWatch } from './fragment-watch.ts';
import type { SimMachine } from './sim-machine.ts';

const keys = Array.from({ length: 18 }, (_, at) => `film ${at}`);
const filmOf = (key: string) => Buffer.alloc(MiB + 1, key);
const asBytes = { valueEncoding: 'buffer' } as const;
/** Two copies leave three nodes a choice of places. */
const engine = { compression: false, redundancy: 'MIRROR:2' } as const;
const code = { data: 1 };
const fragments = 2 * keys.length;

function withFilms(
  layout: { shards: number; zones?: string },
  script: (cluster: DirectedCluster) => void,
): Promise<void> {
  const written = (cluster: DirectedCluster): void => {
    for (const key of keys) cluster.wait(cluster.db.put(key, filmOf(key), asBytes));
    cluster.pass(1_000);
    script(cluster);
    for (const key of keys) {
      const value = cluster.wait(cluster.db.get<string, Buffer>(key, asBytes));
      assert.ok(value?.equals(filmOf(key)), key);
    }
  };
  return DirectedCluster.with(1, written, engine, { layout });
}

/** Waits for a pause of the moves. A survey of every shard must then move nothing. */
function countsAtRest(cluster: DirectedCluster, watch: FragmentWatch): number[] {
  for (let [stored, pauses] = [-1, 0]; stored !== watch.stored; pauses++) {
    assert.ok(pauses < 5, 'the moves end');
    stored = watch.stored;
    watch.pass(10_000);
  }
  const { stored, counts } = watch;
  cluster.wait(cluster.db.repair());
  watch.pass(2_000);
  assert.deepEqual([watch.stored, watch.counts], [stored, counts], 'nothing moves any more');
  assert.equal(sumOf(counts), fragments, 'no surplus copy is left');
  return counts;
}

function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Each shard may leave a difference of one fragment, beside the margin. */
function assertEven(counts: readonly number[], shards: number): void {
  const most = Math.min(...counts) * (1 + (2 * limits.balanceMarginPercent) / 100) + shards;
  assert.ok(Math.max(...counts) <= most, `the nodes have ${counts} fragments`);
}

test('a replaced node gets its share, mostly by the rebuild itself', () =>
  withFilms({ shards: 2 }, (cluster) => {
    const replaced = must(cluster.machines[2], 'a third node');
    const lost = must(replaced.fragments, 'it runs').count;
    replaced.retire();
    const watch = new FragmentWatch(cluster, code);
    replaced.start();
    watch.until('the rebuild', () => sumOf(watch.counts) === fragments);
    assertEven(countsAtRest(cluster, watch), 2);
    assert.ok(watch.stored <= lost + 2, `${watch.stored} fragments were written for ${lost}`);
  }));

test('a joined node gets its share, and little else moves', () =>
  withFilms({ shards: 3 }, (cluster) => {
    const watch = new FragmentWatch(cluster, code);
    cluster.addMachine();
    const counts = countsAtRest(cluster, watch);
    assertEven(counts, 3);
    assert.ok(watch.stored <= fragments / 4 + 3, `${watch.stored} fragments moved`);
  }));

test('a joined node with less free space gets less', () =>
  withFilms({ shards: 1 }, (cluster) => {
    const watch = new FragmentWatch(cluster, code);
    const { freeBytes } = must(cluster.machines[0], 'a node').disk.files.space('/');
    const small = cluster.addMachine();
    small.disk.fill(freeBytes / 2);
    const [own = 0, ...others] = countsAtRest(cluster, watch).reverse();
    assertEven(others, 1);
    assert.ok(own >= 2 && own <= Math.min(...others) / 2, `it has ${own}, and others ${others}`);
  }));

test('a split beside the moves takes no redundancy', () =>
  withFilms({ shards: 1 }, (cluster) => {
    const watch = new FragmentWatch(cluster, code);
    cluster.addMachine();
    watch.until('a move', () => watch.stored > 0);
    const split = cluster.change({ kind: 'split', shard: 1 });
    assertEven(countsAtRest(cluster, watch), 2);
    cluster.wait(split);
  }));

type Victims = (cluster: DirectedCluster, move: { from: number; to: number }) => SimMachine[];

const victims: Record<string, Victims> = {
  'the source': ({ machines }, { from }) => machines.slice(from - 1, from),
  'the target': ({ machines }, { to }) => machines.slice(to - 1, to),
  'the leader': (cluster) => [cluster.leaderOf(1)],
  'every node': ({ machines }) => machines,
};

/** The calls that a move makes, in their order. */
const steps = ['read', 'arrived', 'drop'] as const;

/** Passes time until a node begins this call, and returns the nodes of that move so far. */
function untilStep(watch: FragmentWatch, wanted: (typeof steps)[number]) {
  const { prototype } = LocalFragments;
  const originals = Object.fromEntries(steps.map((step) => [step, prototype[step]]));
  const nodes = new Map<string, number>();
  for (const step of steps) {
    Reflect.set(prototype, step, function (this: LocalFragments, ...given: unknown[]) {
      if (!nodes.has(step)) nodes.set(step, this.node);
      return Reflect.apply(must(originals[step], 'a method'), this, given);
    });
  }
  try {
    watch.until(`the call ${wanted}`, () => nodes.has(wanted));
  } finally {
    Object.assign(prototype, originals);
  }
  return { from: nodes.get('drop') ?? nodes.get('read') ?? 1, to: nodes.get('arrived') ?? 4 };
}

for (const [name, victimsOf] of Object.entries(victims)) {
  test(`no value has less redundancy when ${name} loses power in each step of a move`, () =>
    // The new node shares the zone of node 1, whose fragments have their copies in other zones.
    withFilms({ shards: 1, zones: 'abca' }, (cluster) => {
      const random = cluster.run.random.stream('cuts');
      const watch = new FragmentWatch(cluster, code, 'abca');
      cluster.addMachine();
      for (const step of steps) {
        const move = untilStep(watch, step);
        if (step === 'arrived') watch.pass(3 * random.float());
        const stopped = victimsOf(cluster, move);
        for (const machine of stopped) machine.end('power');
        watch.pass(random.below(3_000));
        for (const machine of stopped) machine.start();
      }
      const counts = countsAtRest(cluster, watch);
      assert.ok(must(counts[3], 'a fourth node') >= fragments / 6, `the nodes have ${counts}`);
    }));
}

test.run();
