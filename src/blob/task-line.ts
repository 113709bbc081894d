/**
 * A line of pieces of work that wait for a compute thread. What comes while tasks run is the next
 * task, so that there is one message for many small pieces under load, and no waiting without.
 */

import { must } from '../base/index.js';
import { queueMicrotask } from '../io/index.js';

export interface LineOptions<A, R> {
  /** Runs one task; the results come in the order of the pieces. */
  readonly run: (pieces: A[]) => Promise<readonly R[]>;
  /** Tasks at once. */
  readonly tasksMax: number;
  readonly bytesOf: (piece: A) => number;
  /** Of a task, unless one piece alone has more. */
  readonly bytesMax: number;
}

interface QueuedPiece<A, R> {
  readonly piece: A;
  readonly resolve: (result: R) => void;
  readonly reject: (error: unknown) => void;
}

export class TaskLine<A, R> {
  readonly #options: LineOptions<A, R>;
  #waiting: QueuedPiece<A, R>[] = [];
  #running = 0;
  #isScheduled = false;

  constructor(options: LineOptions<A, R>) {
    this.#options = options;
  }

  /** Errors: those of the task, for every piece of it. */
  run(piece: A): Promise<R> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ piece, resolve, reject });
      if (this.#isScheduled) return;
      this.#isScheduled = true;
      // What else this turn of the event loop brings goes into the same task.
      queueMicrotask(() => {
        this.#isScheduled = false;
        this.#next();
      });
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
      for (const [i, { resolve }] of batch.entries()) {
        resolve(must(results[i], 'a result for each piece'));
      }
    } catch (error) {
      for (const { reject } of batch) reject(error);
    } finally {
      this.#running -= 1;
      this.#next();
    }
  }
}
