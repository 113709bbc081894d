/** The leases that one open database holds or waits for. */

import { ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type Runtime, within } from '../../runtime/io/index.ts';
import { acquire } from './acquire.ts';
import { HeldLease, type HeldLeaseDeps, type Lease } from './held-lease.ts';
import type { AcquireRequest } from './lease-request.ts';

export interface HeldLeasesDeps extends Omit<HeldLeaseDeps, 'ended'>, Pick<Runtime, 'keepAlive'> {}

/** Invariant: every wait, withdrawal and release is in `#unfinished` until it settles. */
export class HeldLeases {
  readonly #deps: HeldLeasesDeps;
  readonly #held = new Map<string, HeldLease>();
  readonly #waiting = new Set<AbortController>();
  /** Waits, withdrawals and releases: the store must stay open for them. */
  readonly #unfinished = new Set<Promise<unknown>>();

  constructor(deps: HeldLeasesDeps) {
    this.#deps = deps;
  }

  /** Aborting `wait` cancels the acquisition. `close` aborts it, too. */
  take(request: AcquireRequest, wait: AbortController): Promise<Lease> {
    const taken = this.#take(request, wait);
    this.#track(taken);
    return taken;
  }

  async #take(request: AcquireRequest, wait: AbortController): Promise<Lease> {
    const release = this.#deps.keepAlive();
    this.#waiting.add(wait);
    try {
      const grant = await acquire({ ...this.#deps, givingBack: this.#track }, request, wait.signal);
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
    const { timers, keepAlive } = this.#deps;
    const message = 'The database was closed during the wait for a lease.';
    for (const wait of this.#waiting) wait.abort(new ThemisError('THEMIS_CLOSED', message));
    for (const lease of [...this.#held.values()]) this.#track(lease.release());
    if (this.#unfinished.size === 0) return;
    const release = keepAlive();
    await within(timers, limits.leaseReleaseMs, this.#finished());
    release();
  }

  /** Loops, because a cancelled wait can add a withdrawal. */
  async #finished(): Promise<void> {
    while (this.#unfinished.size > 0) await Promise.allSettled(this.#unfinished);
  }

  readonly #track = (work: Promise<unknown>): void => {
    const forget = () => this.#unfinished.delete(work);
    this.#unfinished.add(work);
    work.then(forget, forget);
  };

  readonly #ended = (lease: HeldLease, release: Promise<unknown>): void => {
    this.#track(release);
    if (this.#held.get(lease.name) === lease) this.#held.delete(lease.name);
  };
}
