/** The archive of a cluster: through transfers, a split, the loss of its writer or all nodes. */
// real-time: nodes gossip, detect failures and elect leaders by the real clock
import { once } from 'node:events';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { readinessOf } from '../../../../src/cluster/member/index.ts';
import { connect, type Themis } from '../../../../src/index.ts';
import type { Attempt } from '../../../../src/protocols/transaction/index.ts';
import { must } from '../../../../src/runtime/base/index.ts';
import {
  keepProcessAlive,
  nodeClock,
  nodeTimers,
  systemRandom,
  type Timers,
} from '../../../../src/runtime/io/index.ts';
import { readSegment } from '../../../../src/store/backup/archive/segments.ts';
import {
  Archiver,
  fillStore,
  openArchive,
  Pace,
  readBranches,
  readContents,
  rehearse,
  restorePointAt,
} from '../../../../src/store/backup/index.ts';
import type { PublicStore } from '../../../../src/store/contract/index.ts';
import { clientOf } from '../../../api/server/client-of.ts';
import { freeAddresses } from '../../../api/server/free-ports.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../promises/trial.ts';
import { startCli } from '../../../tools/cli/spawn-cli.ts';
import { NodeWorld } from '../../../worlds/nodes.ts';
import { bytes, Stepped, stateAt } from './archived.ts';

const accounts = 24;
const tickMs = 60;

/** Each worker has accounts of its own, and a key that counts its transfers. */
function transfer(client: PublicStore, worker: number, round: number): Promise<unknown> {
  const [from, to] = [0, 1].map((at) => bytes(`account ${worker * 6 + ((round + at) % 6)}`));
  const run = async (attempt: Attempt): Promise<void> => {
    for (const [key, amount] of [
      [from, -round],
      [to, round],
    ] as [Buffer, number][]) {
      const value = bytes(`${Number(String((await attempt.get(key)) ?? 0)) + amount}`);
      attempt.write([{ type: 'put', key, value }]);
    }
  };
  const work = { run, commit: (attempt: Attempt) => attempt.commit(attempt.operations) };
  return client.transactions.run(work, { timeoutMs: 30_000, attemptsMax: 1_000 });
}

test('every moment has whole transfers, and the last one all of them', async () => {
  const world = new NodeWorld(3);
  const archive = `${world.root}/archive`;
  const real = nodeTimers();
  const timers: Timers = { ...real, every: (_, tick) => real.every(tickMs, tick) };
  const archivers = new Map<number, Archiver>();
  const writer = () => [...archivers].find(([, one]) => one.status().state === 'shipping');
  try {
    for (const node of [1, 2, 3]) {
      const deps = {
        clock: nodeClock(),
        timers,
        random: systemRandom(),
        keepAlive: keepProcessAlive,
      };
      world.archiver = await Archiver.of(world.folder(node), { archive }, deps);
      archivers.set(node, must(world.archiver, 'it has an archive'));
      await world.start(node);
    }
    await world.until(() => writer() !== undefined);
    const client = await clientOf(world);
    let isOver = false;
    const workers = Array.from({ length: accounts / 6 }, async (_, worker) => {
      // The outcome of a transfer may be unknown when its node stops; the sum is the same.
      for (let round = 1; !isOver; round++) await transfer(client, worker, round).catch(() => null);
    });
    const shippedLater = async (): Promise<void> => {
      const nowMs = Date.now() + 3 * tickMs;
      await world.until(() => (writer()?.[1].status().archivedMs ?? 0) > nowMs);
    };
    await shippedLater();
    await world.change({ kind: 'split', shard: 1 });
    await world.until(() => client.watches.logs.shardsOf({}).length === 3);
    await shippedLater();
    const [first] = must(writer(), 'a node ships');
    archivers.delete(first);
    await world.stop(first);
    await shippedLater();
    isOver = true;
    await Promise.all(workers);
    await shippedLater();
    const keys = Array.from({ length: accounts }, (_, at) => `account ${at}`);
    const values = await client.getMany(keys.map(bytes));
    assert.is((await client.status()).archive?.state, 'shipping');
    await client.close();
    for (const node of archivers.keys()) await world.stop(node);
    const expected = Object.fromEntries(keys.map((key, at) => [key, String(values[at])]));
    assert.equal(await stateAt(archive, null), expected);
    await checkMoments(archive);
  } finally {
    await world.close();
  }
});

async function checkMoments(location: string): Promise<void> {
  const archive = await openArchive(location);
  const { spans, newest } = await readContents(archive);
  assert.is(spans.length, 1, 'neither the split nor the new writer needs a base');
  const stride = Math.ceil(newest / 25);
  for (let number = 2; number <= newest; number += stride) {
    const { timeMs } = (await readSegment(archive, number)).header;
    const balances = Object.values(await stateAt(location, timeMs));
    assert.is(
      balances.reduce((sum, balance) => sum + Number(balance), 0),
      0,
      `segment ${number}`,
    );
  }
  await rehearse(archive, () => undefined);
}

