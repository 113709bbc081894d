/**
 * Transactions at a store in another process. The callback runs here; its reads are made and
 * tracked there, and its writes stay here until they are committed in one call. See
 * served-transaction.ts.
 */

import type {
  TransactionBudget,
  Transactions,
  TransactionWork,
} from '../../protocols/transaction/index.js';
import { ThemisError } from '../../runtime/base/index.js';
import { OpenTransaction } from './open-transaction.js';
import { RemoteAttempt } from './remote-attempt.js';
import type { ShardTransactions } from './shard-transactions.js';

export class RemoteTransactions implements Transactions {
  readonly #transactions: ShardTransactions;
  readonly #open = new Set<OpenTransaction>();

  constructor(transactions: ShardTransactions) {
    this.#transactions = transactions;
  }

  async run<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<T> {
    const transaction = new OpenTransaction(this.#transactions, budget, work.protocol);
    this.#open.add(transaction);
    try {
      return await this.#runAt(transaction, work);
    } finally {
      this.#open.delete(transaction);
    }
  }

  close(): void {
    const message = 'The database was closed during the transaction; nothing was written.';
    const error = new ThemisError('THEMIS_CLOSED', message);
    for (const transaction of this.#open) transaction.fail(error);
  }

  async #runAt<T>(transaction: OpenTransaction, work: TransactionWork<T>): Promise<T> {
    for (let number = 1; ; number++) {
      const attempt = new RemoteAttempt(transaction, number);
      try {
        const result = await Promise.race([work.run(attempt), transaction.failed]);
        attempt.endCallback();
        await work.commit(attempt);
        return result;
      } catch (error) {
        attempt.endCallback();
        if (!attempt.isSettled) await transaction.abort(number, error);
        else if (attempt.conflict === null) throw error;
      } finally {
        const { failure } = transaction;
        attempt.end(failure === null ? undefined : () => failure);
      }
    }
  }
}
