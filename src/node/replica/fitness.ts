/**
 * May this node lead? Its log makes progress, its disk has room, and its event loop turns: a leader
 * that only looks alive stops every write of its groups (Huang et al., Gray Failure, HotOS '17).
 * Pure: told what happens, asked what that means.
 */
import { limits } from '../../config/index.js';

export interface FitnessBounds {
  /** The oldest record that is not durable may be this old, in milliseconds. */
  readonly logStallMs: number;
  /** A timer may come this late, in milliseconds. */
  readonly loopStallMs: number;
  /** For so long after a stall the node does not lead, in milliseconds. */
  readonly recoveryMs: number;
}

export const fitnessBounds: FitnessBounds = {
  logStallMs: limits.logStallMs,
  loopStallMs: limits.loopStallMs,
  recoveryMs: limits.unfitMs,
};

export class Fitness {
  readonly #bounds: FitnessBounds;
  /** Since when the log owes something; null while it owes nothing. */
  #owingSinceMs: number | null = null;
  /** That the log owes something for too long was seen already. */
  #isStallSeen = false;
  #isFull = false;
  #unfitUntilMs = Number.NEGATIVE_INFINITY;
  #hasResigned = false;

  constructor(bounds: FitnessBounds) {
    this.#bounds = bounds;
  }

  /** Something was given to the log. */
  appended(nowMs: number): void {
    this.#owingSinceMs ??= nowMs;
  }

  /** The log went on; `owes`: it has more to do. */
  durable(nowMs: number, owes: boolean): void {
    if (this.#stalls(nowMs)) this.#unfitUntilMs = nowMs + this.#bounds.recoveryMs;
    this.#owingSinceMs = owes ? nowMs : null;
    this.#isStallSeen = false;
    this.#isFull = false;
  }

  /** The log refuses records because its disk has no room. */
  full(): void {
    this.#isFull = true;
  }

  /** A timer came so many milliseconds after its time. */
  late(byMs: number, nowMs: number): void {
    if (byMs > this.#bounds.loopStallMs) this.#unfitUntilMs = nowMs + this.#bounds.recoveryMs;
  }

  /** The node is about to end. */
  resign(): void {
    this.#hasResigned = true;
  }

  isFit(nowMs: number): boolean {
    if (this.#hasResigned) return false;
    return !this.#isFull && nowMs >= this.#unfitUntilMs && !this.#stalls(nowMs);
  }

  /** Why the log does not go on, in words that follow the node's name, or null. */
  finding(nowMs: number): string | null {
    if (this.#isFull) return 'its drive has no space for the log. Free some; it then catches up';
    return this.#stalls(nowMs) ? 'its log waits for a drive that does not answer' : null;
  }

  /** When the answer may be another one although nothing happened. */
  get checkAtMs(): number {
    const owingSinceMs = this.#isStallSeen ? null : this.#owingSinceMs;
    const stallAtMs = (owingSinceMs ?? Number.POSITIVE_INFINITY) + this.#bounds.logStallMs;
    return this.#unfitUntilMs === Number.NEGATIVE_INFINITY
      ? stallAtMs
      : Math.min(stallAtMs, this.#unfitUntilMs);
  }

  /** The time of `checkAtMs` has come. */
  checked(nowMs: number): void {
    if (this.#stalls(nowMs)) this.#isStallSeen = true;
    if (nowMs >= this.#unfitUntilMs) this.#unfitUntilMs = Number.NEGATIVE_INFINITY;
  }

  #stalls(nowMs: number): boolean {
    if (this.#owingSinceMs === null) return false;
    // The same sum as in checkAtMs: a difference may be rounded to the other side.
    return nowMs >= this.#owingSinceMs + this.#bounds.logStallMs;
  }
}
