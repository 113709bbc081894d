/**
 * Decides whether this node may lead: its log makes progress, its disk has room, and its event loop
 * runs. A leader that only appears alive stops every write of its groups (Huang et al., Gray
 * Failure, HotOS '17). Pure: the driver passes in events and the time.
 */

import { AdaptiveTimeout } from '../../../protocols/consensus/index.ts';
import { limits } from '../../../runtime/config/index.ts';

export interface FitnessBounds {
  /** The oldest record that is not durable may be this old, in milliseconds. */
  readonly logStallMs: number;
  /** A timer may come this late, in milliseconds. */
  readonly loopStallMs: number;
  /** Both bounds follow the delays that were seen, up to this. Absent: they are constants. */
  readonly stallMsMax?: number;
  /** The node does not lead for this long after a stall, in milliseconds. */
  readonly recoveryMs: number;
}

export const fitnessBounds: FitnessBounds = {
  logStallMs: limits.logStallMs,
  loopStallMs: limits.loopStallMs,
  stallMsMax: limits.adaptiveTimeoutMsMax,
  recoveryMs: limits.unfitMs,
};

export type LogState = 'ok' | 'slow' | 'hung' | 'full';
export type NodeTrouble = 'drain' | 'stall' | 'disk';

/** A timer that is this late may have made other nodes miss this one's heartbeats. */
const noticedStallMs = limits.heartbeatTimeoutMs - limits.heartbeatMs;

/** The bounds of a node that is given at least `timeoutMs` for each sign of life. */
export function fitnessBoundsFor(timeoutMs: number): FitnessBounds {
  const logStallMs = Math.max(fitnessBounds.logStallMs, timeoutMs);
  const loopStallMs = Math.max(fitnessBounds.loopStallMs, timeoutMs);
  return { ...fitnessBounds, logStallMs, loopStallMs };
}

/** Invariant: `isFit` changes only at an event or at `checkAtMs`. */
export class Fitness {
  /** Set when the node is about to stop and other nodes can lead. */
  hasResigned = false;
  /** The last wait for the log that has ended, including the delay of the event loop. */
  lastWaitMs = 0;
  /** A stall that begins before this time comes from a long write, and may last `stallMsMax`. */
  busyUntilMs = Number.NEGATIVE_INFINITY;
  readonly #bounds: FitnessBounds;
  readonly #isDiskFull: () => boolean;
  readonly #logStall: AdaptiveTimeout;
  readonly #loopStall: AdaptiveTimeout;
  /** The longest wait for the log that has ended since the last timer. */
  #longestWaitMs = 0;
  /** Until then, a lost leadership is blamed on a stall of the event loop. */
  #stalledUntilMs = Number.NEGATIVE_INFINITY;
  /** Start of the current wait for the log; null while every record is durable. */
  #waitingSinceMs: number | null = null;
  /**
   * The time from which the current stall is blamed on the disk; null until `checked` has seen it.
   */
  #hungAtMs: number | null = null;
  /** Delay of the event loop during the current wait. */
  #lateMs = 0;
  #isLogRefusing = false;
  #unfitUntilMs = Number.NEGATIVE_INFINITY;
  readonly #disk = new SlowDisk();
  /** The current wait began with an append to an idle log. */
  #wasIdle = true;

  /** `isDiskFull` is also true while the log still accepts deletes; such a node may lead. */
  constructor(bounds: FitnessBounds, isDiskFull = () => false) {
    this.#isDiskFull = isDiskFull;
    this.#bounds = bounds;
    this.#logStall = new AdaptiveTimeout(bounds.logStallMs, bounds.stallMsMax);
    this.#loopStall = new AdaptiveTimeout(bounds.loopStallMs, bounds.stallMsMax);
  }

  appended(nowMs: number): void {
    this.#waitingSinceMs ??= nowMs;
  }

