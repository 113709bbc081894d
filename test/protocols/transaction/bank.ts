/**
 * A bank on a cluster: accounts over all shards, transfers between them, and readers that add all
 * of them up. However it is read, the sum is what it was at the beginning.
 */

import type { RoutedStore } from '../../../src/cluster/router/index.ts';
import {
  type Attempt,
  type ProtocolName,
  recordKeys,
} from '../../../src/protocols/transaction/index.ts';
import { assert, isThemisError } from '../../../src/runtime/base/index.ts';

const budget = { timeoutMs: 20_000, attemptsMax: 10_000 };
const first = 100;

export interface BankOptions {
  readonly protocol: ProtocolName;
  /** Accounts of a transfer; the first one gives to all others. */
  readonly parties: number;
}

export class Bank {
  readonly #store: () => RoutedStore;
  readonly #keys: readonly Buffer[];
  readonly #options: BankOptions;
  transfers = 0;
  audits = 0;

  constructor(
    store: () => RoutedStore,
    accounts: number,
    options: BankOptions = { protocol: 'two-phase', parties: 2 },
  ) {
    this.#store = store;
    this.#options = options;
    this.#keys = Array.from({ length: accounts }, (_, i) => Buffer.from(`account ${i}`));
  }

  get total(): number {
    return this.#keys.length * first;
  }

  async found(): Promise<void> {
    const value = Buffer.from(`${first}`);
    await this.#store().write(this.#keys.map((key) => ({ type: 'put', key, value })));
  }

  /** `random` gives numbers below its argument. */
  async transfer(random: (below: number) => number): Promise<void> {
    const parties = new Set<Buffer>();
    for (let left = this.#options.parties; left > 0; left--) {
      parties.add(this.#keys[random(this.#keys.length)] as Buffer);
    }
    const [from, ...to] = [...parties] as [Buffer, ...Buffer[]];
    if (to.length === 0) return;
    const run = async (attempt: Attempt): Promise<void> => {
      const [has = 0, ...others] = (await attempt.getMany([from, ...to])).map(Number);
      const amount = Math.min(Math.floor(has / to.length), 1 + random(10));
      attempt.write([
        put(from, has - amount * to.length),
        ...to.map((key, at) => put(key, Number(others[at]) + amount)),
      ]);
    };
    await this.#transact(run);
    this.transfers++;
  }

  /** Adds up all accounts in one of several ways. */
  async audit(way: number): Promise<void> {
    // What is in memory is read without a turn of the loop.
    await new Promise((resolve) => setImmediate(resolve));
    const store = this.#store();
    let values: (Buffer | undefined)[] = [];
    if (way % 4 === 0) values = await scanned(store);
    else if (way % 4 === 1) {
      const run = async (attempt: Attempt): Promise<void> => {
        values = await attempt.getMany(this.#keys);
        this.#check(values, 'within a transaction');
      };
      await this.#transact(run);
    } else {
      const snapshot = snapshotOf(store);
      if (snapshot === null) return;
      try {
        values =
          way % 4 === 2
            ? await store.getMany(this.#keys, snapshot)
            : await scanned(store, snapshot);
      } catch (error) {
        // The node that held it leads no more.
        if (isThemisError(error, 'THEMIS_UNAVAILABLE')) return;
        if (isThemisError(error, 'THEMIS_NOT_LEADER')) return;
        throw error;
      } finally {
        store.releaseSnapshot(snapshot);
      }
    }
    this.#check(values, `way ${way % 4}`);
    this.audits++;
  }

  #check(values: readonly (Buffer | undefined)[], how: string): void {
    const sum = values.reduce((total, value) => total + Number(value), 0);
    assert(sum === this.total, `${how}: ${sum} instead of ${this.total}`);
  }

  async #transact(run: (attempt: Attempt) => Promise<void>): Promise<void> {
    const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
    const { protocol } = this.#options;
    await this.#store().transactions.run({ run, commit, protocol }, budget);
  }
}

/** Resolves when no shard has a record of a transaction any more. */
export async function whenNothingIsLeft(store: RoutedStore): Promise<void> {
  for (;;) {
    const cursor = store.iterate(recordKeys);
    const left = await cursor.nextv(1);
    await cursor.close();
    if (left.length === 0) return;
    await new Promise((resolve) => setImmediate(resolve));
  }
}

function put(key: Buffer, value: number) {
  return { type: 'put', key, value: Buffer.from(`${value}`) } as const;
}

async function scanned(store: RoutedStore, snapshot?: number): Promise<Buffer[]> {
  const cursor = store.iterate({ gte: Buffer.from('account'), lt: Buffer.from('b') }, snapshot);
  const values: Buffer[] = [];
  for (;;) {
    const entries = await cursor.nextv(100);
    if (entries.length === 0) break;
    for (const [, value] of entries) values.push(value as Buffer);
  }
  await cursor.close();
  return values;
}

/** Null while a shard has no leader. */
function snapshotOf(store: RoutedStore): number | null {
  try {
    return store.acquireSnapshot();
  } catch (error) {
    if (isThemisError(error, 'THEMIS_UNAVAILABLE')) return null;
    throw error;
  }
}
