/**
 * Turns at a shard leader, for transactions that have met many conflicts. A turn reserves keys and
 * ranges: later writes to them wait, for `limits.transactionTurnMs` at most. A turn only prevents
 * starvation; the transaction's reads are still validated.
 *
 * An expiry counts as a write, so a turn also holds up the expiries in its ranges. No read waits
 * for that: the first read that finds a value expired makes the expiry take effect, and the turn's
 * transaction conflicts. If no read has, the transaction is ordered before the expiry.
 * docs/internals/COMMITS.md has the argument.
 */
import { assert, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Timers } from '../../../runtime/io/index.ts';
import type { KeyLocks } from '../common/key-locks.ts';
import { covers, isInSpans, type KeySpan, nameOf } from '../common/key-span.ts';
import { withOrderKeys } from '../common/ordered-keys.ts';
import type { Reads } from '../common/recent-writes.ts';
import type { HeldExpiries } from '../common/write-check.ts';

/** The ranges of a granted turn. */
interface HeldRanges {
  readonly spans: readonly KeySpan[];
  /** No later expiry in the spans has taken effect. Begins as the wall time of the grant. */
  seenMs: number;
}

/**
 * Invariants:
 * - Each granted turn has one entry in `#ends`, and a timer that removes the entry.
 * - `#held` has the ranges of a turn only while its claim lasts. A change of leader ends claims.
 */
export class LeaderTurns {
  readonly #locks: KeyLocks;
  readonly #timers: Timers;
  readonly #wallMs: () => number;
  /** The function that ends each turn, by its ticket. */
  readonly #ends = new Map<number, () => void>();
  readonly #held = new Set<HeldRanges>();

  /** `wallMs` is the clock by which values expire. */
  constructor(locks: KeyLocks, timers: Timers, wallMs: () => number) {
    this.#locks = locks;
    this.#timers = timers;
    this.#wallMs = wallMs;
  }

  /** Resolves with the ticket of the turn, when earlier turns and locks of its keys have ended. */
  async take({ keys, spans }: Reads): Promise<number> {
    const locks = this.#locks;
    // Released clients name no order keys, and their commits need those locks, too.
    const claim = locks.claim({ keys: withOrderKeys([...keys]), spans });
    const { names: writes, ticket } = claim;
    const held: HeldRanges = { spans: claim.spans, seenMs: 0 };
    let isClaimed = true;
    claim.waiting.push(() => {
      isClaimed = false;
      this.#held.delete(held);
    });
    const wanted = { writes, reads: { keys: [], spans }, ticket };
    for (let free = locks.whenFree(wanted); free !== null; free = locks.whenFree(wanted)) {
      await free;
    }
    assert(!this.#ends.has(ticket), 'each turn has its own ticket');
    held.seenMs = this.#wallMs();
    if (isClaimed && spans.length > 0) this.#held.add(held);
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

  checkInvariants(): void {
    assert(this.#held.size <= this.#ends.size, 'only a granted turn delays expiries');
    assert(this.#held.size === 0 || this.#locks.areHeld, 'a turn without a claim delays no expiry');
  }

  /** Every read of the shard calls this for each value that it finds expired. */
  foundExpired(key: Uint8Array, expiresMs: number): void {
    for (const held of this.#held) {
      if (expiresMs > held.seenMs && isInSpans(nameOf(key), held.spans)) held.seenMs = expiresMs;
    }
  }

  /**
   * Throws THEMIS_TRANSACTION_CONFLICT unless a turn still holds up these expiries. Any turn on the
   * ranges proves that, so no ticket is needed: the next leader would reuse its number.
   */
  checkHeld({ spans, expiresMs }: HeldExpiries): void {
    for (const held of this.#held) {
      if (held.seenMs < expiresMs && spans.every((span) => covers(held.spans, span))) return;
    }
    const message = 'A value that the transaction has read has expired; it has to run again.';
    throw new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
  }
}