  /** A batch became durable; `hasMore` if further records are waiting. */
  durable(nowMs: number, hasMore: boolean): void {
    if (this.#stalls(nowMs)) this.#unfitUntilMs = nowMs + this.#bounds.recoveryMs;
    if (this.#waitingSinceMs !== null) {
      this.lastWaitMs = nowMs - this.#waitingSinceMs;
      this.#longestWaitMs = Math.max(this.#longestWaitMs, this.lastWaitMs);
      // A busy processor prolongs the wait for a write, and says nothing about the disk.
      const waitMs = Math.max(0, nowMs - this.#waitingSinceMs - this.#lateMs);
      this.#disk.waited(waitMs, this.#wasIdle, nowMs);
    }
    this.#wasIdle = !hasMore;
    this.#waitingSinceMs = hasMore ? nowMs : null;
    this.#hungAtMs = null;
    this.#lateMs = 0;
    this.#isLogRefusing = false;
  }

  /** The log refuses records because its disk has no room. */
  full(): void {
    this.#isLogRefusing = true;
  }

  /** A timer fired `byMs` milliseconds late. */
  late(byMs: number, nowMs: number): void {
    if (this.#waitingSinceMs !== null && byMs > 0) this.#lateMs += byMs;
    if (byMs > this.#boundOf(this.#loopStall, nowMs - byMs))
      this.#unfitUntilMs = nowMs + this.#bounds.recoveryMs;
    if (byMs > noticedStallMs) this.#stalledUntilMs = nowMs + this.#bounds.recoveryMs;
    this.#loopStall.observe(byMs, nowMs);
    this.#logStall.observe(this.#longestWaitMs, nowMs);
    this.#longestWaitMs = 0;
  }

  /**
   * The trouble that explains a lost leadership, if any. `overdueMs` is the delay of a timer that
   * has not fired yet: after a stall, the node may read the new leader's messages first.
   */
  trouble(nowMs: number, overdueMs: number): NodeTrouble | null {
    if (this.hasResigned) return 'drain';
    if (this.#isLogRefusing) return 'disk';
    if (overdueMs > noticedStallMs || nowMs < this.#stalledUntilMs) return 'stall';
    return this.isFit(nowMs) ? null : 'disk';
  }

  /** With `isNeeded`, the node stays fit whatever the state of its log. */
  isFit(nowMs: number, isNeeded = false): boolean {
    if (this.hasResigned) return false;
    if (isNeeded) return true;
    return !this.#isLogRefusing && nowMs >= this.#unfitUntilMs && !this.#stalls(nowMs);
  }

  /** A slow node stays fit: it may lead when the others are no better. */
  logState(nowMs: number): LogState {
    if (this.#isLogRefusing) return 'full';
    if (this.#hangs(nowMs)) return 'hung';
    return this.#disk.isSlow(nowMs) ? 'slow' : 'ok';
  }

  /** Why the log is stuck, as a phrase that follows the node's name; or null. */
  finding(nowMs: number): string | null {
    if (this.#isLogRefusing)
      return 'its drive has no space for the log. Free some; it then catches up';
    if (this.#isDiskFull()) return 'its drive is full. Delete entries, or free some space';
    return this.#hangs(nowMs) ? 'its log waits for a drive that does not answer' : null;
  }

  /** The next time at which `isFit` may change without an event. */
  get checkAtMs(): number {
    const waitingSinceMs = this.#hungAtMs === null ? this.#waitingSinceMs : null;
    const sinceMs = waitingSinceMs ?? Number.POSITIVE_INFINITY;
    const stallAtMs = sinceMs + this.#logBound(sinceMs);
    return this.#unfitUntilMs === Number.NEGATIVE_INFINITY
      ? stallAtMs
      : Math.min(stallAtMs, this.#unfitUntilMs);
  }

  /** Called at or after `checkAtMs`. */
  checked(nowMs: number): void {
    // If the whole process was paused, so was the log thread, which gets that much extra time.
    const excusedMs = Math.min(this.#lateMs, this.#bounds.logStallMs);
    if (this.#stalls(nowMs)) this.#hungAtMs ??= nowMs + excusedMs;
    if (nowMs >= this.#unfitUntilMs) this.#unfitUntilMs = Number.NEGATIVE_INFINITY;
  }

  #hangs(nowMs: number): boolean {
    return this.#hungAtMs !== null && nowMs >= this.#hungAtMs;
  }

  #stalls(nowMs: number): boolean {
    if (this.#waitingSinceMs === null) return false;
    // The same sum as in checkAtMs: a subtraction could round the other way.
    return nowMs >= this.#waitingSinceMs + this.#logBound(this.#waitingSinceMs);
  }

  #boundOf({ ms }: AdaptiveTimeout, sinceMs: number): number {
    return sinceMs < this.busyUntilMs ? (this.#bounds.stallMsMax ?? ms) : ms;
  }

  /** A slow disk passes on the lead by a transfer, and only to a better one. */
  #logBound(sinceMs: number): number {
    return Math.max(this.#boundOf(this.#logStall, sinceMs), this.#disk.patienceMs);
  }
}

/**
 * Recognizes a disk that completes every write late. Single late writes do not count: any busy
 * machine has them. Pure: the driver passes in the time.
 */
class SlowDisk {
  /** The current run of slow writes, and their total duration. */
  #writes = 0;
  #writesMs = 0;
  #shortestMs = 0;
  /** Time spent on fast writes since the last slow one. */
  #fastMs = 0;
  #slowUntilMs = Number.NEGATIVE_INFINITY;

  /**
   * A wait for the log has ended. One write is reported once for each of its groups, so a short
   * wait proves a fast write only if the log was idle before it.
   */
  waited(waitMs: number, wasIdle: boolean, nowMs: number): void {
    if (waitMs < limits.slowWriteMs) {
      this.#fastMs += waitMs;
      if (!wasIdle && this.#fastMs < limits.slowWriteMs) return;
      this.#writes = 0;
      this.#writesMs = 0;
      this.#slowUntilMs = Math.min(this.#slowUntilMs, nowMs + limits.slowDiskMs);
      return;
    }
    this.#fastMs = 0;
    this.#shortestMs = this.#writes === 0 ? waitMs : Math.min(this.#shortestMs, waitMs);
    this.#writes++;
    this.#writesMs += waitMs;
    if (this.#writes >= limits.slowWrites && this.#writesMs >= limits.slowWritesMs) {
      this.#slowUntilMs = nowMs + limits.untestedDiskMs;
    }
  }

  /** The longest wait that the speed of the last writes explains. One late write explains none. */
  get patienceMs(): number {
    if (this.#writes < 2) return 0;
    return Math.min(limits.stallWrites * this.#shortestMs, limits.slowLogStallMsMax);
  }

  isSlow(nowMs: number): boolean {
    return nowMs < this.#slowUntilMs;
  }
}
