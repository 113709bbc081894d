// real-time: stores and nodes on real disks and sockets, whose probes run by the clock
/** The documented metrics move in the forms that the manual names; the probe stays unseen. */
// long: three forms, with restarts and an outage
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, open, type RunningNode, type Themis } from '../../../src/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { eventually } from '../../deploy/eventually.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { patient } from '../../promises/access.ts';
import { NodeWorld } from '../../worlds/nodes.ts';
import { documented, sumIn } from './scraped.ts';

test.after(keepProcessAlive());

const ordinary = documented('reference/METRICS.md', 'In ordinary use').filter(([name]) => {
  // These are 0 for a healthy store.
  return !name.startsWith('themis_health_');
});
const afterFaults = documented('reference/METRICS.md', 'Under load and after faults');
const gauges = documented('reference/OBJECTIVES.md', 'Gauges');
const ofCommits = documented('reference/METRICS.md', 'Transactions over').filter(([name]) => {
  // These need a conflict, a lost coordinator, or a scrape during the commit.
  return !/aborts|timeouts|conflicts|intents|active|blocked|oldest/.test(name);
});
const keys = Array.from({ length: 16 }, (_, n) => `key${'s'.repeat(n)}`);
const small = { computeThreads: 1, segmentBytes: 32 * 2 ** 20 };

async function use(db: Themis, saga = 'order'): Promise<void> {
  await Promise.all(keys.map((key) => db.put(key, 'a')));
  for (const protocol of ['two-phase', 'three-phase', 'percolator'] as const) {
    await db.transaction((tx) => Promise.all(keys.map((key) => tx.put(key, 'b'))), { protocol });
  }
  const fail = (): never => {
    throw new RangeError('declined');
  };
  const steps = [
    { name: 'first', run: () => 1, compensate: () => undefined },
    { name: 'second', run: fail },
  ];
  db.registerSaga(saga, { steps });
  await db.saga(saga, null, { id: saga }).catch(String);
  await db.takeSnapshot();
  await Promise.all([db.getMany(keys), db.keys({ limit: 3 }).all(), db.get('key')]);
}

/** Scrapes until `missing` finds nothing, and returns the text. */
function until(
  scrape: () => Promise<string>,
  missing: (text: string) => string[],
): Promise<string> {
  return eventually(async () => {
    const text = await scrape();
    assert.equal(missing(text), []);
    return text;
  });
}

function stillZero(names: readonly string[]): (text: string) => string[] {
  // Gauges since the last scrape need not be above 0 at the same time.
  const zero = new Set(names);
  return (text) => {
    for (const name of zero) if (sumIn(text, name) > 0) zero.delete(name);
    return [...zero];
  };
}

async function assertMoved(places: string[], scrape: () => Promise<string>): Promise<void> {
  const here = (rows: typeof ordinary) => rows.filter(([, where]) => places.includes(where));
  const moving = [...here(ordinary), ...(places.includes('clusters') ? ofCommits : [])];
  assert.ok(moving.length > 20, 'the tables were found');
  const text = await until(scrape, stillZero(moving.map(([name]) => name)));
  const absent = [...here(afterFaults), ...gauges].filter(([name]) => {
    return !text.includes(`# TYPE ${name} `);
  });
  assert.equal(absent, []);
}

for (const form of [{}, { replicas: 3, shards: 3 }]) {
  const places = 'replicas' in form ? ['all', 'clusters'] : ['all'];
  test(`metrics move, and windows survive a restart, with ${JSON.stringify(form)}`, async () => {
    const folder = temporaryFolder();
    const first = await open(folder, { ...small, ...form });
    await first.put('first', '1');
    await first.close();
    const db = await open(folder);
    try {
      const { calls, availability } = await db.slo();
      assert.equal([calls, availability], [1, 1]);
      await use(db);
      await using(db.snapshot(), () => assertMoved(places, () => db.metrics()));
      assert.ok((await db.usage()).shards.every(({ callsPerSecond }) => callsPerSecond > 0));
      assert.ok((await db.capacity()).dataBytes > 0);
    } finally {
      await db.close();
      rmSync(folder, { recursive: true });
    }
  });
}

function using(open: { close(): Promise<void> }, work: () => Promise<unknown>): Promise<unknown> {
  return work().finally(() => open.close());
}

test('at nodes, metrics move, the probe is unseen, and an idle outage burns budget', async () => {
  const engine = { ...small, ...patient, slo: { probeSeconds: 1 } };
  await using world = await NodeWorld.serving(3, { shards: 3, engine });
  const { root, peers, nodes } = world;
  const first = world.node(1);
  const scrape = async () => (await Promise.all(nodes.map((node) => node.metrics()))).join('');
  const db = await connect(peers, { insecure: true });
  await using(db, async () => {
    await assertUnseen(db, scrape, join(root, 'backup'));
    await use(db);
    const leaders = first.status().groups.map(({ leader }) => leader);
    const leader = must(nodes[must(leaders[1] ?? null, 'shard 1 has a leader') - 1], 'it runs');
    await leader.drain();
    await leader.stop();
    const others = ['themis_replica_lag_entries', 'themis_replica_lag_seconds'];
    await until(scrape, stillZero([...others, 'themis_shard_leader_changes_total']));
    assert.match((await db.slo()).warnings[0]?.message ?? '', /measurements are missing/);
    nodes[nodes.indexOf(leader)] = await world.start(nodes.indexOf(leader) + 1);
    await Promise.all(nodes.map((node) => node.whenReady()));
    await use(db, 'again');
    const iterator = db.iterator();
    await iterator.next();
    await using(iterator, () => assertMoved(['all', 'clusters', 'node'], scrape));
  });
  const [survivor, ...stopped] = nodes as [RunningNode, ...RunningNode[]];
  await Promise.all(stopped.map((node) => node.stop()));
  const failures = (text: string) => sumIn(text, 'themis_probes_total{result="failure"}');
  const before = failures(await survivor.metrics());
  await until(scrape, (text) => (failures(text) >= before + 6 ? [] : ['failed probes']));
  const { error_budget, active_alerts } = await survivor.slo();
  assert.ok(error_budget < 0);
  assert.match(active_alerts.join(), /availability:1.*availability:2.*min_replicas.*critical/);
});

async function assertUnseen(db: Themis, scrape: () => Promise<string>, to: string): Promise<void> {
  const watch = db.watch();
  const next = watch.next();
  const successes = (text: string) => sumIn(text, 'themis_probes_total{result="success"}');
  const before = successes(await scrape());
  const text = await until(scrape, (now) => (successes(now) >= before + 9 ? [] : ['probes']));
  assert.is(sumIn(text, 'themis_calls_total'), 0);
  assert.equal(await db.keys().all(), []);
  assert.is((await db.backup(to)).entries, 0);
  await db.put('seen', '1');
  const changes = (await next).value?.changes ?? [];
  assert.equal(
    changes.map(({ key }) => key),
    ['seen'],
  );
  await watch.return();
}

test.run();
