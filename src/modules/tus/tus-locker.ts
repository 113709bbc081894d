/**
 * Locks the uploads of tus by leases, so that several processes can serve them. The lock only makes
 * requests wait for each other: an append that has lost it is stopped by the upload's version.
 */
import { hash } from 'node:crypto';
import { ERRORS, type Lock, type Locker } from '@tus/server';
import type { Themis } from '../../api/database/index.ts';
import { harmless, invalid, isThemisError } from '../../runtime/base/index.ts';
import { globalTiming } from '../../runtime/io/index.ts';

type LeaseCalls = Pick<Themis, 'lease' | 'leases'>;

/** Longer than the lease of a process that was killed. */
const waitMs = 30_000;
/** A lease does not notify its holder of waiters. */
const pollMs = 500;

export class ThemisLocker implements Locker {
  readonly #db: LeaseCalls;

  constructor(db: LeaseCalls) {
    if (typeof db?.lease !== 'function') throw invalid('Give the database to the locker.');
    this.#db = db;
  }

  newLock(id: string): Lock {
    const db = this.#db;
    // An id comes from a URL, and may be longer than a lease's name.
    const name = `tus:${hash('sha256', id, 'base64url')}`;
    let unlock = async (): Promise<void> => undefined;
    return {
      async lock(signal, requestRelease) {
        const lease = await db.lease(name, { signal, waitMs }).catch((error: unknown) => {
          throw signal.aborted || isThemisError(error, 'THEMIS_LEASE_HELD')
            ? ERRORS.ERR_LOCK_TIMEOUT
            : error;
        });
        const check = async (): Promise<void> => {
          if (lease.signal.aborted || (await db.leases.get(name))?.waiting) await requestRelease();
        };
        const { timers } = globalTiming();
        const poll = timers.every(pollMs, () => void check().catch(harmless('it runs again')));
        unlock = () => {
          poll.cancel();
          return lease.release();
        };
      },
      unlock: () => unlock(),
    };
  }
}
