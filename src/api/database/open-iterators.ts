/** Closes the iterators that a callback has left open. Their levels would keep them for good. */
import { endedError } from '../../protocols/transaction/index.js';
import { harmless } from '../../runtime/base/index.js';
import type { CallbackScope } from './callback-scopes.js';

interface ClosableIterator {
  all(options?: object): Promise<unknown>;
  close(): Promise<void>;
}

/** Invariant: `#open` has the iterators of the current run that nobody has closed. */
export class OpenIterators {
  /** Null until the first iterator, which most transactions never have. */
  #open: Map<ClosableIterator, CallbackScope> | null = null;

  add<T extends ClosableIterator>(iterator: T, scope: CallbackScope): T {
    const { all, close } = iterator;
    this.#open ??= new Map();
    this.#open.set(iterator, scope);
    return Object.assign(iterator, {
      all: (options?: object) => scope.resuming(all.call(iterator, options)),
      close: () => {
        this.#open?.delete(iterator);
        return close.call(iterator);
      },
    });
  }

  /** Call it after each run. Later reads fail as all calls of that run do. */
  end(): void {
    for (const [iterator, { attempt }] of this.#open ?? []) {
      iterator.close().catch(harmless('the cursor has closed with its attempt'));
      const refuse = () => attempt.getMany([]).then(() => Promise.reject(endedError()));
      Object.assign(iterator, { next: refuse, nextv: refuse, all: refuse });
    }
  }
}
