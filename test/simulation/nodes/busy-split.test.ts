/** A split beside writers and through a failover: its pages, batches, progress and events. */
// long: a simulated cluster
// The diffs of uvu read the clock, which a simulation refuses.

import assert from 'node:assert/strict';
import { test } from 'uvu';
import { OpenReplica } from '../../../src/cluster/replica/shard/open-replica.ts';
import { ShardTerritory } from '../../../src/cluster/replica/shard/shard-territory.ts';
import type { WorkMeter } from '../../../src/runtime/background/index.ts';
import { BackgroundPass } from '../../../src/runtime/background/pass.ts';
import { Deferred, KiB, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { DirectedCluster } from './directed-cluster.ts';

const keys = Array.from({ length: 6_000 }, (_, at) => `key ${10_000 + at}`);
const layout = { shards: 1 };

function split(cluster: DirectedCluster): void {
  cluster.wait(cluster.change({ kind: 'split', shard: 1 }));
}

function keepBusy(cluster: DirectedCluster): () => number {
  return cluster.repeat(1, () => cluster.db.get('absent'));
}

test('a split follows the log while it copies, and reads each page once', () =>
  DirectedCluster.with(
    1,
    (cluster) => {
      const { db, run } = cluster;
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
        if (!this.isWhole) return page;
        seen.gate = new Deferred();
        await seen.gate.promise;
        return page;
      };
      const { write: propose } = OpenReplica.prototype;
      OpenReplica.prototype.write = function (sent) {
        // Only the log can have brought the new owner a key that no page has reached yet.
        const isAhead = ({ key }: { key: Uint8Array }) => Buffer.from(key).toString() > 'key 12000';
        if (this.group === 2 && seen.pages < 3)
          seen.replayed += sent.operations.filter(isAhead).length;
        return propose.call(this, sent);
      };
      const endReads = keepBusy(cluster);
      ShardTerritory.prototype.clear = function (after) {
        seen.isClearing = true;
        return clear.call(this, after);
      };
      try {
        split(cluster);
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
        OpenReplica.prototype.write = propose;
      }
      endReads();
      assert.ok(seen.pages >= keys.length / 1_000, 'pages are short while calls are served');
      assert.ok(seen.replayed > 0, 'changes are replayed between the pages');
      assert.deepEqual(cluster.wait(db.getMany(keys)), [...model.values()]);
    },
    {},
    { layout },
  ));

test('a split moves batches, counts its keys, and its end is recorded after a failover', () =>
  DirectedCluster.with(
    1,
    (cluster) => {
      const { db, run } = cluster;
      for (let at = 0; at < keys.length; at += 1_000) {
        const some = keys.slice(at, at + 1_000);
        cluster.wait(db.batch(some.map((key) => ({ type: 'put', key, value: 'v' }))));
      }
      const activity = () => cluster.wait(db.health()).activities.find((a) => a.kind === 'split');
      const { entries } = ShardTerritory.prototype;
      const held: Deferred[] = [];
      ShardTerritory.prototype.entries = async function (slots, after) {
        const gate = new Deferred();
        if (after === null) gate.resolve();
        else held.push(gate);
        await gate.promise;
        return entries.call(this, slots, after);
      };
      const nextPage = () => {
        held.pop()?.resolve();
        run.until(60_000, 'the next page', () => (held.length > 0 ? null : 'none'));
        return must(activity(), 'the split is shown');
      };
      try {
        const endReads = keepBusy(cluster);
        split(cluster);
        let shown = nextPage();
        // The new shard is read first.
        if (shown.done === 0) shown = nextPage();
        assert.equal(shown.total, keys.length / 2);
        let copied = 0;
        for (; shown.sentence.includes('copies'); shown = nextPage()) {
          assert.ok(shown.done >= copied && shown.done <= Number(shown.total), shown.sentence);
          copied = shown.done;
        }
        assert.equal(shown.total, copied, 'the total of the deletion is exact');
        assert.ok(shown.done > 0 && shown.done < copied / 2, shown.sentence);
        const commands = Number(cluster.wait(db.health()).groups[2]?.committed);
        assert.ok(commands < copied / 50, `${commands} commands`);
        endReads();
        // The other nodes get the directory by gossip, which lacks the move.
        cluster.pass(5_000);
        cluster.leaderOf(0).end('killed');
      } finally {
        ShardTerritory.prototype.entries = entries;
      }
      cluster.pass(10_000);
      assert.equal(activity(), undefined);
      const ends = cluster.wait(db.events()).filter(({ event }) => event === 'split ended');
      assert.deepEqual(
        ends.map(({ details }) => details),
        [{ shard: 1, to: 2 }],
      );
      assert.equal(cluster.wait(db.keys().all()).length, keys.length);
    },
    {},
    { layout },
  ));

test('a split that resumes with its shard closed does not yield', () =>
  DirectedCluster.with(
    1,
    (cluster) => {
      const { db, run } = cluster;
      const some = keys.slice(0, 100);
      cluster.wait(db.batch(some.map((key) => ({ type: 'put', key, value: 'v' }))));
      const { end } = ShardTerritory.prototype;
      const { step } = BackgroundPass.prototype;
      const yields: boolean[] = [];
      let failures = 0;
      ShardTerritory.prototype.end = async function (generation, slots) {
        const last = await end.call(this, generation, slots);
        if (slots.length > 0 && failures++ === 0) throw new ThemisError('THEMIS_IO', 'Planted.');
        return last;
      };
      BackgroundPass.prototype.step = function <T>(
        work: (meter: WorkMeter) => T | Promise<T>,
        bytes?: number,
      ) {
        const isYielding = !this.isLate;
        if (this.job === 'split' && yields.at(-1) !== isYielding) yields.push(isYielding);
        return step.call(this, work, bytes) as Promise<T>;
      };
      try {
        split(cluster);
        run.until(60_000, 'copy, second copy, deletion', () =>
          yields.length === 3 ? null : `${yields}`,
        );
      } finally {
        ShardTerritory.prototype.end = end;
        BackgroundPass.prototype.step = step;
      }
      assert.deepEqual(yields, [true, false, true]);
      assert.deepEqual(
        cluster.wait(db.getMany(some)),
        some.map(() => 'v'),
      );
    },
    {},
    { layout },
  ));

test.run();
