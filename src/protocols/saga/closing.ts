/** Interrupts user functions and pauses when the database closes. */
import { ThemisError } from '../../runtime/base/index.ts';
import type { Timers } from '../../runtime/io/index.ts';

type Listener = (error: ThemisError) => void;

export class Closing {
  readonly #timers: Timers;
  readonly #listeners = new Set<Listener>();
  #error: ThemisError | null = null;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get isClosed(): boolean {
    return this.#error !== null;
  }

  /** Throws THEMIS_CLOSED after `close`. */
  check(): void {
    if (this.#error !== null) throw this.#error;
  }

  close(): void {
    const message = 'The database was closed; sagas go on when they are registered again.';
    const error = new ThemisError('THEMIS_CLOSED', message);
    this.#error = error;
    for (const listener of this.#listeners) listener(error);
    this.#listeners.clear();
  }

  /** Calls the listener at the close, or now if closed. Returns an unsubscribe function. */
  listen(listener: Listener): () => void {
    if (this.#error === null) this.#listeners.add(listener);
    else listener(this.#error);
    return () => this.#listeners.delete(listener);
  }

  /** Waits for `delayMs`; rejects with THEMIS_CLOSED if the database closes first. */
  pause(delayMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.#timers.after(delayMs, () => {
        ignore();
        resolve();
      });
      const ignore = this.listen((error) => {
        timer.cancel();
        reject(error);
      });
    });
  }
}
