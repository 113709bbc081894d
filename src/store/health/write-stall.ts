/**
 * Detects that a log takes no writes by the result alone: work waits, and nothing commits. So the
 * verdict is also right for causes that no other check covers.
 */
import { limits } from '../../runtime/config/index.ts';

export class WriteStall {
  /** The first of the latest samples that all had waiting work and this commit index. */
  #first: { readonly committed: number; readonly atMs: number } | null = null;

  /** Returns whether writes are stalled. Call it about once a second, with the monotonic time. */
  sample(committed: number, isWaiting: boolean, nowMs: number): boolean {
    if (!isWaiting) this.#first = null;
    else if (this.#first?.committed !== committed) this.#first = { committed, atMs: nowMs };
    return this.#first !== null && nowMs - this.#first.atMs >= limits.writeStallMs;
  }
}
