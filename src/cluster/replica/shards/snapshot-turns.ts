/**
 * The groups of a node begin their snapshots one after another. Each snapshot takes a thread with a
 * heap of its own, and a core from the writers.
 */

export interface SnapshotTaker {
  /** Whether it writes a snapshot, or is about to. */
  readonly isBusy: boolean;
  /** Called when it may ask for a turn again. */
  retry(): void;
}

export class SnapshotTurns {
  #last: SnapshotTaker | null = null;
  readonly #waiting = new Set<SnapshotTaker>();

  /** False while another one is busy. If that one fails, no `retry` follows. */
  isFreeFor(taker: SnapshotTaker): boolean {
    if (this.#last?.isBusy !== true) return true;
    this.#waiting.add(taker);
    return false;
  }

  began(taker: SnapshotTaker): void {
    this.#last = taker;
  }

  ended(): void {
    this.#last = null;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const taker of waiting) taker.retry();
  }

  leave(taker: SnapshotTaker): void {
    this.#waiting.delete(taker);
  }
}
