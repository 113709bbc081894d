/**
 * Bounds the bytes of large cross-shard commits that a node with an archive coordinates at a time.
 * Each restore point must read the prepared writes of all running commits, so without a bound it
 * could take longer than the interval that counts as a gap.
 *
 * Invariants: commits start in call order, before they have locks; a commit of any size starts
 * when no other counts as running.
 */
import { ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Timers } from '../../runtime/io/index.ts';
import type { WriteThrottle } from './write-throttle.ts';

/** The limits that an archive sets for the writes at one node. */
export interface WriteLimits {
  readonly throttle: WriteThrottle;
  readonly commits: CommitWindow;
}

export class CommitWindow {
  readonly #timers: Timers;
  readonly #throttle: WriteThrottle;
  readonly #queue: { readonly bytes: number; readonly start: () => void }[] = [];
  #bytesMax: number = limits.archiveCommitBytesMin;
  #runningBytes = 0;
  #waitingBytes = 0;

  constructor(timers: Timers, throttle: WriteThrottle) {
    this.#timers = timers;
    this.#throttle = throttle;
  }

  get bytesMax(): number {
    return this.#bytesMax;
  }

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    this.#startFitting();
  }

  /** Calls `commit` once window and throttle admit it. Rejects with THEMIS_OVERLOADED. */
  async run<T>(bytes: number, commit: () => Promise<T>): Promise<T> {
    await this.#enter(bytes);
    let isCounted = true;
    const leave = (): void => {
      if (isCounted) this.#runningBytes -= bytes;
      isCounted = false;
      this.#startFitting();
    };
    await this.#throttle.admit(bytes);
    // A commit that waits for a leader or a lock must not block those of other shards for long.
    const overdue = this.#timers.after(limits.archiveGapMs, leave);
    try {
      return await commit();
    } finally {
      overdue.cancel();
      leave();
    }
  }

  #enter(bytes: number): Promise<void> {
    if (this.#waitingBytes > 0 && this.#waitingBytes + bytes > limits.writersWaitingBytesMax) {
      const message =
        `${this.#queue.length} commits of ${this.#waitingBytes} bytes wait for the archive ` +
        'already; await some of them before you write more.';
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    this.#waitingBytes += bytes;
    return new Promise((start) => {
      this.#queue.push({ bytes, start });
      this.#startFitting();
    });
  }

  #startFitting(): void {
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      if (this.#runningBytes > 0 && this.#runningBytes + next.bytes > this.#bytesMax) return;
      this.#queue.shift();
      this.#waitingBytes -= next.bytes;
      this.#runningBytes += next.bytes;
      next.start();
    }
  }
}
