/**
 * Workloads whose data has a property that every transaction keeps: accounts have a constant sum,
 * and links form one ring. They go on with what is there, so they also run after a crash.
 */
import type { Anomaly } from '../../../../src/tools/checker/isolation/anomaly.ts';
import {
  type Load,
  persist,
  runClients,
  transact,
  type WorkloadDatabase,
  type WorkloadTransaction,
} from './database.ts';

interface Invariant {
  readonly start: readonly (readonly [key: string, value: string])[];
  readonly change: (tx: WorkloadTransaction, random: () => number) => Promise<void>;
  /** Describes a violation in the data, or returns null. */
  readonly look: (tx: WorkloadTransaction) => Promise<string | null>;
}

const accounts = Array.from({ length: 8 }, (_, at) => `account-${at}`);
const startBalance = 100;

const sumOfAccounts: Invariant = {
  start: accounts.map((account) => [account, `${startBalance}`]),
  change: async (tx, random) => {
    const from = accounts[random() % accounts.length] ?? '';
    const to = accounts[random() % accounts.length] ?? '';
    const balance = Number(await tx.get(from));
    const amount = random() % (balance + 1);
    await tx.put(from, `${balance - amount}`);
    await tx.put(to, `${Number(await tx.get(to)) + amount}`);
  },
  look: async (tx) => {
    const balances: number[] = [];
    for (const account of accounts) balances.push(Number(await tx.get(account)));
    const isRight =
      balances.every((balance) => balance >= 0) &&
      balances.reduce((sum, balance) => sum + balance, 0) === accounts.length * startBalance;
    return isRight ? null : `accounts with ${balances.join(', ')}`;
  },
};

const ringLength = 10;
const linkOf = (at: number): string => `ring-${at}`;

const oneRing: Invariant = {
  start: Array.from({ length: ringLength }, (_, at) => [linkOf(at), `${(at + 1) % ringLength}`]),
  /** Of four in a row, the two in the middle change places. */
  change: async (tx, random) => {
    const first = random() % ringLength;
    const second = Number(await tx.get(linkOf(first)));
    const third = Number(await tx.get(linkOf(second)));
    const fourth = Number(await tx.get(linkOf(third)));
    await tx.put(linkOf(first), `${third}`);
    await tx.put(linkOf(third), `${second}`);
    await tx.put(linkOf(second), `${fourth}`);
  },
  look: async (tx) => {
    const visited = [0];
    for (let at = Number(await tx.get(linkOf(0))); !visited.includes(at);) {
      visited.push(at);
      at = Number(await tx.get(linkOf(at)));
    }
    return visited.length === ringLength ? null : `a ring of ${visited.join(', ')}`;
  },
};

export const bank = (db: WorkloadDatabase, load: Load) => keep(sumOfAccounts, db, load);
export const cycle = (db: WorkloadDatabase, load: Load) => keep(oneRing, db, load);

/** One transaction in four looks; the last one does, too. */
async function keep(
  { start, change, look }: Invariant,
  db: WorkloadDatabase,
  load: Load,
): Promise<Anomaly[]> {
  const { random } = load;
  const anomalies: Anomaly[] = [];
  const add = (wrong: string | null): void => {
    if (wrong !== null) anomalies.push({ name: 'invariant', text: `invariant: ${wrong}` });
  };
  await persist(db, async (tx) => {
    for (const [key, value] of start) {
      if ((await tx.get(key)) === undefined) await tx.put(key, value);
    }
  });
  await runClients(load, async () => {
    if (random.below(4) === 0) {
      const found = await transact(db, look);
      if (found.kind === 'committed') add(found.value);
      return;
    }
    // Drawn once: a callback that runs again does the same.
    const numbers = [random.u32(), random.u32(), random.u32()];
    await transact(db, (tx) => {
      let at = 0;
      return change(tx, () => numbers[at++] ?? 0);
    });
  });
  add(await persist(db, look));
  return anomalies;
}
