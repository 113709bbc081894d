/** "Calls" of docs/reference/OBJECTIVES.md: the exact counts that each source of traffic adds. */
// long: every source of traffic, in two forms
// real-time: the command line and real nodes make the calls
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { storeOf } from '../../../src/api/database/index.ts';
import { restoreFrom } from '../../../src/api/database/restore.ts';
import { connect, open, restore, type Themis } from '../../../src/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { sourceOfStore } from '../../../src/store/backup/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { patient } from '../../promises/access.ts';
import { keyIn, shards, spreadKeys } from '../../promises/keys.ts';
import { fill, large, numbered, put, take, until } from '../../promises/trial.ts';
import { runCli } from '../../tools/cli/spawn-cli.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

interface World {
  readonly db: Themis;
  readonly folder: string;
  /** Runs a command line on the store. */
  cli(...words: (string | number)[]): Promise<void>;
}

/** Reads, writes, scans and transactions, as in `rrw`. Null: the form has no such work. */
type Row = [work: (world: World) => Promise<unknown>, embedded: string | null, nodes: string];

const engine = { computeThreads: 1, segmentBytes: 8 * 2 ** 20 };
const spread = spreadKeys('s');
const [a, b] = spread;
const { signal } = new AbortController();
const many = numbered('many', 300);

/** A closed store with small values and a large one. */
async function newSource(folder: string, value: string): Promise<string> {
  const db = await open(folder, engine);
  await fill(db, [...many, ...spread], value);
  await db.put('large', large + value);
  await db.close();
  return folder;
}

async function restoreRange({ db, folder }: World): Promise<void> {
  const source = await open(await newSource(join(folder, 'range'), 'range'), engine);
  const range = { gte: Buffer.from('l'), lt: Buffer.from('t') };
  const restored = restoreFrom(sourceOfStore(storeOf(source), source.location), db, { range });
  await restored.finally(() => source.close());
}

async function useLease({ db }: World): Promise<void> {
  const lease = await db.lease('renewed', { ttlMs: 8_000 });
  const left = async () => must((await db.leases.list())[0]?.remainingMs, 'it is held');
  let before = await left();
  await until('the lease is renewed', async () => {
    const last = before;
    before = await left();
    return before > last;
  });
  await lease.release();
}

async function runSaga({ db }: World, name: string, writes: boolean): Promise<void> {
  db.registerSaga(name, {
    steps: [
      { name: 'one', run: ({ transaction }) => writes && transaction((tx) => tx.put(a, 'v')) },
    ],
  });
  await db.saga(name, {}, { id: name });
  await db.sagas.list();
}

/** Its writes are a put, and the deletion at the expiry. */
async function watchExpiry({ db }: World): Promise<void> {
  const watch = db.watch({ gte: 'brief', lte: 'brief' });
  await db.put('brief', 'v', { ttlMs: 1 });
  await take(watch[Symbol.asyncIterator](), 2);
  await watch.close();
}

async function administer({ db }: World): Promise<void> {
  await Promise.all([db.health(), db.events(), db.info(), db.metrics(), db.usage()]);
  await Promise.all([db.capacity(), db.contents(), db.transactions.list(), db.takeSnapshot()]);
  await db.compactRange('a', 'z');
}

async function moveReplica({ db, cli }: World): Promise<void> {
  const nodesOf = async () => must((await db.health()).groups[1], 'it has shard 1');
  const { leader, nodes } = await nodesOf();
  const spare = must(
    [1, 2, 3, 4].find((node) => !nodes.includes(node)),
    'one has no replica',
  );
  const moves = async () => {
    const events = (await db.events()).filter(({ event }) => event === 'replicas changed');
    return events.filter(({ details }) => details['shard'] === 1).length;
  };
  const before = await moves();
  await cli('shard', 'move', 1, must(leader, 'it is led'), spare);
  await until('the replica has moved, or the cluster moves one back', async () => {
    const now = await nodesOf();
    return (now.leader !== leader && now.nodes.includes(spare)) || (await moves()) > before + 1;
  });
}

async function split({ db, cli }: World): Promise<void> {
  await cli('shard', 'split', 2);
  await until('the shard is split', async () => {
    return (await db.events()).some(({ event }) => event === 'split ended');
  });
}

async function writeFenced({ db }: World): Promise<void> {
  const lease = await db.lease('fence');
  await db.put(a, 'v', { lease });
  await lease.release();
}

