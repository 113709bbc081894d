/** Stored large values follow the cluster in the background, and users notice nothing. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.

import assert from 'node:assert/strict';
import { test } from 'uvu';
import { MiB, must } from '../../../src/runtime/base/index.ts';
import { DirectedCluster } from './directed-cluster.ts';
import { FragmentWatch } from './fragment-watch.ts';

const keys = Array.from({ length: 6 }, (_, at) => `film ${at}`);
const filmOf = (key: string) => Buffer.alloc(MiB + 1, key);
const asBytes = { valueEncoding: 'buffer' } as const;

/** With `redundancy`, the nodes write the code of 0.6.0 until the script calls `toDefault`. */
function withFilms(
  nodes: number,
  redundancy: '2+1' | undefined,
  script: (cluster: DirectedCluster, toDefault: () => void) => void,
): Promise<void> {
  const engine = { compression: false, redundancy };
  const written = (cluster: DirectedCluster): void => {
    const options = { ...asBytes, ttlMs: 3_600_000 };
    for (const key of keys) cluster.wait(cluster.db.put(key, filmOf(key), options));
    untilKeptAs(cluster, redundancy ?? '2+2');
    script(cluster, () => {
      engine.redundancy = undefined;
      cutPower(cluster);
    });
  };
  return DirectedCluster.with(1, written, engine, {
    layout: { nodes, shards: 2 },
    isObserved: true,
  });
}

function cutPower({ machines }: DirectedCluster): void {
  for (const machine of machines) machine.end('power');
  for (const machine of machines) machine.start();
}

/** Waits until the cluster is healthy, and every value has all fragments of this code. */
function untilKeptAs(cluster: DirectedCluster, code: string): void {
  for (let second = 0; ; second++) {
    cluster.pass(1_000);
    const { verdict, sentence } = cluster.wait(cluster.db.health());
    const codes = keys.map((key) => {
      const { data, parity, present } = must(cluster.wait(cluster.db.stat(key))?.large, key);
      return present === data + parity ? `${data}+${parity}` : 'incomplete';
    });
    if (verdict === 'healthy' && codes.every((one) => one === code)) return;
    assert.ok(second < 60, `the values are ${codes}: ${sentence}`);
  }
}

function entriesOf(cluster: DirectedCluster) {
  return keys.map((key) => {
    const entry = must(cluster.wait(cluster.db.getEntry(key, asBytes)), key);
    return { ...entry, value: filmOf(key).equals(Buffer.from(entry.value)) };
  });
}

const sumOf = ({ counts }: FragmentWatch): number => counts.reduce((sum, count) => sum + count);

test('2+1 on four nodes becomes three copies through power cuts', () =>
  withFilms(4, '2+1', (cluster, toDefault) => {
    const random = cluster.run.random.stream('cuts');
    const before = entriesOf(cluster);
    const watch = new FragmentWatch(cluster, { data: 2 });
    toDefault();
    for (const stored of [1, 4, 9]) {
      watch.until('a copy', () => watch.stored >= stored);
      watch.pass(3 * random.float());
      cutPower(cluster);
    }
    const hasNoParts = () => watch.counts.every((count) => count % 2 === 0);
    watch.until('the copies', () => hasNoParts() && sumOf(watch) === 6 * keys.length);
    untilKeptAs(cluster, '1+2');
    assert.deepEqual(entriesOf(cluster), before, 'values, versions and expiries stay');
  }));

test('a watch sees only the writes that overtake the copies, and those stay', () =>
  withFilms(5, undefined, (cluster) => {
    const { db } = cluster;
    const [deleted, replaced] = ['gone', 'other'];
    for (const key of [deleted, replaced]) cluster.wait(db.put(key, filmOf(key), asBytes));
    const before = entriesOf(cluster);
    const changes = db.watch({ gte: 'film', lte: replaced })[Symbol.asyncIterator]();
    const first = changes.next();
    cluster.pass(1_000);
    const watch = new FragmentWatch(cluster, { data: 2 });
    cluster.wait(cluster.change({ kind: 'replicas', replicas: 5 }));
    watch.until('a copy', () => watch.stored > 0);
    cluster.wait(db.del(deleted));
    assert.match(JSON.stringify(cluster.wait(first).value), /gone/);
    const second = changes.next();
    cluster.wait(db.put(replaced, 'small'));
    assert.match(JSON.stringify(cluster.wait(second).value), /small/);
    const third = changes.next();
    untilKeptAs(cluster, '1+4');
    assert.deepEqual(cluster.wait(db.getMany([deleted, replaced])), [undefined, 'small']);
    assert.deepEqual(entriesOf(cluster), before);
    cluster.wait(db.put(deleted, 'last'));
    assert.match(JSON.stringify(cluster.wait(third).value), /last/);
    cluster.wait(must(changes.return?.(), 'a watch can end'));
  }));

test('a cluster of five nodes shrinks to three, and each keeps a copy', () =>
  withFilms(5, undefined, (cluster) => {
    const before = entriesOf(cluster);
    const watch = new FragmentWatch(cluster, { data: 2 });
    for (const node of [5, 4]) {
      const { fragments } = must(cluster.machines[node - 1], 'a machine');
      cluster.wait(cluster.change({ kind: 'remove', node }));
      watch.until(`node ${node} leaves`, () => fragments?.count === 0);
    }
    untilKeptAs(cluster, '1+2');
    assert.deepEqual(entriesOf(cluster), before);
  }));

test.run();
