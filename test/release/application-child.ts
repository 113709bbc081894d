/**
 * An application on one build of Themis, which runs the steps that its parent sends.
 *
 *   node application-child.js <entry module of the build>
 */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';
import type * as Api from '../../src/index.js';
import {
  type Database,
  fill,
  finishSagas,
  startSagas,
  type Versions,
  verifyContents,
} from './contents.js';
import { type Ledger, Load, verifyLedger } from './load.js';

export type Steps = typeof steps;

export interface StepCall {
  readonly step: keyof Steps;
  readonly args: readonly unknown[];
}

export type StepReply = { readonly result: unknown } | { readonly error: string };

const themis: typeof Api = await import(pathToFileURL(process.argv[2] ?? '').href);
const encoding = { valueEncoding: 'buffer' } as const;
let db: Database;
let load: Load;

const steps = {
  async open(folder: string, options: Api.ThemisOptions): Promise<void> {
    db = await themis.open<string, Buffer>(folder, { ...options, ...encoding });
  },
  async connect(endpoints: readonly string[], options: Api.ConnectOptions): Promise<void> {
    db = await themis.connect<string, Buffer>(endpoints, { ...options, ...encoding });
  },
  close: () => db.close(),
  fill: () => fill(db),
  startSagas: () => startSagas(db),
  finishSagas: () => finishSagas(db),
  async startLoad(name: string, leadersChange = false): Promise<void> {
    load = new Load(db, name, leadersChange);
  },
  async advanceLoad(count: number): Promise<Ledger> {
    await load.advance(count);
    return load.ledger;
  },
  stopLoad: () => load.stop(),
  repeatedCommits: async () => load.repeated,
  async verify(versions: Versions | null, ledger: Ledger): Promise<void> {
    await verifyContents(db, versions);
    await verifyLedger(db, ledger);
  },
  async backup(folder: string): Promise<void> {
    await db.backup(folder);
  },
  async restore(backup: string, folder: string, store: Api.ThemisOptions): Promise<void> {
    await themis.restore(backup, folder, { store });
  },
  /** A watch delivers the writes that follow its snapshot. */
  async watch(key: string): Promise<void> {
    const snapshot = db.snapshot();
    await db.get(key, { snapshot });
    const watch = db.watch({ gte: key, lte: key, since: snapshot });
    await db.put(key, Buffer.from('seen'));
    // The first write is in the log already; the watch waits for the others.
    for (let round = 0; round < 3; round++) {
      const next = watch.next();
      for (let reads = 0; reads < 5 * round; reads++) await db.get(key);
      if (round > 0) await db.put(key, Buffer.from('seen'));
      assert.deepEqual(
        (await next).value?.changes.map((change) => [change.type, change.key]),
        [['put', key]],
      );
    }
    await watch.close();
    await snapshot.close();
  },
  /** Commits that exceed a log file of 1 MiB are refused for certain; plain puts work. */
  async exceedSegment(): Promise<void> {
    const large = Buffer.alloc(1_500_000);
    const keys = Array.from({ length: 8 }, (_, at) => `exceeding-${at}`);
    const refusal = { code: 'THEMIS_BATCH_TOO_LARGE' };
    const claimed = db.put('exceeding-0', large, { ifAbsent: true });
    await assert.rejects(claimed, { ...refusal, message: /earlier Themis/ });
    for (const protocol of ['two-phase', 'percolator', 'three-phase'] as const) {
      const committed = db.transaction(
        async (tx) => {
          for (const key of keys) await tx.put(key, key === keys[0] ? large : Buffer.from('v'));
        },
        { protocol },
      );
      await assert.rejects(committed, refusal);
    }
    assert.ok(!(await db.hasMany(keys)).includes(true));
    for (const key of keys) await db.put(key, large);
  },
  /** Waits until all replicas vote, large values have all fragments and no transaction is open. */
  async settle(shards: number | null): Promise<void> {
    while (!(await isSettled(shards))) await delay(50);
  },
};

async function isSettled(shards: number | null): Promise<boolean> {
  if (shards !== null) {
    const { groups = [] } = await db.info();
    const replicas = groups.flatMap((group) => group.replicas);
    // One more group holds the metadata.
    if (groups.length !== shards + 1) return false;
    if (!replicas.every(({ role }) => role === 'leader' || role === 'follower')) return false;
  }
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
