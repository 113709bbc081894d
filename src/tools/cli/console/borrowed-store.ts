/** Keeps a store open only while somebody uses it, so that its folder is free between requests. */
import type { Themis } from '../../../api/database/index.ts';
import { harmless } from '../../../runtime/base/index.ts';
import type { StoreBorrower } from '../../console/index.ts';
import type { Terminal } from '../text/terminal.ts';

export function borrowingFrom(open: () => Promise<Themis>, terminal: Terminal): StoreBorrower {
  /** One open of the store, shared by the uses that overlap. */
  let current: { users: number; readonly store: Promise<Themis> } | null = null;
  let lastClosed: Promise<unknown> = Promise.resolve();
  return async (use) => {
    current ??= { users: 0, store: lastClosed.then(open) };
    const loan = current;
    loan.users++;
    try {
      return await use(await loan.store);
    } finally {
      if (--loan.users === 0) {
        current = null;
        const closed = loan.store.then((store) => store.close()).finally(terminal.endSpooling);
        lastClosed = closed.catch(harmless('the users of this loan get the error'));
        await closed;
      }
    }
  };
}
