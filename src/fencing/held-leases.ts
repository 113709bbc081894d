/** The leases that one open database holds or waits for. */

import { ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import { within } from '../io/index.js';
import { acquire } from './acquire.js';
import { HeldLease, type HeldLeaseDeps, type Lease } from './held-lease.js';
import type { AcquireRequest } from './lease-request.js';

export interface HeldLeasesDeps extends Omit<HeldLeaseDeps, 'ended'> {
  /** Keeps the process alive until the returned function is called. */
  readonly hold: () => () => void;
}

export class HeldLeases {
  readonly #deps: HeldLeasesDeps;
  readonly #held = new Map<string, HeldLease>();
  readonly #waiting = new Map<AbortController, Promise<unknown>>();

  constructor(deps: HeldLeasesDeps) {
    this.#deps = deps;
  }

  /** `wait` ends the wait; `close` aborts it, too. */
  async take(request: AcquireRequest, wait: AbortController): Promise<Lease> {
    const release = this.#deps.hold();
    const granted = acquire(this.#deps, request, wait.signal);
    this.#waiting.set(wait, granted);
    try {
      const grant = await granted;
      const { name, ttlMs } = request;
      this.#held.get(name)?.expireIfDue();
      const lease = new HeldLease({ ...this.#deps, ended: this.#ended }, { ...grant, name, ttlMs });
      this.#held.set(name, lease);
      if (wait.signal.aborted) await lease.release();
      wait.signal.throwIfAborted();
      return lease;
    } finally {
      this.#waiting.delete(wait);
      release();
    }
  }

  /** Leases that cannot be released in time expire. */
  async close(): Promise<void> {
    const { timers, hold } = this.#deps;
    const message = 'The database was closed during the wait for a lease.';
    const ends = Array.from(this.#waiting, ([wait, granted]) => {
      wait.abort(new ThemisError('THEMIS_CLOSED', message));
      return granted;
    });
    for (const lease of [...this.#held.values()]) ends.push(lease.release());
    if (ends.length === 0) return;
    const release = hold();
    await within(timers, limits.leaseReleaseMs, Promise.allSettled(ends));
    release();
  }

  readonly #ended = (lease: HeldLease): void => {
    if (this.#held.get(lease.name) === lease) this.#held.delete(lease.name);
  };
}
