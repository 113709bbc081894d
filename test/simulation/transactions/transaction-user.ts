/**
 * Clients that append to lists and read them in transactions over several shards, by three-phase
 * and two-phase commit in turn. Their history must be strictly serializable. Each that writes sets
 * marks in three shards, too, which are equal in the end. Then no shard has a lock or record left.
 */

import type { RoutedStore } from '../../../src/cluster/router/index.ts';
import type { Attempt, ProtocolName } from '../../../src/protocols/transaction/index.ts';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { Random, RandomStream } from '../../../src/runtime/io/index.ts';
import type { Anomaly } from '../../../src/tools/checker/index.ts';
import type {
  WorkloadDatabase,
  WorkloadTransaction,
} from '../../tools/checker/isolation/database.ts';
import { listAppend } from '../../tools/checker/isolation/list-workloads.ts';
import { mustBeClean } from '../../tools/checker/verdicts.ts';
import type { Scheduler } from '../scheduler.ts';

const protocols: readonly ProtocolName[] = ['three-phase', 'three-phase', 'two-phase'];
const clients = 12;
const budget = { timeoutMs: 10_000, attemptsMax: 100 };
/** The tags in braces put them into as many shards as there are, up to three. */
const places = ['{twin d}', '{twin b}', '{twin 3}'];
/** Transactions of one set of marks meet each other. */
const markSets = 3;
const pollMs = 20;
/** Most that a client thinks before a transaction: so that faults come between. */
const thinkMsMax = 400;

export interface TransactionUserDeps {
  readonly random: Random;
  readonly scheduler: Scheduler;
  /** How many there are. */
  readonly transactions: number;
  /** The store of the process that runs, or null. */
  readonly store: () => RoutedStore | null;
  readonly fail: (error: unknown) => void;
}

export class TransactionUser implements WorkloadDatabase {
  readonly livenessMs = 120_000;
  readonly #deps: TransactionUserDeps;
  readonly #waiting = new Set<(error: ThemisError) => void>();
  readonly #thoughts: RandomStream;
  #anomalies: readonly Anomaly[] | null = null;
  operations = 0;

  constructor(deps: TransactionUserDeps) {
    const { random, transactions, fail } = deps;
    this.#deps = deps;
    this.#thoughts = random.stream('thoughts');
    const load = { random: random.stream('lists'), clients, transactions };
    listAppend(this, load).then((anomalies) => {
      this.#anomalies = anomalies;
    }, fail);
  }

  get isBusy(): boolean {
    return this.#anomalies === null;
  }

  lost(): void {
    for (const reject of this.#waiting) reject(lostError());
    this.#waiting.clear();
  }

  /** All that was planned is done, with or without faults. */
  stop(): void {}

  closing(): void {}

  whyNotHealed(): null {
    return null;
  }

  whyNotWhole(): null {
    return null;
  }

  async transaction<T>(work: (tx: WorkloadTransaction) => Promise<T>): Promise<T> {
    const number = this.operations++;
    await this.#pause(this.#thoughts.float() * thinkMsMax);
    const store = await this.#store();
    const run = (attempt: Attempt): Promise<T> => work(asWorkload(attempt));
    const commit = (attempt: Attempt): Promise<void> => {
      const { operations } = attempt;
      if (operations.length === 0) return attempt.commit([]);
      // Every other transaction is long enough to commit by reference.
      const mark = `${number}`.padEnd((number % 2) * limits.referencedBytesMin);
      const marks = places.map((place) => put(`${place}${number % markSets}`, mark));
      return attempt.commit([...operations, ...marks]);
    };
    const protocol = protocols[number % protocols.length] ?? 'three-phase';
    return new Promise((resolve, reject) => {
      this.#waiting.add(reject);
      store.transactions
        .run({ run, commit, protocol }, budget)
        .then(resolve, reject)
        .finally(() => this.#waiting.delete(reject));
    });
  }

  async check(store: RoutedStore): Promise<string> {
    mustBeClean(this.#anomalies ?? []);
    for (let set = 0; set < markSets; set++) {
      const keys = places.map((place) => Buffer.from(`${place}${set}`));
      const marks = new Set((await store.getMany(keys)).map(String));
      if (marks.size > 1) throw new Error(`atomicity: marks ${set} are ${[...marks].join(' ')}`);
    }
    while ((await store.unfinished.list()).length > 0) await this.#pause();
    return `${this.operations} transactions`;
  }

  async #store(): Promise<RoutedStore> {
    for (;;) {
      const store = this.#deps.store();
      if (store !== null) return store;
      await this.#pause();
    }
  }

  #pause(forMs = pollMs): Promise<void> {
    return new Promise((resolve) => this.#deps.scheduler.after(forMs, resolve));
  }
}

function asWorkload(attempt: Attempt): WorkloadTransaction {
  return {
    get: async (key) => (await attempt.get(Buffer.from(key)))?.toString(),
    put: async (key, value) => attempt.write([put(key, value)]),
  };
}

function put(key: string, value: string) {
  return { type: 'put', key: Buffer.from(key), value: Buffer.from(value) } as const;
}

function lostError(): ThemisError {
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', 'The process was killed.');
}
