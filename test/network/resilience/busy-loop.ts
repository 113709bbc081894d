/** An event loop like Node's, in virtual time, whose process works in long slices. */
import type { Clock, TimerHandle, Timers } from '../../../src/runtime/io/index.ts';

interface Due {
  atMs: number;
  readonly periodMs: number | null;
  readonly callback: () => void;
}

export class BusyLoop {
  #nowMs = 0;
  readonly #timers = new Set<Due>();
  readonly #inputs: (() => void)[] = [];
  readonly #deferred: (() => void)[] = [];
  readonly clock: Clock = { monotonicMs: () => this.#nowMs, wallMs: () => this.#nowMs };
  readonly timers: Timers = {
    after: (delayMs, callback) => this.#add(delayMs, null, callback),
    every: (periodMs, callback) => this.#add(periodMs, periodMs, callback),
    defer: (task) => void this.#deferred.push(task),
  };

  /** An answer of a prompt peer: it misses the next poll, and waits for the one after it. */
  answer(read: () => void): void {
    this.#inputs.push(() => this.#inputs.push(read));
  }

  /** A turn has timers, a poll, a slice of work and deferred tasks. */
  async run(turns: number, sliceMs: number): Promise<void> {
    for (let turn = 0; turn < turns; turn++) {
      for (const due of [...this.#timers]) {
        if (due.atMs > this.#nowMs || !this.#timers.has(due)) continue;
        if (due.periodMs === null) this.#timers.delete(due);
        else due.atMs = this.#nowMs + due.periodMs;
        due.callback();
      }
      for (const read of this.#inputs.splice(0)) read();
      await new Promise(setImmediate);
      this.#nowMs += sliceMs;
      for (const task of this.#deferred.splice(0)) task();
    }
  }

  #add(delayMs: number, periodMs: number | null, callback: () => void): TimerHandle {
    const due = { atMs: this.#nowMs + delayMs, periodMs, callback };
    this.#timers.add(due);
    return { cancel: () => void this.#timers.delete(due) };
  }
}
