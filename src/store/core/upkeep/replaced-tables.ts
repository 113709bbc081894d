/**
 * Counts the bytes of the tables that compactions have replaced since a linked snapshot, which
 * keeps them on disk. LevelDB reports no compaction, so this polls its counter: from an open or a
 * commit on, until neither commits nor compactions have come for a pause. The idle cleanup does the
 * rest.
 */
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';

const pollMs = 100;

export class ReplacedTables {
  /** As of the last poll. */
  bytes = 0;
  readonly #timers: Timers;
  readonly #readCounter: () => number;
  readonly #polled: () => void;
  #counter = 0;
  #polls: TimerHandle | null = null;
  #quietMs = 0;
  #isClosed = false;

  /** `readCounter` starts again at 0 when the state is reopened. */
  constructor(timers: Timers, readCounter: () => number, polled: () => void) {
    this.#timers = timers;
    this.#readCounter = readCounter;
    this.#polled = polled;
  }

  /** Called at the open, and after each commit. */
  watch(): void {
    this.#quietMs = 0;
    if (!this.#isClosed) this.#polls ??= this.#timers.every(pollMs, () => this.#poll());
  }

  /** Called when a snapshot begins. */
  reset(): void {
    this.#counter = this.#readCounter();
    this.bytes = 0;
  }

  close(): void {
    this.#isClosed = true;
    this.#stop();
  }

  #poll(): void {
    const counter = this.#readCounter();
    const added = counter < this.#counter ? counter : counter - this.#counter;
    this.#counter = counter;
    this.bytes += added;
    this.#quietMs = added > 0 ? 0 : this.#quietMs + pollMs;
    if (this.#quietMs >= limits.pauseMs) this.#stop();
    if (this.bytes > 0) this.#polled();
  }

  #stop(): void {
    this.#polls?.cancel();
    this.#polls = null;
  }
}
