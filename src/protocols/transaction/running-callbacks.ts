/** Runs the callbacks of transactions, each with a timeout. */
import { assert, ThemisError } from '../../runtime/base/index.js';
import type { Timers } from '../../runtime/io/index.js';
import type { RunningAttempt } from './attempts.js';

/** Invariant: each index of `#running` either holds a callback or is listed once in `#free`. */
export class RunningCallbacks {
  readonly #timers: Timers;
  /**
   * An array with a free list. V8 does not clear the tables that a Set outgrows: they would retain
   * finished callbacks, and all that those refer to, until the next full collection.
   */
  readonly #running: (RunningCallback<unknown> | null)[] = [];
  readonly #free: number[] = [];

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Aborts every attempt whose callback is still running. */
  interrupt(error: ThemisError): void {
    for (const running of [...this.#running]) running?.interrupt(error);
  }

  /** Runs a callback until it settles, times out, or `interrupt` is called. */
  run<A extends RunningAttempt, T>(
    attempt: A,
    callback: (attempt: A) => Promise<T>,
    timeoutMs: number,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const index = this.#free.pop() ?? this.#running.length;
      assert((this.#running[index] ?? null) === null, 'a free index has no callback');
      const ended = (): void => {
        timer.cancel();
        this.#running[index] = null;
        this.#free.push(index);
      };
      const running = new RunningCallback(attempt, resolve, reject, ended);
      const timer = this.#timers.after(timeoutMs, () => running.interrupt(outOfTime(timeoutMs)));
      // Register first: the callback may close the store synchronously.
      this.#running[index] = running as RunningCallback<unknown>;
      callback(attempt).then(running.returned, running.threw);
    });
  }
}

class RunningCallback<T> {
  readonly #attempt: RunningAttempt;
  readonly #resolve: (result: T) => void;
  readonly #reject: (error: unknown) => void;
  readonly #ended: () => void;
  #isOver = false;

  constructor(
    attempt: RunningAttempt,
    resolve: (result: T) => void,
    reject: (error: unknown) => void,
    ended: () => void,
  ) {
    this.#attempt = attempt;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#ended = ended;
  }

  interrupt(error: ThemisError): void {
    this.#attempt.end(() => error);
    this.#fail(error);
  }

  readonly returned = (result: T): void => {
    this.#end();
    this.#resolve(result);
  };

  readonly threw = (error: unknown): void => {
    const { isOpen, conflict } = this.#attempt;
    if (!isOpen || conflict !== null) {
      this.#fail(error);
      return;
    }
    // The error may stem from uncommitted or inconsistent reads, so validate them first.
    const confirmed = this.#attempt.commit([]);
    confirmed.then(
      () => this.#fail(error),
      (refusal) => this.#fail(refusal),
    );
  };

  #fail(error: unknown): void {
    this.#end();
    this.#reject(error);
  }

  #end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#ended();
    this.#attempt.endCallback();
  }
}

function outOfTime(timeoutMs: number): ThemisError {
  const message =
    `The transaction did not end within ${timeoutMs} ms; nothing was written. It waited for ` +
    'its callback, for a locked key, or for nodes that do not answer (see health()). Await only ' +
    'the database inside of it, or allow more time with `timeoutMs`.';
  return new ThemisError('THEMIS_DEADLINE_EXCEEDED', message);
}
