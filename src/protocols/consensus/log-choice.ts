/**
 * Phase one's choice (Lamport, Paxos Made Simple, 2.2, for a contiguous log): which promised log a
 * new leader adopts, and whether unreadable slots may be discarded. Pure functions over promises.
 *
 * The best log is the one with the highest (lastBallot, lastIndex): it has every entry that may
 * have been chosen (Ongaro, 3.6.1, for the leader's log), provided that a quorum of voters
 * have a known tail. A replica with an unknown tail may have accepted more than it reports; it does
 * not count, but its log may be the best (Alagappan et al., Protocol-Aware Recovery).
 *
 * A slot that is a hole in the best log may be discarded when a quorum of voters certainly do not
 * hold its entry: then fewer than a quorum can have accepted it.
 *
 * Within one membership, half of an even number of voters would do for both rules (TigerBeetle's
 * nack quorum). But half does not meet the quorums of the membership before or after, and the
 * candidate's membership may differ from the chosen one by one change.
 */
import type { Promised } from './message.ts';

export type PromisedLog = Omit<Promised, 'type'>;

/** Is the log that ends like `a` to be preferred to the one that ends like `b`? */
export function isBetter(
  a: Pick<PromisedLog, 'lastBallot' | 'lastIndex'>,
  b: Pick<PromisedLog, 'lastBallot' | 'lastIndex'>,
): boolean {
  return (
    a.lastBallot > b.lastBallot || (a.lastBallot === b.lastBallot && a.lastIndex > b.lastIndex)
  );
}

/**
 * The voter with the best log; null while the promises do not suffice. A tie goes to `preferred`,
 * then to the log with fewer holes.
 */
export function bestOf(
  promises: ReadonlyMap<number, PromisedLog>,
  quorum: number,
  preferred: number,
): number | null {
  let known = 0;
  let best: number | null = null;
  let end: PromisedLog | null = null;
  for (const [node, promise] of promises) {
    if (promise.tailKnown) known++;
    if (end !== null && !wins(promise, end, node === preferred)) continue;
    best = node;
    end = promise;
  }
  if (known < quorum) return null;
  return best;
}

function wins(promise: PromisedLog, end: PromisedLog, isPreferred: boolean): boolean {
  if (isBetter(promise, end)) return true;
  if (isBetter(end, promise)) return false;
  if (promise.holes.length !== end.holes.length) return promise.holes.length < end.holes.length;
  return isPreferred;
}

/** Whether a voter holds the best log's entry at a slot. */
export type Holding = 'holds' | 'never' | 'unknown';

/** Judges by the promise alone. A voter that has an entry at the slot may have a different one. */
export function holdingOf(promise: PromisedLog, index: number): Holding {
  if (index > promise.lastIndex) return promise.tailKnown ? 'never' : 'unknown';
  if (promise.holes.some(({ first, last }) => first <= index && index <= last)) return 'unknown';
  return 'holds';
}
