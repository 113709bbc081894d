/**
 * Keeps the commits of a handle apart from its clears of their keys. A clear spares a key that is
 * written after it began, so a commit during the clear would carry a value over it.
 *
 *   a clear begins           it waits for the commits in its range that were sent
 *   a commit meets a clear   its transaction ends, and runs again after that clear. Later clears
 *                            wait for it, for the time of a turn at most
 *
 * A transaction waits without its place and its turn: a clear may need both, through the earlier
 * writes that it waits for.
 */

import { isInRange, nameOf, type Transactions } from '../../protocols/transaction/index.js';
import { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { type Timers, within } from '../../runtime/io/index.js';
import type { KeyRange } from '../../storage/state/index.js';
import { WriteOrder } from '../../store/contract/index.js';

type Writes = readonly { readonly key: Uint8Array }[];
type Writers = Map<Promise<unknown>, Writes | 'all'>;

const gates = new WeakMap<Transactions, ClearGate>();

export function clearGateOf(transactions: Transactions): ClearGate {
  let gate = gates.get(transactions);
  if (gate === undefined) {
    gate = new ClearGate();
    gates.set(transactions, gate);
  }
  return gate;
}

class ClearGate {
  readonly #clears = new WriteOrder();
  #clearing = 0;
  readonly #commits: Writers = new Map();
  /** Transactions that have met a clear. */
  readonly #repeated: Writers = new Map();
  /** The writes of each commit that was refused, by its error. */
  readonly #refused = new WeakMap<object, Writes>();

  /** Rejects with THEMIS_TRANSACTION_CONFLICT during a clear of one of the keys. */
  commit(writes: Writes, send: () => Promise<void>): Promise<void> {
    if (this.#clearsOf(writes) === null) return tracked(this.#commits, send(), writes);
    const message = 'A clear was deleting keys that the transaction writes; run it again.';
    const refusal = new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
    this.#refused.set(refusal, writes);
    return Promise.reject(refusal);
  }

  /**
   * Runs a transaction again if `commit` has refused it; throws any other error. One that was
   * repeated before may write other keys in each run, so it keeps all clears away.
   */
  repeat<T>(error: unknown, run: () => Promise<T>, wasRepeated: boolean): Promise<T> {
    const writes = this.#refused.get(error as object);
    if (writes === undefined) throw error;
    const clears = wasRepeated ? this.#clears.beforeRange({}) : this.#clearsOf(writes);
    const repeated = Promise.resolve(clears).then(run);
    return tracked(this.#repeated, repeated, wasRepeated ? 'all' : writes);
  }

  /** Resolves when the repeated transactions of a range have had their turn; null for none. */
  turnsIn(range: KeyRange, timers: Timers): Promise<unknown> | null {
    const ended = endOf(this.#repeated, range);
    return ended && within(timers, limits.transactionTurnMs, ended);
  }

  /** Refuses commits in a range until `end`. `commits` resolves when earlier ones have ended. */
  begin(range: KeyRange): { readonly commits: Promise<unknown> | null; readonly end: () => void } {
    const leave = this.#clears.enterRange(range);
    this.#clearing++;
    const end = (): void => {
      this.#clearing--;
      leave();
    };
    return { commits: endOf(this.#commits, range), end };
  }

  #clearsOf(writes: Writes): Promise<unknown> | null {
    return this.#clearing === 0 ? null : this.#clears.before(writes.map(({ key }) => key));
  }
}

function tracked<T>(writers: Writers, work: Promise<T>, writes: Writes | 'all'): Promise<T> {
  const ended = (): void => void writers.delete(work);
  writers.set(work, writes);
  work.then(ended, ended);
  return work;
}

/** Resolves when those that write in the range have ended; null if there are none. */
function endOf(writers: Writers, range: KeyRange): Promise<unknown> | null {
  const inRange = [...writers]
    .filter(
      ([, writes]) => writes === 'all' || writes.some(({ key }) => isInRange(nameOf(key), range)),
    )
    .map(([work]) => work);
  return inRange.length === 0 ? null : Promise.allSettled(inRange);
}
