/**
 * The tasks that one user of shared threads has started. Closing waits for these only, and refuses
 * new ones.
 */
import { ThemisError } from '../base/index.js';

export class UserTasks {
  readonly #running = new Set<Promise<unknown>>();
  #isClosed = false;

  get size(): number {
    return this.#running.size;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** `name` appears in the error that is thrown after close. */
  async run<T>(name: string, begin: () => Promise<T>): Promise<T> {
    if (this.#isClosed) {
      throw new ThemisError('THEMIS_CLOSED', `The database is closed; ${name} was not run.`);
    }
    const running = begin();
    this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.delete(running);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.allSettled(this.#running);
  }
}
