/** Iterators and snapshots wait for a stalled node, and keep their point in time. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { DirectedCluster } from './directed-cluster.ts';

const keys = Array.from({ length: 600 }, (_, at) => `key ${1_000 + at}`);
const unavailable = { code: 'THEMIS_UNAVAILABLE' };

/** Values so long that every reader needs further pages. */
function fill(cluster: DirectedCluster, mark: string): [string, string][] {
  const model = keys.map((key): [string, string] => [key, mark.padEnd(600)]);
  for (let at = 0; at < model.length; at += 50) {
    cluster.wait(Promise.all(model.slice(at, at + 50).map((entry) => cluster.db.put(...entry))));
  }
  return model;
}

/** A scan and a snapshot that have begun. */
function readersOf(cluster: DirectedCluster) {
  const { db } = cluster;
  const [iterator, snapshot] = [db.iterator<string, string>({}), db.snapshot()];
  const [first] = cluster.wait(Promise.all([iterator.nextv(1), db.get('key', { snapshot })]));
  return {
    scan: async () => [...first, ...(await iterator.all())],
    atSnapshot: () => db.iterator<string, string>({ snapshot }).all(),
    get: () => db.get(must(keys[0], 'a key'), { snapshot }),
    close: () => snapshot.close(),
  };
}

for (const layout of ['one leader', 'spread leaders']) {
  test(`readers outlast the stall of each node, which writes do not wait for: ${layout}`, () =>
    DirectedCluster.with(1, (cluster) => {
      for (const [round, stallMs] of [1_500, 6_000, 20_000].entries()) {
        const model = fill(cluster, `${round}`);
        const stalled =
          layout === 'one leader' ? cluster.leaderOf(1) : must(cluster.machines[round], 'a node');
        if (layout !== 'one leader') {
          for (const [at, to] of cluster.machines.entries())
            cluster.leaderOf(at + 1).handOver(at + 1, to);
          cluster.pass(100);
        }
        const [waiting, idle] = [readersOf(cluster), readersOf(cluster)];
        const endMs = cluster.nowMs + stallMs;
        cluster.pause(stalled, stallMs);
        const read = Promise.all([waiting.scan(), waiting.atSnapshot(), waiting.get()]);
        const begun = cluster.db.iterator().all();
        assert.deepEqual(cluster.wait(begun), model, 'a new scan goes to the next leader');
        fill(cluster, 'later');
        assert.ok(stallMs < 5_000 || cluster.nowMs < endMs, 'the writes have not waited');
        assert.deepEqual(cluster.wait(read), [model, model, model[0]?.[1]]);
        assert.deepEqual(cluster.wait(Promise.all([idle.scan(), idle.atSnapshot()])), [
          model,
          model,
        ]);
        cluster.wait(Promise.all([waiting.close(), idle.close()]));
        cluster.whenWhole();
      }
      // A drain waits for pins, so it shows that the retired connections have released theirs.
      const beganMs = cluster.nowMs;
      for (const { node } of cluster.machines)
        cluster.wait(must(node, 'it runs').drain({ readersMs: 50_000 }));
      assert.ok(cluster.nowMs - beganMs < 20_000);
    }));
}

test('readers fail when their node stays silent, and a transaction runs again sooner', () =>
  DirectedCluster.with(1, (cluster) => {
    fill(cluster, 'old');
    const [readers, leader] = [readersOf(cluster), cluster.leaderOf(1)];
    let [runs, beganMs] = [0, 0];
    const counted = cluster.db.transaction(async (tx) => {
      const iterator = tx.iterator();
      await iterator.nextv(1);
      if (runs++ === 0) {
        beganMs = cluster.nowMs;
        cluster.pause(leader, 10 * limits.silentReadMs);
      }
      return 1 + (await iterator.all()).length;
    });
    assert.equal(cluster.wait(counted), keys.length);
    assert.ok(runs > 1 && cluster.nowMs - beganMs < 4_000, `${runs} runs`);
    cluster.wait(assert.rejects(readers.scan(), unavailable));
    cluster.wait(assert.rejects(readers.atSnapshot(), unavailable));
    const waitedMs = cluster.nowMs - beganMs;
    assert.ok(
      waitedMs >= limits.silentReadMs && waitedMs < limits.silentReadMs + 5_000,
      `${waitedMs}`,
    );
  }));

test.run();
