/** The jobs of real stores go through the scheduler, which sees their calls; the docs list them. */
// long: real stores, and a simulated cluster
// The diffs of uvu read the clock, which a simulation refuses.
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import { storeOf } from '../../../src/api/database/index.ts';
import { ReplicaComparisons } from '../../../src/cluster/member/compare/replica-comparisons.ts';
import { open } from '../../../src/index.ts';
import { BackgroundScheduler, backgroundJobs } from '../../../src/runtime/background/index.ts';
import { MiB, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { asInternal } from '../../../src/storage/state/index.ts';
import { ManualClock } from '../../doubles/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { DirectedCluster } from '../../simulation/nodes/directed-cluster.ts';
import { sumIn } from '../slo/scraped.ts';

test('the table of the internals has every job, with its priority', () => {
  const page = new URL('../../../docs/internals/BACKGROUND.md', import.meta.url);
  const rows = [...readFileSync(page, 'utf8').matchAll(/^\| `(\w+)` \| (\w+) \|/gm)];
  assert.deepEqual(
    rows.map(([, job, priority]) => [job, priority]),
    Object.entries(backgroundJobs).map(([job, { priority }]) => [job, priority]),
  );
});

for (const form of [{}, { replicas: 3, shards: 1 }]) {
  test(`calls are load, and jobs are timed, with ${JSON.stringify(form)}`, async () => {
    const root = temporaryFolder();
    const db = await open(join(root, 'db'), { ...form, computeThreads: 1, segmentBytes: 4 * MiB });
    try {
      await db.put('large', 'v'.repeat(2 * MiB));
      await Promise.all(Array.from({ length: 5 * limits.busyCallsMin }, () => db.get('key')));
      assert.notEqual(must(storeOf(db).background, 'it is embedded').load.level, 'idle');
      await db.backup(join(root, 'backup'));
      await db.scrub();
      const text = await db.metrics();
      for (const job of ['backup', 'scrub', 'survey']) {
        assert.ok(sumIn(text, `themis_background_seconds_total{work="${job}"}`) > 0, job);
      }
    } finally {
      await db.close();
      rmSync(root, { recursive: true });
    }
  });
}

test('a node paces the scans of backups and not those of users; its followers see the load', () =>
  DirectedCluster.with(
    1,
    (cluster) => {
      const { db, client } = cluster;
      const { begin } = BackgroundScheduler.prototype;
      const schedulers = new Set<BackgroundScheduler>();
      let pacedPages = 0;
      BackgroundScheduler.prototype.begin = function (job, options) {
        schedulers.add(this);
        if (job === 'backup') pacedPages++;
        return begin.call(this, job, options);
      };
      try {
        for (let key = 0; key < 40; key++) cluster.wait(db.put(`${key}`, 'v'.repeat(30_000)));
        cluster.wait(db.values().all());
        assert.equal(pacedPages, 0);
        const store = must(client.store, 'it is connected');
        const snapshot = store.acquireSnapshot();
        const cursor = store.iterate(asInternal({ lt: Buffer.from('a') }), snapshot);
        while (cluster.wait(cursor.nextv(10)).length > 0);
        assert.ok(pacedPages > 0);
        // The first comparison shows the scheduler of every node.
        cluster.pass(limits.comparisonDelayMs + 10_000);
      } finally {
        BackgroundScheduler.prototype.begin = begin;
      }
      const areIdle = () => [...schedulers].map(({ load }) => load.level === 'idle');
      assert.deepEqual(areIdle(), [true, true, true]);
      for (let put = 0; put < 4 * limits.busyCallsMin; put++) cluster.wait(db.put('key', 'v'));
      assert.deepEqual(areIdle(), [false, false, false]);
    },
    {},
    { layout: { shards: 1 } },
  ));

for (const [roles, isCompared] of [
  [['voter'], false],
  [['voter', 'learner'], false],
  [['voter', 'voter'], true],
] as const) {
  test(`a group of ${roles.join(' and ')} has a daily comparison: ${isCompared}`, async () => {
    const clock = new ManualClock();
    const members = roles.map((role, at) => ({ node: at + 1, role }));
    const running = { replica: () => ({ membership: { members } }) };
    const engine = { running, node: { hosts: [{ group: 0, leader: 1 }] } };
    let hasBegun = false;
    const readProgress = () => {
      hasBegun = true;
      return new Promise(() => undefined);
    };
    const node = {
      environment: { clock },
      readyEngine: engine,
      startedEngine: engine,
      record: { membership: { self: { node: 1 } } },
      store: () => ({ get: readProgress }),
    };
    const comparisons = new ReplicaComparisons(node as never, {} as never);
    clock.advance(limits.comparisonDelayMs);
    comparisons.poll();
    await new Promise(setImmediate);
    assert.equal(hasBegun, isCompared);
  });
}

test.run();
