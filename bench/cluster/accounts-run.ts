/** Transfers and scans over accounts: one process loads both clusters in turns, by the same code. */
import { must, ThemisError } from '../../src/runtime/base/index.ts';
import { closedLoop, createRandomSource, runInTurns, type Sample } from '../harness/index.ts';
import { Meter } from '../kv/index.ts';
import { type Accounts, connectAccounts, loadClient } from './accounts.ts';

export const accountWorkloads = ['transfer', 'scan', 'mixed'] as const;
export type AccountWorkload = (typeof accountWorkloads)[number];

export interface AccountsRun {
  readonly workload: AccountWorkload;
  /** `servers`: the processes whose processor time counts towards the calls. */
  readonly themis: { readonly nodes: readonly string[]; readonly servers: readonly number[] };
  readonly etcd: { readonly leader: string; readonly servers: readonly number[] } | null;
  readonly accounts: number;
  /** Transfers, scans, or the writers of `mixed`. */
  readonly inFlight: number;
  readonly rounds: number;
  /** Of the first round; later ones find the code compiled. */
  readonly warmupMs: number;
  readonly durationMs: number;
  readonly seed: number;
}

/** Samples by contestant and round. `scanners` is filled by `mixed` only. */
export interface AccountSamples {
  readonly calls: Map<string, Sample[]>;
  readonly scanners: Map<string, Sample[]>;
}

export const scannersBesideWriters = 4;
const scannedKeys = 20;
const balance = 1_000;
const laterWarmupMs = 200;
/** Four processes compile the code of a transfer, on the cores that run it. */
const transferWarmups = 5;

interface Side {
  readonly name: string;
  readonly db: Accounts;
  readonly servers: readonly number[];
}

export async function runAccounts(run: AccountsRun): Promise<AccountSamples> {
  const { themis, etcd, workload, inFlight } = run;
  const db = await connectAccounts(themis.nodes);
  const ours: Side = { name: 'themis client', db, servers: themis.servers };
  const sides = [ours];
  try {
    if (etcd !== null) {
      const client = must(await loadClient('etcd3'), 'etcd3 is installed');
      sides.push({ name: 'etcd', db: await client.connect(etcd.leader), servers: etcd.servers });
    }
    for (const { db } of sides) await fill(db, run.accounts);
    const scanners = new Map<string, Sample[]>(sides.map(({ name }) => [name, []]));
    const contestants = sides.map((side) => ({
      name: side.name,
      run: async (round: number): Promise<Sample> => {
        if (workload !== 'mixed') return measure(run, side, round, workload, inFlight);
        const [writes, scans] = await Promise.all([
          measure(run, side, round, 'rewrite', inFlight),
          measure(run, side, round, 'scan', scannersBesideWriters),
        ]);
        scanners.get(side.name)?.push(scans);
        return writes;
      },
    }));
    if (workload === 'transfer' && inFlight > 1) {
      const puts = (round: number) => measure(run, ours, round, 'put', inFlight);
      contestants.push({ name: 'themis puts', run: puts });
    }
    const calls = await runInTurns(contestants, run);
    for (const side of sides) await audit(side, run.accounts);
    return { calls, scanners };
  } finally {
    await Promise.all(sides.map((side) => side.db.close()));
  }
}

type Call = 'transfer' | 'scan' | 'put' | 'rewrite';

async function measure(run: AccountsRun, side: Side, round: number, call: Call, writers: number) {
  const { db, name } = side;
  const { accounts } = run;
  const random = createRandomSource(run.seed + round, call);
  const operations: Record<Call, () => Promise<unknown>> = {
    transfer: () => {
      const from = random.below(accounts);
      const to = (from + 1 + random.below(accounts - 1)) % accounts;
      return db.transact([accountKey(from), accountKey(to)], ([source, target]) => [
        String(Number(source) - 1),
        String(Number(target) + 1),
      ]);
    },
    scan: async () => {
      const first = random.below(accounts - scannedKeys + 1);
      const { length } = await db.scan(accountKey(first), accountKey(first + scannedKeys));
      if (length !== scannedKeys) throw wrong(`A scan of ${name} returned ${length} keys.`);
    },
    put: () => db.put(`other/${random.below(accounts)}`, String(balance)),
    // Writes into the scanned range, and keeps the sum: `fill` has reset all balances.
    rewrite: () => db.put(accountKey(random.below(accounts)), String(balance)),
  };
  const meter = new Meter(side.servers);
  const firstMs = run.warmupMs * (call === 'transfer' && writers > 1 ? transferWarmups : 1);
  const warmupMs = round === 0 ? firstMs : Math.min(run.warmupMs, laterWarmupMs);
  const operation = operations[call];
  return meter.sample(await closedLoop({ ...run, ...meter, warmupMs, writers, operation }));
}

/** Writes the accounts that are missing or that transfers have changed. */
async function fill(db: Accounts, accounts: number): Promise<void> {
  const found = new Map(await db.scan(accountKey(0), accountKey(accounts)));
  const keys = Array.from({ length: accounts }, (_, at) => accountKey(at));
  const changed = keys.filter((key) => found.get(key) !== String(balance));
  await db.load(changed, String(balance));
}

async function audit({ db, name }: Side, accounts: number): Promise<void> {
  const entries = await db.scan(accountKey(0), accountKey(accounts));
  const sum = entries.reduce((total, [, value]) => total + Number(value), 0);
  if (sum !== accounts * balance) throw wrong(`The accounts of ${name} add up to ${sum}.`);
}

function accountKey(number: number): string {
  return `account/${String(number).padStart(8, '0')}`;
}

function wrong(message: string): ThemisError {
  return new ThemisError('THEMIS_ASSERTION', message);
}