/** `never`: a client restores the nodes. */
async function restoredNodes(restore: 'never' | 'if-missing'): Promise<void> {
  const world = new NodeWorld(3);
  const archive = `${world.root}/archive`;
  const former = await Stepped.open(`${world.root}/former`, { archive });
  await former.store.put(bytes('before'), bytes('1'));
  await former.close();
  const timing = { clock: nodeClock(), timers: nodeTimers() };
  const archivers: Archiver[] = [];
  try {
    for (const node of [1, 2, 3]) {
      const deps = { ...timing, random: systemRandom(), keepAlive: keepProcessAlive };
      world.archiver = await Archiver.of(world.folder(node), { archive, restore }, deps);
      archivers.push(must(world.archiver, 'it has an archive'));
      await world.start(node);
    }
    const reasons = () =>
      [...world.running.values()].map((one) => readinessOf(one.checks()).reasons);
    if (restore === 'never') {
      await world.until(() => reasons().every((own) => /This cluster is empty/.test(own.join())));
      const store = await clientOf(world, { restoring: true });
      const choice = { atMs: null, range: null };
      const point = await restorePointAt(await openArchive(archive), choice);
      const pace = new Pace(timing, {});
      await fillStore({ ...timing, ...point, store, location: 'nodes', range: null, pace });
      pace.end();
      await store.close();
    }
    await world.until(() => reasons().flat().length === 0);
    const store = await clientOf(world);
    await store.put(bytes('after'), bytes('2'));
    const writtenMs = Date.now();
    await world.until(() => archivers.some((one) => (one.status().archivedMs ?? 0) > writtenMs));
    await store.close();
    assert.equal(await stateAt(archive, null), { after: '2', before: '1' });
    const branches = await readBranches(await openArchive(archive));
    const bases = branches.map(
      ({ contents }) => contents.spans.flatMap((span) => span.bases).length,
    );
    assert.equal(bases, restore === 'never' ? [1, 1] : [1]);
  } finally {
    await world.close();
  }
}

for (const restore of ['never', 'if-missing'] as const) {
  test(`new nodes are ready after their restore, with ${restore}`, () => restoredNodes(restore));
}

const lackingMsMax = 5_000;
const loadMs = 15_000;

/** Puts rising numbers until it is stopped; notes when each one was acknowledged. */
async function count(
  db: Themis,
  worker: number,
  times: number[],
  stop: AbortSignal,
): Promise<void> {
  while (!stop.aborted) {
    await db.put(`${worker} ${times.length}`, 'v'.repeat(100), { signal: stop });
    times.push(performance.now());
  }
}

test('when all nodes are killed under load, it lacks at most 5 s of writes', async () => {
  const cwd = temporaryFolder();
  const archive = join(cwd, 'archive');
  const peers = await freeAddresses(3);
  const nodes = peers.map((address, at) => {
    const place = ['--dir', `n${at}`, '--listen', address, '--peers', peers.join(), '--insecure'];
    const node = startCli(['node', ...place, '--shards', '3', '--archive', archive], { cwd });
    for (const output of [node.stdout, node.stderr]) output?.resume();
    return { node, closed: once(node, 'close') };
  });
  const killAll = () =>
    Promise.all(nodes.map(({ node, closed }) => node.kill('SIGKILL') && closed));
  const workers = Array.from({ length: 64 }, (): number[] => []);
  const stop = new AbortController();
  try {
    const db = await connect<string, string>(peers, { insecure: true });
    await until('it ships', async () => (await db.info()).archive?.state === 'shipping');
    const load = Promise.allSettled(
      workers.map((times, worker) => count(db, worker, times, stop.signal)),
    );
    // The kill falls anywhere between two moments.
    const endMs = performance.now() + loadMs + systemRandom().stream('kill').below(1_000);
    await until('the load has lasted', () => workers.every((times) => (times.at(-1) ?? 0) > endMs));
    const killedMs = performance.now();
    await killAll();
    stop.abort();
    await Promise.all([load, db.close()]);
    const state = await stateAt(archive, null);
    const lacking = workers.flatMap((times, worker) =>
      times.filter((_, n) => !state[`${worker} ${n}`]),
    );
    const lackingMs = Math.ceil(killedMs - lacking.reduce((a, b) => Math.min(a, b), killedMs));
    const found = `${lacking.length} of ${workers.flat().length} puts are lacking, ${lackingMs} ms`;
    console.log(found);
    assert.ok(lackingMs <= lackingMsMax, found);
  } finally {
    stop.abort();
    await killAll();
  }
});

test.run();
