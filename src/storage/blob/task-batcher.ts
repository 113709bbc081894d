/**
 * Batches work for compute threads: pieces that arrive while tasks run form the next task. Under
 * load one message carries many pieces; when idle, none waits.
 */

import { assert } from '../../runtime/base/index.ts';
import { queueMicrotask } from '../../runtime/io/index.ts';

export interface BatcherOptions<A, R> {
  /** Runs one task; the results come in the order of the pieces. */
  readonly run: (pieces: A[]) => Promise<readonly R[]>;
  /** Concurrent tasks. */
  readonly tasksMax: number;
  readonly bytesOf: (piece: A) => number;
  /** Bound of one task; a larger piece runs alone. */
  readonly bytesMax: number;
}

interface QueuedPiece<A, R> {
  readonly piece: A;
  readonly resolve: (result: R) => void;
  readonly reject: (error: unknown) => void;
}

/** A function that runs `work` in a microtask, once for all its calls until then. */
export function coalesced(work: () => void): () => void {
  let isScheduled = false;
  return () => {
    if (isScheduled) return;
    isScheduled = true;
    queueMicrotask(() => {
      isScheduled = false;
      work();
    });
  };
}

export class TaskBatcher<A, R> {
  readonly #options: BatcherOptions<A, R>;
  #waiting: QueuedPiece<A, R>[] = [];
  #running = 0;
  /** Pieces of the same tick share a task. */
  readonly #schedule = coalesced(() => this.#next());

  constructor(options: BatcherOptions<A, R>) {
    this.#options = options;
  }

  /** An error of a task rejects all its pieces. */
  run(piece: A): Promise<R> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ piece, resolve, reject });
      this.#schedule();
    });
  }

  #next(): void {
    while (this.#running < this.#options.tasksMax && this.#waiting.length > 0) {
      this.#running += 1;
      void this.#run(this.#take());
    }
  }

  #take(): QueuedPiece<A, R>[] {
    const { bytesOf, bytesMax } = this.#options;
    let bytes = 0;
    let count = 0;
    for (const { piece } of this.#waiting) {
      bytes += bytesOf(piece);
      if (count > 0 && bytes > bytesMax) break;
      count += 1;
    }
    return this.#waiting.splice(0, count);
  }

  async #run(batch: readonly QueuedPiece<A, R>[]): Promise<void> {
    try {
      const results = await this.#options.run(batch.map(({ piece }) => piece));
      assert(results.length === batch.length, 'a result for each piece');
      for (const [i, result] of results.entries()) batch[i]?.resolve(result);
    } catch (error) {
      for (const { reject } of batch) reject(error);
    } finally {
      this.#running -= 1;
      this.#next();
    }
  }
}
