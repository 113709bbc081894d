/**
 * An application on one build of Themis, which runs the steps that its parent sends.
 *
 *   node application-child.ts <entry module of the build>
 */
import assert from 'node:assert/strict';
import { availableParallelism, loadavg } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import type { Commit } from '../../src/api/database/watch.ts';
import type * as Api from '../../src/index.ts';
import type * as Queues from '../../src/modules/queue/index.ts';
import {
  type Database,
  fill,
  finishSagas,
  startSagas,
  type Versions,
  verifyContents,
} from './contents.ts';
import { finishJobs, leaveJobs } from './jobs.ts';
import { codeOf, type Ledger, Load, verifyLedger, writeBulk } from './load.ts';
import { openOrders } from './orders.ts';
import { fillProducts, verifyProducts } from './products.ts';

export type Steps = typeof steps;

export interface StepCall {
  readonly step: keyof Steps;
  readonly args: readonly unknown[];
}

export type StepReply = { readonly result: unknown } | { readonly error: string };

const entry = pathToFileURL(process.argv[2] ?? '');
const themis: typeof Api = await import(entry.href);
const { openQueue }: typeof Queues = await import(new URL('queue.js', entry).href);
const encoding = { valueEncoding: 'buffer' } as const;
let db: Database;
let load: Load;
let lease: Api.Lease;

const steps = {
  async open(folder: string, options: Api.ThemisOptions): Promise<void> {
    db = await themis.open<string, Buffer>(folder, { ...options, ...encoding });
  },
  async connect(endpoints: readonly string[], options: Api.ConnectOptions): Promise<void> {
    db = await themis.connect<string, Buffer>(endpoints, { ...options, ...encoding });
  },
  close: () => db.close(),
  async fill(): Promise<Versions> {
    await despiteBusyHost(() => fillProducts(db));
    return despiteBusyHost(() => fill(db));
  },
  verifyProducts: () => despiteBusyHost(() => verifyProducts(db)),
  leaveJobs: () => leaveJobs(openQueue(db, 'mails', { attemptsMax: 1 })),
  finishJobs: () => finishJobs(openQueue(db, 'mails')),
  startSagas: () => startSagas(db),
  finishSagas: () => finishSagas(db),
  async startLoad(name: string): Promise<void> {
    load = new Load(db, await openOrders(db, openQueue), name);
  },
  async advanceLoad(count: number): Promise<Ledger> {
    await load.advance(count);
    return load.ledger;
  },
  stopLoad: () => load.stop(),
  writeBulk: (name: string) => writeBulk(db, name),
  async verify(versions: Versions | null, ledger: Ledger): Promise<void> {
    await despiteBusyHost(() => verifyContents(db, versions));
    await steps.verifyProducts();
    await despiteBusyHost(async () => verifyLedger(db, await openOrders(db, openQueue), ledger));
  },
  /** Waits until the archive has every write that was acknowledged before this step. */
  async awaitArchive(): Promise<void> {
    const calledMs = Date.now();
    while (((await db.info()).archive?.archivedMs ?? 0) <= calledMs) await delay(50);
  },
  async takeLease(name: string, ttlMs: number): Promise<void> {
    lease = await db.lease(name, { ttlMs });
  },
  /** Rejects if the lease was lost since `takeLease`. */
  async writeUnderLease(): Promise<void> {
    await db.put('leased', Buffer.from(lease.name), { lease });
  },
  /** A watch delivers the writes that follow its snapshot. */
  async watch(key: string): Promise<void> {
    const snapshot = await despiteBusyHost(async () => {
      const taken = db.snapshot();
      await db.get(key, { snapshot: taken });
      return taken;
    });
    const watch = db.watch({ gte: key, lte: key, since: snapshot });
    await db.put(key, Buffer.from('seen'));
    // The first write is in the log already; the watch waits for the others.
    for (let round = 0; round < 3; round++) {
      const next = watch.next();
      for (let reads = 0; reads < 5 * round; reads++) await db.get(key);
      if (round > 0) await db.put(key, Buffer.from('seen'));
      assertPut(await next, key);
    }
    await watch.close();
    await snapshot.close();
  },
  /** Writes a key in each shard, and returns the position of a watch that has seen all of them. */
  async mark(since?: string): Promise<string> {
    const watch = db.watch({ prefix: 'marked/', ...(since === undefined ? {} : { since }) });
    let position = await watch.started();
    for (let at = 0; at < 12; at++) {
      const version = await db.putVersioned(`marked/${at}`, Buffer.from('seen'));
      const next = await watch.next();
      assertPut(next, `marked/${at}`);
      assert.equal(next.value?.version, version);
      position = next.value.position;
    }
    await watch.close();
    return position;
  },
  async backUp(folder: string): Promise<void> {
    await despiteBusyHost(() => db.backup(folder));
  },
  /** Waits until all replicas vote, large values have all fragments and no transaction is open. */
  async settle(shards: number): Promise<void> {
    while (!(await despiteBusyHost(() => isSettled(shards)))) await delay(50);
  },
};

function assertPut(next: IteratorResult<Commit<string, Buffer>, undefined>, key: string): void {
  const changes = next.value?.changes.map((change) => [change.type, change.key]);
  assert.deepEqual(changes, [['put', key]]);
}

/** Repeats work that failed only because the host is busy. The step's timeout bounds this. */
async function despiteBusyHost<T>(work: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!isOfBusyHost(error)) throw error;
      console.error(`Repeated after: ${error}`);
    }
  }
}

function isOfBusyHost(error: unknown): boolean {
  // Nodes that get too little processor time miss heartbeats, and their shards lose their leaders.
  const [runnable = 0] = loadavg();
  return codeOf(error) === 'THEMIS_UNAVAILABLE' && runnable > 2 * availableParallelism();
}

async function isSettled(shards: number): Promise<boolean> {
  const { groups = [] } = await db.info();
  const replicas = groups.flatMap((group) => group.replicas);
  // One more group holds the metadata.
  if (groups.length !== shards + 1) return false;
  if (!replicas.every(({ role }) => role === 'leader' || role === 'follower')) return false;
  if ((await db.transactions.list()).length > 0) return false;
  return (await db.repair()).success;
}

async function answer({ step, args }: StepCall): Promise<StepReply> {
  try {
    return { result: await Reflect.apply(steps[step], steps, args) };
  } catch (error) {
    return { error: inspect(error) };
  }
}

process.on('message', async (call: StepCall) => process.send?.(await answer(call)));
process.on('disconnect', () => process.exit(1));
