/** A transaction at a store in another process, over all of its attempts there. */

import {
  defaultProtocol,
  type ProtocolName,
  type TransactionBudget,
  type TransactionOperation,
} from '../../protocols/transaction/index.js';
import { assert, Deferred, isThemisError, type ThemisError } from '../../runtime/base/index.js';
import type { LeaderTransaction, ShardTransactions } from './shard-transactions.js';

/** Invariants: the transaction begins at the leader once; its first failure is final. */
export class OpenTransaction {
  /** Rejects when the transaction is over without success, such as by its timeout. */
  readonly failed: Promise<never>;
  readonly #transactions: ShardTransactions;
  readonly #budget: TransactionBudget;
  readonly #protocol: ProtocolName;
  /** Null until the callback reads or writes. */
  #opened: LeaderTransaction | null = null;
  #failure: ThemisError | null = null;
  readonly #failed = new Deferred<never>();

  constructor(
    transactions: ShardTransactions,
    budget: TransactionBudget,
    protocol: ProtocolName = defaultProtocol,
  ) {
    this.#transactions = transactions;
    this.#budget = budget;
    this.#protocol = protocol;
    this.failed = this.#failed.promise;
  }

  get failure(): ThemisError | null {
    return this.#failure;
  }

  /** Ends the transaction, unless it is over. */
  fail(error: ThemisError): void {
    this.#failure ??= error;
    this.#failed.reject(error);
  }

  /** Calls the leader; the first call begins the transaction there. */
  async call<T>(work: (transaction: LeaderTransaction) => Promise<T>): Promise<T> {
    return work(this.#opened ?? this.#open());
  }

  /** Commits an attempt's writes; resolves to false if it has to run again. */
  async commit(attempt: number, operations: readonly TransactionOperation[]): Promise<boolean> {
    if (this.#opened === null && operations.length === 0) return true;
    if (await this.#end(attempt, operations)) return false;
    await this.#opened?.outcome;
    return true;
  }

  /**
   * Resolves when another attempt has begun; otherwise rejects with the error that ended the
   * transaction.
   */
  async abort(attempt: number, error: unknown): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    if (this.#opened === null) throw error;
    if (await this.#end(attempt, null)) return;
    await this.#opened?.outcome.catch((failure: unknown) => {
      // THEMIS_ABORTED only echoes this error; any other failure came first.
      if (!isThemisError(failure, 'THEMIS_ABORTED')) throw failure;
    });
    throw error;
  }

  /** Resolves to whether another attempt has begun. */
  #end(attempt: number, operations: readonly TransactionOperation[] | null): Promise<boolean> {
    return this.call((transaction) => transaction.end(attempt, operations));
  }

  #open(): LeaderTransaction {
    assert(this.#opened === null, 'a transaction begins once');
    this.#opened = this.#transactions.begin(this.#budget, this.#protocol);
    this.#opened.outcome.catch((error: ThemisError) => this.fail(error));
    return this.#opened;
  }
}
