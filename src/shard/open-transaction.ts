/**
 * A transaction at the leader of a shard, over all of its attempts there. It is opened by the first
 * key that the callback names.
 */
import { isThemisError, must, ThemisError } from '../base/index.js';
import type { KeyRange } from '../state/index.js';
import {
  defaultProtocol,
  type ProtocolName,
  type TransactionBudget,
  type TransactionOperation,
} from '../transaction/index.js';
import type { LeaderTransaction, ShardTransactions } from './shard-transactions.js';

/** The leader of a shard, as a transaction found it. */
export interface TransactionPlace {
  readonly transactions: ShardTransactions;
  /** True when another leader may succeed where this one failed. */
  isLost(error: unknown): boolean;
}

export interface TransactionPlaces {
  /** Number of the shard that holds a key. */
  shardOf(key: Uint8Array): number;
  /** Number of the shard that holds all keys of a range, or null when there are several. */
  shardOfRange(range: KeyRange): number | null;
  open(shard: number): Promise<TransactionPlace>;
  /** See TransactionRunnerDeps. */
  readonly conflicted?: () => void;
}

interface Opened {
  readonly place: TransactionPlace;
  readonly transaction: LeaderTransaction;
}

export class OpenTransaction {
  /** Rejects when the transaction is over without success, such as by its timeout. */
  readonly failed: Promise<never>;
  readonly #places: TransactionPlaces;
  readonly #budget: TransactionBudget;
  readonly #protocol: ProtocolName;
  #shard: number | null = null;
  /** It named keys of a second shard, and was refused. */
  isOverShards = false;
  #opening: Promise<Opened> | null = null;
  #opened: Opened | null = null;
  #failure: ThemisError | null = null;
  #reject: (error: ThemisError) => void = () => undefined;

  constructor(
    places: TransactionPlaces,
    budget: TransactionBudget,
    protocol: ProtocolName = defaultProtocol,
  ) {
    this.#places = places;
    this.#budget = budget;
    this.#protocol = protocol;
    this.failed = new Promise<never>((_, reject) => {
      this.#reject = reject;
    });
    this.failed.catch(() => undefined); // Callbacks race with it, and may be faster.
  }

  get failure(): ThemisError | null {
    return this.#failure;
  }

  /** Ends the transaction, unless it is over. */
  fail(error: ThemisError): void {
    this.#failure ??= error;
    this.#reject(error);
  }

  /** Throws THEMIS_ACROSS_SHARDS. */
  bind(keys: readonly Uint8Array[]): void {
    for (const key of keys) this.#bindTo(this.#places.shardOf(key));
  }

  /** Throws THEMIS_ACROSS_SHARDS. */
  bindRange(range: KeyRange): void {
    const shard = this.#places.shardOfRange(range);
    if (shard === null) {
      this.isOverShards = true;
      throw acrossShards();
    }
    this.#bindTo(shard);
  }

  /** Calls the leader; the first call begins the transaction there. */
  async call<T>(work: (transaction: LeaderTransaction) => Promise<T>): Promise<T> {
    return work((this.#opened ?? (await this.#open())).transaction);
  }

  /** Commits an attempt's writes; resolves to false if it has to run again. */
  async commit(attempt: number, operations: readonly TransactionOperation[]): Promise<boolean> {
    this.bind(operations.map(({ key }) => key));
    // It has read and written nothing.
    if (this.#shard === null) return true;
    if (await this.#end(attempt, operations)) return false;
    await this.#opened?.transaction.outcome;
    return true;
  }

  /**
   * Resolves when another attempt has begun; otherwise rejects with the error that ended the
   * transaction.
   */
  async abort(attempt: number, error: unknown): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    if (this.#opening === null) throw error;
    if (await this.#end(attempt, null)) return;
    await this.#opened?.transaction.outcome.catch((failure: unknown) => {
      // THEMIS_ABORTED only echoes this error; any other failure came first.
      if (!isThemisError(failure, 'THEMIS_ABORTED')) throw failure;
    });
    throw error;
  }

  /** True when it can run again at another leader. */
  isLost(error: unknown): boolean {
    return this.#opened?.place.isLost(error) === true;
  }

  /** Resolves to whether another attempt has begun. */
  #end(attempt: number, operations: readonly TransactionOperation[] | null): Promise<boolean> {
    return this.call((transaction) => transaction.end(attempt, operations));
  }

  #bindTo(shard: number): void {
    this.#shard ??= shard;
    if (shard === this.#shard) return;
    this.isOverShards = true;
    throw acrossShards();
  }

  #open(): Promise<Opened> {
    this.#opening ??= this.#openAt(must(this.#shard, 'a key was named'));
    return this.#opening;
  }

  async #openAt(shard: number): Promise<Opened> {
    const place = await this.#places.open(shard);
    const transaction = place.transactions.begin(this.#budget, this.#protocol);
    transaction.outcome.catch((error: ThemisError) => this.fail(error));
    this.#opened = { place, transaction };
    return this.#opened;
  }
}

/** The router catches this error and runs the callback again across shards. */
export function acrossShards(): ThemisError {
  const message = 'The transaction uses several shards; it runs again across them.';
  return new ThemisError('THEMIS_ACROSS_SHARDS', message);
}
