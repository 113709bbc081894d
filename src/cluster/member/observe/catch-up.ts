/**
 * Measures a replica's lag in time: entries differ in size by a factor of a million, so their
 * number says little. It compares the replica's commit index with recent ones of its leader.
 */
import { limits } from '../../../runtime/config/index.ts';

/** Invariant: `#ahead` holds no sample older than `behindMs` after a call, so it is bounded. */
export class CatchUp {
  /** Commit indexes of the leader that the replica has not reached, oldest first. */
  #ahead: { readonly index: number; readonly atMs: number }[] = [];
  /** When the leader had the newest index that the replica has reached. */
  #reachedAtMs = Number.NEGATIVE_INFINITY;
  #isCaughtUp = false;

  sample(leaderIndex: number, ownIndex: number, nowMs: number): void {
    this.#ahead.push({ index: leaderIndex, atMs: nowMs });
    this.isCaughtUp(ownIndex, nowMs);
  }

  /** Has hysteresis: a replica falls behind at a larger lag than it needs to catch up. */
  isCaughtUp(ownIndex: number, nowMs: number): boolean {
    const reached = this.#ahead.findLast(({ index }) => index <= ownIndex);
    this.#reachedAtMs = reached?.atMs ?? this.#reachedAtMs;
    this.#ahead = this.#ahead.filter(({ atMs, index }) => {
      return index > ownIndex && nowMs - atMs <= limits.behindMs;
    });
    const allowedMs = this.#isCaughtUp ? limits.behindMs : limits.caughtUpMs;
    this.#isCaughtUp = nowMs - this.#reachedAtMs <= allowedMs;
    return this.#isCaughtUp;
  }
}
