/** Keeps a store open only while somebody uses it, so that its folder is free between requests. */
import type { Themis } from '../../../api/database/index.ts';
import { harmless } from '../../../runtime/base/index.ts';
import type { StoreBorrower } from '../../console/index.ts';

/** One open of the store, shared by the uses that overlap. */
interface StoreLoan {
  users: number;
  readonly store: Promise<Themis>;
  /** Resolves when the store is closed. */
  end(): Promise<void>;
}

/** `withOpen` opens the store, runs its argument, and closes the store. */
export function borrowingFrom(withOpen: StoreBorrower): StoreBorrower {
  let current: StoreLoan | null = null;
  let lastClosed: Promise<unknown> = Promise.resolve();
  const begin = (): StoreLoan => {
    const [opened, unused] = [Promise.withResolvers<Themis>(), Promise.withResolvers<void>()];
    const closed = lastClosed.then(() =>
      withOpen((store) => {
        opened.resolve(store);
        return unused.promise;
      }),
    );
    closed.catch(opened.reject);
    lastClosed = closed.catch(harmless('the users of this loan get the error'));
    const end = (): Promise<void> => {
      unused.resolve();
      return closed;
    };
    return { users: 0, store: opened.promise, end };
  };
  return async (use) => {
    current ??= begin();
    const loan = current;
    loan.users++;
    try {
      return await use(await loan.store);
    } finally {
      if (--loan.users === 0) {
        current = null;
        await loan.end();
      }
    }
  };
}
