/** Small tools for promises: settling from outside, waiting, queueing, bounded concurrency. */
import { ThemisError } from './errors.ts';

const ignore = (): void => undefined;

/** A promise that is settled from outside. Its rejection never counts as unhandled. */
export class Deferred<T = void> {
  readonly #resolvers = Promise.withResolvers<T>();
  readonly promise: Promise<T> = this.#resolvers.promise;
  readonly resolve: (value: T) => void = this.#resolvers.resolve;
  readonly reject = (error: unknown): void => {
    this.promise.catch(ignore);
    this.#resolvers.reject(error);
  };
}

/** A condition variable for promises. */
export class Waiters {
  #resolves: (() => void)[] = [];

  /** Resolves with the next `wake`. */
  wait(): Promise<void> {
    return new Promise((resolve) => {
      this.#resolves.push(resolve);
    });
  }

  wake(): void {
    if (this.#resolves.length === 0) return;
    const resolves = this.#resolves;
    this.#resolves = [];
    for (const resolve of resolves) resolve();
  }
}

/** Runs tasks one at a time: each starts when the previous one has resolved or rejected. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();

  take<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#last.then(work);
    this.#last = done.catch(ignore); // The caller gets the failure.
    return done;
  }

  /** Resolves when all tasks queued so far have ended. */
  async ended(): Promise<void> {
    await this.#last;
  }
}

/** Runs tasks in their order, as many at once as fit `bytesMax`. A larger task runs alone. */
export class ByteQueue {
  readonly #bytesMax: number;
  readonly #starts = new SerialQueue();
  readonly #ended = new Waiters();
  #bytes = 0;
  #waiting = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether `take` would start a task synchronously. */
  hasRoom(bytes: number): boolean {
    return this.#waiting === 0 && this.#bytes + bytes <= this.#bytesMax;
  }

  async take<T>(bytes: number, work: () => Promise<T>): Promise<T> {
    if (this.hasRoom(bytes)) this.#bytes += bytes;
    else {
      this.#waiting++;
      await this.#starts.take(async () => {
        while (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax) await this.#ended.wait();
        this.#bytes += bytes;
        this.#waiting--;
      });
    }
    try {
      return await work();
    } finally {
      this.#bytes -= bytes;
      this.#ended.wake();
    }
  }
}

/**
 * Calls `work` with 0 to count - 1 in order, at most `concurrency` calls at a time. After a failure
 * it starts no further call, waits for the running ones and throws the first failure.
 */
export async function inParallel(
  count: number,
  concurrency: number,
  work: (index: number) => Promise<void>,
): Promise<void> {
  let next = 0;
  const failures: unknown[] = [];
  const worker = async (): Promise<void> => {
    while (next < count) {
      const index = next;
      next += 1;
      try {
        await work(index);
      } catch (error) {
        failures.push(error);
        next = count;
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(count, concurrency) }, worker));
  if (failures.length > 0) throw failures[0];
}

/** `inParallel` over the items of a list. */
export function eachInParallel<T>(
  items: readonly T[],
  concurrency: number,
  work: (item: T) => Promise<void>,
): Promise<void> {
  return inParallel(items.length, concurrency, (index) => work(items[index] as T));
}

/**
 * Waits for work that cannot be cancelled. Rejects with THEMIS_ABORTED if the signal fires first.
 */
export function untilAborted<T>(signal: AbortSignal, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new ThemisError('THEMIS_ABORTED', 'interrupted'));
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}
