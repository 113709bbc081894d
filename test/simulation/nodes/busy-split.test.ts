/** A split ends in one attempt, however much is written beside its copy. */
// long: a simulated cluster
// The diffs of uvu read the clock, which a simulation refuses.
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { ShardTerritory } from '../../../src/cluster/replica/shards/shard-territory.js';
import { MetadataClient, RpcClient } from '../../../src/network/rpc/index.js';
import { Deferred, KiB } from '../../../src/runtime/base/index.js';
import { SimClock } from '../sim-clock.js';
import { DirectedCluster } from './directed-cluster.js';
import { SimLife } from './sim-life.js';

const keys = Array.from({ length: 6_000 }, (_, at) => `key ${10_000 + at}`);
const layout = { shards: 1 };

test('a split follows the log while it copies, and reads each page once', () =>
  DirectedCluster.with(
    1,
    (cluster) => {
      const { db, run, land } = cluster;
      const model = new Map<string, string>();
      const write = (some: readonly string[], value: string): void => {
        cluster.wait(db.batch(some.map((key) => ({ type: 'put', key, value }))));
        for (const key of some) model.set(key, value);
      };
      for (let at = 0; at < keys.length; at += 200)
        write(keys.slice(at, at + 200), 'x'.repeat(200));

      // Each page of the former owner waits for writes before it, within it and after it.
      const { entries, clear } = ShardTerritory.prototype;
      const seen = { pages: 0, replayed: 0, isClearing: false, gate: null as Deferred | null };
      ShardTerritory.prototype.entries = async function (...query) {
        const page = await entries.apply(this, query);
        // Only the log can have brought the new owner a key that no page has reached yet.
        if (!this.isWhole && !seen.isClearing) seen.replayed += page.entries.length;
        if (!this.isWhole) return page;
        seen.gate = new Deferred();
        await seen.gate.promise;
        return page;
      };
      ShardTerritory.prototype.clear = function (after) {
        seen.isClearing = true;
        return clear.call(this, after);
      };
      try {
        const life = new SimLife('operator', new SimClock(run.scheduler, 1, 0));
        const rpc = new RpcClient({
          certificates: null,
          timers: life.timers,
          dial: land.dialOf(life),
        });
        const metadata = new MetadataClient(rpc.channel(cluster.leaderOf(0).address));
        cluster.wait(metadata.change({ kind: 'split', shard: 1 }));
        for (;;) {
          run.until(60_000, 'the next page', () => (seen.gate || seen.isClearing ? null : 'none'));
          const { gate } = seen;
          if (gate === null) break;
          seen.gate = null;
          assert.ok(++seen.pages <= keys.length / 1_000 + 2, 'no page is short, and none repeated');
          const spread = keys.filter((_, at) => at % 750 === 0);
          for (let n = 0; n < 16; n++) write(spread, `${seen.pages} ${n}`.padEnd(4 * KiB));
          gate.resolve();
        }
      } finally {
        Object.assign(ShardTerritory.prototype, { entries, clear });
      }
      assert.ok(seen.replayed > 0, 'changes are replayed between the pages');
      assert.deepEqual(cluster.wait(db.getMany(keys)), [...model.values()]);
    },
    {},
    { layout },
  ));

test.run();
