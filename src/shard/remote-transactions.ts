/**
 * Transactions at leaders behind connections. The callback runs here; its reads are made and
 * tracked there, and its writes stay here until they are committed in one call. See
 * served-transaction.ts.
 */
import { isThemisError, ThemisError } from '../base/index.js';
import type { TransactionBudget, Transactions, TransactionWork } from '../transaction/index.js';
import { acrossShards, OpenTransaction, type TransactionPlaces } from './open-transaction.js';
import { RemoteAttempt } from './remote-attempt.js';

export class RemoteTransactions implements Transactions {
  readonly #places: TransactionPlaces;
  readonly #open = new Set<OpenTransaction>();

  constructor(places: TransactionPlaces) {
    this.#places = places;
  }

  /**
   * When a leader is lost before the commit, the callback runs again at the next one. Rejects with
   * THEMIS_ACROSS_SHARDS when the callback names a second shard.
   */
  async run<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<T> {
    for (let leaders = 1; ; leaders++) {
      const transaction = new OpenTransaction(this.#places, budget, work.protocol);
      this.#open.add(transaction);
      try {
        return await this.#runAt(transaction, work);
      } catch (error) {
        if (transaction.isOverShards) throw acrossShards();
        const isUnknown = isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN');
        const mayRepeat = !isUnknown && transaction.isLost(error);
        if (!mayRepeat || leaders === budget.attemptsMax) throw error;
      } finally {
        this.#open.delete(transaction);
      }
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
        if (transaction.isOverShards) {
          // The callback runs again across shards, without waiting for this abort.
          if (!attempt.isSettled) transaction.abort(number, error).catch(() => undefined);
          throw error;
        }
        if (!attempt.isSettled) await transaction.abort(number, error);
        else if (attempt.conflict === null) throw error;
        if (work.protocol === 'percolator') this.#places.conflicted?.();
      } finally {
        attempt.end(transaction.failure);
      }
    }
  }
}
