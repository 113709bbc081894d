/** The calls of one transaction to the leader of a shard; served-transaction.ts answers them. */

import type {
  LeaderTransaction,
  ProtocolName,
  TrackedValues,
  TransactionBudget,
  TransactionOperation,
} from '../../protocols/transaction/index.js';
import { isThemisError, type KeyRange } from '../../runtime/base/index.js';
import type { StoreCursor } from '../../storage/state/index.js';
import type { Caller } from '../frames/index.js';
import { methods } from './calls/table.js';
import { RemoteCursor } from './remote-cursor.js';

export class SessionTransaction implements LeaderTransaction {
  readonly outcome: Promise<void>;
  readonly #caller: Caller;
  readonly #number: number;

  constructor(caller: Caller, group: number, budget: TransactionBudget, protocol: ProtocolName) {
    this.#caller = caller;
    this.#number = caller.newResource();
    this.outcome = caller.call(methods.transaction, group, this.#number, budget, protocol);
  }

  getMany(
    attempt: number,
    keys: readonly Uint8Array[],
    keysOnly?: boolean,
  ): Promise<TrackedValues> {
    const read = this.#caller.call(
      methods.readInTransaction,
      this.#number,
      attempt,
      keys,
      keysOnly,
    );
    return this.#explained(read);
  }

  versionOf(attempt: number, key: Uint8Array): Promise<number> {
    const read = this.#caller.call(methods.versionInTransaction, this.#number, attempt, key);
    return this.#explained(read);
  }

  async iterate(attempt: number, range: KeyRange): Promise<StoreCursor> {
    const caller = this.#caller;
    const cursor = caller.newResource();
    const opened = caller.call(methods.cursorInTransaction, this.#number, attempt, cursor, range);
    await this.#explained(opened);
    // No read-ahead: the leader would track those entries as read.
    return new RemoteCursor(caller, cursor, Promise.resolve(), false);
  }

  end(attempt: number, operations: readonly TransactionOperation[] | null): Promise<boolean> {
    const isAgain = this.#caller.call(methods.endAttempt, this.#number, attempt, operations);
    return this.#explained(isAgain);
  }

  endForVersion(
    attempt: number,
    operations: readonly TransactionOperation[],
  ): Promise<number | null> {
    const version = this.#caller.call(
      methods.endAttemptForVersion,
      this.#number,
      attempt,
      operations,
    );
    return this.#explained(version);
  }

  async #explained<T>(answered: Promise<T>): Promise<T> {
    try {
      return await answered;
    } catch (error) {
      // The leader has ended the transaction, or never began it: `outcome` has the reason.
      if (isThemisError(error, 'THEMIS_MESSAGE_INVALID')) await this.outcome;
      throw error;
    }
  }
}
