/**
 * Turns at a shard leader, for transactions that have met many conflicts. A turn reserves keys and
 * ranges: later writes to them wait, for `limits.transactionTurnMs` at most. A turn only prevents
 * starvation; the transaction's reads are still validated.
 */
import { assert } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { Timers } from '../../../runtime/io/index.js';
import type { KeyLocks } from '../common/key-locks.js';
import type { Reads } from '../common/recent-writes.js';

/** Invariant: each granted turn has one entry in `#ends`, and a timer that removes the entry. */
export class LeaderTurns {
  readonly #locks: KeyLocks;
  readonly #timers: Timers;
  /** The function that ends each turn, by its ticket. */
  readonly #ends = new Map<number, () => void>();

  constructor(locks: KeyLocks, timers: Timers) {
    this.#locks = locks;
    this.#timers = timers;
  }

  /** Resolves with the ticket of the turn, when earlier turns and locks of its keys have ended. */
  async take({ keys, spans }: Reads): Promise<number> {
    const locks = this.#locks;
    const claim = locks.claim({ keys, spans });
    const { names: writes, ticket } = claim;
    const wanted = { writes, reads: { keys: [], spans }, ticket };
    for (let free = locks.whenFree(wanted); free !== null; free = locks.whenFree(wanted)) {
      await free;
    }
    assert(!this.#ends.has(ticket), 'each turn has its own ticket');
    const timer = this.#timers.after(limits.transactionTurnMs, () => this.leave(ticket));
    this.#ends.set(ticket, () => {
      timer.cancel();
      locks.leave(claim);
    });
    return ticket;
  }

  /** Ignores a turn that has ended. */
  leave(ticket: number): void {
    const end = this.#ends.get(ticket);
    this.#ends.delete(ticket);
    end?.();
  }
}
