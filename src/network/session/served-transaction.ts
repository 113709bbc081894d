/**
 * A transaction whose callback runs at the caller. The attempt is here, at the store: its reads,
 * the check at the commit, and the turns after a conflict. Writes stay at the caller until the
 * commit.
 *
 *   caller                                   here
 *   transaction ---------------------------> runs attempt 1
 *   reads of attempt 1 --------------------> tracked by it
 *   end of attempt 1: writes --------------> commit
 *                     <--- `again`: a conflict; attempt 2 runs
 *   ...
 *                     <--- the answer of `transaction`: how it ended
 */

import {
  type Attempt,
  endedError,
  type OnVersion,
  type ProtocolName,
  type TransactionBudget,
  type TransactionOperation,
  type Transactions,
} from '../../protocols/transaction/index.js';
import { assert, harmless, ThemisError, Waiters } from '../../runtime/base/index.js';
import { isWriteReceipt } from '../../storage/state/index.js';
import type { Resource } from '../frames/index.js';

/** A callback's writes; null when it threw. */
export type AttemptEnd = readonly TransactionOperation[] | null;

interface ServedAttempt {
  readonly number: number;
  readonly attempt: Attempt;
  readonly end: (end: AttemptEnd) => void;
}

/** Invariants: attempts are numbered from 1, and only the newest runs. None begins after `close`. */
export class ServedTransaction implements Resource {
  /** Settles when the transaction is over. */
  readonly outcome: Promise<void>;
  #running: ServedAttempt | null = null;
  #begun = 0;
  #operations: readonly TransactionOperation[] = [];
  #onVersion: OnVersion | undefined;
  #isOver = false;
  /** Calls that wait for the next attempt, or for the end. */
  readonly #waiting = new Waiters();

  constructor(
    transactions: Pick<Transactions, 'run'>,
    budget: TransactionBudget,
    protocol: ProtocolName,
  ) {
    const run = (attempt: Attempt): Promise<void> => this.#run(attempt);
    const commit = (attempt: Attempt) => attempt.commit(this.#operations, this.#onVersion);
    const isReadOnly = () => this.#operations.length === 0;
    this.outcome = transactions.run({ run, commit, protocol, isReadOnly }, budget).finally(() => {
      this.#isOver = true;
      this.#running = null;
      this.#waiting.wake();
    });
    // Nobody awaits the outcome if the connection refuses the number of this resource.
    this.outcome.catch(harmless('the call gets this error, or that refusal'));
  }

  /** The attempt with this number, as soon as it runs. Throws THEMIS_TRANSACTION_ENDED. */
  async attempt(number: number): Promise<Attempt> {
    while (!this.#isOver && this.#begun < number) await this.#waiting.wait();
    if (this.#running?.number !== number) throw endedError();
    return this.#running.attempt;
  }

  /** Ends an attempt; resolves to whether another one runs. */
  async end(number: number, end: AttemptEnd, onVersion?: OnVersion): Promise<boolean> {
    await this.attempt(number);
    this.#onVersion = onVersion;
    this.#running?.end(end);
    while (!this.#isOver && this.#begun === number) await this.#waiting.wait();
    return !this.#isOver;
  }

  /** Abandons the running attempt, if any. */
  close(): void {
    this.#isOver = true;
    this.#running?.end(null);
    this.#waiting.wake();
  }

  async #run(attempt: Attempt): Promise<void> {
    if (this.#isOver) throw abandoned();
    const number = ++this.#begun;
    const ended = new Promise<AttemptEnd>((end) => {
      this.#running = { number, attempt, end };
    });
    this.#waiting.wake();
    const operations = await ended;
    this.#running = null;
    if (operations === null) throw abandoned();
    assert(this.#begun === number, 'only the newest attempt commits');
    this.#operations = operations;
    // A receipt does not count towards the limits of a transaction.
    attempt.write(operations.filter(({ key }) => !isWriteReceipt(key)));
  }
}

/** The caller has the callback's own error, which it throws instead. */
function abandoned(): ThemisError {
  return new ThemisError('THEMIS_ABORTED', 'The callback of the transaction failed.');
}