/** In this order. test/promises/counted.ts has the plain use of every method. */
const rows: Readonly<Record<string, Row>> = {
  restore: [async (to) => restore(await newSource(join(to.folder, 'all'), 'v'), to.db), null, ''],
  'restore of a range': [restoreRange, '', ''],
  backup: [({ db, folder }) => db.backup(join(folder, 'backup')), '', ''],
  export: [({ cli }) => cli('export'), '', ''],
  repair: [({ db }) => db.repair(), '', ''],
  'repair of a key': [({ db }) => db.repair({ key: 'large' }), '', ''],
  scrub: [({ db }) => db.scrub(), '', ''],
  administration: [administer, '', ''],
  'lease and its renewals': [useLease, '', ''],
  'write under a lease': [writeFenced, 'w', 't'],
  saga: [(world) => runSaga(world, 'quiet', false), '', ''],
  'saga with a transaction': [(world) => runSaga(world, 'writing', true), 't', 't'],
  'watch and expiry': [watchExpiry, 'w', 'w'],
  'put of a large value': [({ db }) => db.put('large', large), 'w', 'w'],
  'get of a large value': [({ db }) => db.get('large'), 'r', 'r'],
  'stream of a large value': [({ db }) => text(db.getStream('large')), 'r', 'r'],
  'getMany in one shard': [({ db }) => db.getMany([a, keyIn(1, 'x')]), 'r', 'r'],
  'getMany over shards': [({ db }) => db.getMany([...spread]), 'r', 'rrrr'],
  'batch over shards': [({ db }) => db.batch(spread.map((key) => put(key))), 'w', 't'],
  // With a signal it is never lean, and so asks for a second page. A node that reads a short
  // range without cursors counts one page for each shard.
  'scan in pages': [({ db }) => db.keys({ gte: 's', signal }).all(), 'ss', 's{4,8}'],
  'clear with a limit': [({ db }) => db.clear({ gte: b, limit: 1 }), 'w', 'w'],
  split: [split, null, ''],
  move: [moveReplica, null, ''],
};

async function lettersOf(db: Themis): Promise<Map<string, number>> {
  const { latency_slos, failed_calls } = await db.slo();
  const counts = latency_slos.map(
    ({ query_type, calls }) => [query_type.charAt(0), calls] as const,
  );
  return new Map([...counts, ['!', failed_calls]]);
}

/** The first row also has all that came before it: the start, probes, the base of the archive. */
async function assertCounts(db: Themis, folder: string, endpoints?: string): Promise<void> {
  const env =
    endpoints === undefined
      ? { THEMIS_DIR: db.location }
      : { THEMIS_ENDPOINTS: endpoints, THEMIS_INSECURE: 'true' };
  const cli: World['cli'] = async (...words) => {
    const { exit, err } = await runCli(words.map(String), { cwd: folder, env });
    assert.is(exit, 0, err);
  };
  const wrong: string[] = [];
  let before = new Map<string, number>();
  for (const [name, [work, embedded, nodes]] of Object.entries(rows)) {
    const meant = endpoints === undefined ? embedded : nodes;
    if (meant === null) continue;
    await work({ db, folder, cli });
    const after = await lettersOf(db);
    const added = Array.from(after, ([kind, all]) => kind.repeat(all - (before.get(kind) ?? 0)));
    if (!new RegExp(`^${meant}$`).test(added.join(''))) wrong.push(`${name}: ${added.join('')}`);
    before = after;
  }
  assert.equal(wrong, []);
}

for (const [form, layout] of Object.entries({
  plain: {},
  replicas: { replicas: 3, shards, ...patient },
})) {
  test(`${form}: each source adds its calls and no others`, async () => {
    const folder = temporaryFolder();
    const archive = join(folder, 'archive');
    const db = await open(join(folder, 'store'), { ...engine, ...layout, archive });
    await assertCounts(db, folder).finally(() => db.close());
  });
}

test('nodes: each source adds its calls and no others', async () => {
  const folder = temporaryFolder();
  const archive = join(folder, 'archive');
  const options = { shards, engine: { ...engine, ...patient, archive } };
  await using world = await NodeWorld.serving(4, options);
  await using db = await connect(world.peers, { insecure: true });
  await assertCounts(db, folder, world.peers.join(','));
});

test.run();
