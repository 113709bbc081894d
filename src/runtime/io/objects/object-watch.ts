/** Objects whose requests can be aborted, and are named in errors and while they wait. */
import { setMaxListeners } from 'node:events';
import { ThemisError } from '../../base/index.ts';
import type { ObjectStore } from './object-store.ts';

/** Every call rejects with THEMIS_ABORTED when the signal fires, even if the store hangs. */
export class WatchedObjects implements ObjectStore {
  /** The number of requests that have succeeded. */
  answered = 0;
  readonly #store: ObjectStore;
  readonly #signal: AbortSignal;
  readonly #failure: (request: string, error: unknown) => Error;
  /** Oldest first. */
  readonly #pending = new Set<{ readonly request: string; readonly bytes: number }>();

  /** `failure` makes the error of a request, which is described like `reading log/1`. */
  constructor(
    store: ObjectStore,
    signal: AbortSignal,
    failure: (request: string, error: unknown) => Error,
  ) {
    setMaxListeners(0, signal);
    this.#store = store;
    this.#signal = signal;
    this.#failure = failure;
  }

  /** The request that has waited longest, or null. */
  get oldest(): string | null {
    const [first] = this.#pending;
    return first?.request ?? null;
  }

  /** The bytes of all objects that are being written. */
  get pendingBytes(): number {
    return [...this.#pending].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  get(name: string): Promise<Buffer | null> {
    return this.#call(`reading ${name}`, () => this.#store.get(name));
  }

  has(name: string): Promise<boolean> {
    return this.#call(`looking for ${name}`, () => this.#store.has(name));
  }

  create(name: string, bytes: Uint8Array): Promise<boolean> {
    return this.#call(`writing ${name}`, () => this.#store.create(name, bytes), bytes.length);
  }

  list(folder: string): Promise<string[]> {
    return this.#call(`listing ${folder}/`, () => this.#store.list(folder));
  }

  remove(name: string): Promise<void> {
    return this.#call(`removing ${name}`, () => this.#store.remove(name));
  }

  #call<T>(request: string, send: () => Promise<T>, bytes = 0): Promise<T> {
    return new Promise((resolve, reject) => {
      const abort = (): void => reject(new ThemisError('THEMIS_ABORTED', 'It was aborted.'));
      if (this.#signal.aborted) return abort();
      const pending = { request, bytes };
      const ended = (): void => {
        this.#pending.delete(pending);
        this.#signal.removeEventListener('abort', abort);
      };
      this.#pending.add(pending);
      this.#signal.addEventListener('abort', abort);
      send().then(
        (answer) => {
          ended();
          this.answered++;
          resolve(answer);
        },
        (error: unknown) => {
          ended();
          reject(this.#failure(request, error));
        },
      );
    });
  }
}
