/**
 * Recognizes a disk that completes every write late. Single late writes do not count: any busy
 * machine has them. Pure: the driver passes in the time.
 */
import { limits } from '../../../runtime/config/index.js';

export class SlowDisk {
  /** The current run of slow writes, and their total duration. */
  #writes = 0;
  #writesMs = 0;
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
      return;
    }
    this.#fastMs = 0;
    this.#writes++;
    this.#writesMs += waitMs;
    if (this.#writes >= limits.slowWrites && this.#writesMs >= limits.slowWritesMs) {
      this.#slowUntilMs = nowMs + limits.slowDiskMs;
    }
  }

  isSlow(nowMs: number): boolean {
    return nowMs < this.#slowUntilMs;
  }
}
