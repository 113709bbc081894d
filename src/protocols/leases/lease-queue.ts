/** The holder and the waiters of one lease, as requests change them. No clock and no I/O. */
import { limits } from '../../runtime/config/index.js';
import type { AcquireRequest, LeaseAnswer, LeaseRequest, LeaseStatus } from './lease-request.js';

interface LeaseWaiter {
  readonly id: string;
  readonly leftMs: number;
}

interface LeaseTenure extends LeaseWaiter {
  readonly token: number;
  readonly holder: string;
  readonly ttlMs: number;
}

/** Times count from the moment of the write. */
export interface LeaseState {
  readonly held: LeaseTenure | null;
  readonly waiters: readonly LeaseWaiter[];
}

/** A request that has been at the arbiter for `waitedMs`. */
export interface TimedRequest {
  readonly request: LeaseRequest;
  readonly waitedMs: number;
}

/** `wait`: decide it again after the next change. `again`: as soon as this state is stored. */
export type LeaseDecision = LeaseAnswer | { readonly kind: 'wait' } | { readonly kind: 'again' };

const placeMs = limits.leasePlaceMs + limits.leaseRequestMs;

export class LeaseQueue {
  #held: LeaseTenure | null;
  /** Remaining times by id, in the order of arrival. */
  readonly #waiters = new Map<string, number>();
  /** The state differs from the stored one by more than the time that has passed. */
  isChanged = false;

  constructor({ held, waiters }: LeaseState, ageMs: number) {
    const isHeld = held !== null && held.leftMs > ageMs;
    this.#held = isHeld ? { ...held, leftMs: held.leftMs - ageMs } : null;
    if (held !== null && !isHeld) this.isChanged = true;
    for (const { id, leftMs } of waiters) this.#waiters.set(id, leftMs - ageMs);
  }

  get state(): LeaseState {
    const waiters = Array.from(this.#waiters, ([id, leftMs]) => {
      return { id, leftMs: Math.ceil(leftMs) };
    });
    return { held: this.#held, waiters };
  }

  /** Until the holder or a waiter expires; infinite without any. */
  get nextExpiryMs(): number {
    return Math.min(this.#held?.leftMs ?? Number.POSITIVE_INFINITY, ...this.#waiters.values());
  }

  status(name: string): LeaseStatus | null {
    const waiting = [...this.#waiters.values()].filter((leftMs) => leftMs > 0).length;
    if (this.#held === null && waiting === 0) return null;
    const { token = null, holder = null, ttlMs = null, leftMs } = this.#held ?? {};
    const remainingMs = leftMs === undefined ? null : Math.floor(leftMs);
    return { name, token, holder, ttlMs, remainingMs, waiting };
  }

  /**
   * Decides the requests together, given in the order of their arrival. `token` is that of the next
   * holder; null if there is none until this state is stored.
   */
  decide(requests: readonly TimedRequest[], token: number | null): LeaseDecision[] {
    const withdrawn = new Set<string>();
    for (const { request } of requests) {
      if (request.kind === 'withdraw') withdrawn.add(request.id);
      if (request.kind === 'acquire') this.#keepPlace(request.id);
      if (this.#isEndedBy(request)) this.#setHolder(null);
    }
    for (const [id, leftMs] of this.#waiters) if (leftMs <= 0 || withdrawn.has(id)) this.#leave(id);
    return requests.map(({ request, waitedMs }) => {
      if (request.kind === 'acquire' && !withdrawn.has(request.id)) {
        return this.#acquire(request, waitedMs, token);
      }
      const held = this.#held;
      const isRenewed = request.kind === 'renew' && request.token === held?.token;
      return isRenewed ? this.#renew(held, waitedMs) : this.#out();
    });
  }

  #isEndedBy(request: LeaseRequest): boolean {
    if (request.kind === 'release') return request.token === this.#held?.token;
    return request.kind === 'withdraw' && request.id === this.#held?.id;
  }

  /** Stored only when the place runs short, so that one write serves all waiters. */
  #keepPlace(id: string): void {
    const leftMs = this.#waiters.get(id);
    if (leftMs === undefined) return;
    if (leftMs < limits.leasePlaceMs) this.isChanged = true;
    this.#waiters.set(id, placeMs);
  }

  #acquire(request: AcquireRequest, waitedMs: number, token: number | null): LeaseDecision {
    const { id, holder, ttlMs, waitMs } = request;
    if (this.#held?.id === id) {
      // The callers of both requests may rely on their own time.
      return this.#renew({ ...this.#held, ttlMs: Math.max(this.#held.ttlMs, ttlMs) }, waitedMs);
    }
    const [first = id] = this.#waiters.keys();
    const isNext = this.#held === null && first === id;
    if (isNext && token !== null) {
      this.#leave(id);
      return this.#renew({ id, token, holder, ttlMs, leftMs: ttlMs }, waitedMs);
    }
    // A longer wait is only a part of the caller's, and a slow step may outlast it.
    const isLastRequest = waitMs <= limits.leaseRequestMs;
    if (!isNext && isLastRequest && waitedMs >= waitMs) {
      this.#leave(id);
      return this.#out();
    }
    if (!this.#waiters.has(id)) {
      if (this.#waiters.size >= limits.leaseWaitersMax) return { kind: 'crowded' };
      this.#waiters.set(id, placeMs);
      this.isChanged = true;
    }
    if (isNext) return { kind: 'again' };
    return { kind: waitedMs >= limits.leaseRequestMs ? 'queued' : 'wait' };
  }

  #renew(held: LeaseTenure, waitedMs: number): LeaseAnswer {
    this.#setHolder({ ...held, leftMs: held.ttlMs });
    return { kind: 'held', token: held.token, waitedMs };
  }

  #out(): LeaseAnswer {
    return { kind: 'out', holder: this.#held?.holder ?? null };
  }

  #setHolder(held: LeaseTenure | null): void {
    this.#held = held;
    this.isChanged = true;
  }

  #leave(id: string): void {
    if (this.#waiters.delete(id)) this.isChanged = true;
  }
}
