/**
 * Tracks threads that are still loading their code, so that callers can wait before terminating
 * them. Node 20 aborts the process when a thread is terminated inside `require` of a module that is
 * being linked (v8::Module::IsGraphAsync "must be used on an instantiated module").
 */

import type { Worker } from 'node:worker_threads';
import { Waiters } from '../base/index.js';

export class LoadingThreads {
  readonly #seen = new WeakSet<Worker>();
  readonly #loading = new Set<Worker>();
  readonly #changes = new Waiters();

  /** Tracks newly started threads; skips those that are tracked already. */
  watch(threads: readonly Worker[]): void {
    for (const thread of threads) {
      if (this.#seen.has(thread)) continue;
      this.#seen.add(thread);
      this.#loading.add(thread);
      const done = (): void => {
        if (this.#loading.delete(thread)) this.#changes.wake();
      };
      // The first message of a piscina thread to its parent says that it is ready.
      thread.once('message', done);
      thread.once('exit', done);
    }
  }

  /** Resolves when every thread has loaded its code or has ended. */
  async settled(): Promise<void> {
    while (this.#loading.size > 0) {
      // An idle engine's threads do not keep the process alive; this wait does.
      for (const thread of this.#loading) thread.ref();
      await this.#changes.wait();
    }
  }
}
