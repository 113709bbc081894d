/** The holder and the waiters of one lease, as requests change them. No clock and no I/O. */
import { limits } from '../../runtime/config/index.ts';
import type { AcquireRequest, LeaseAnswer, LeaseRequest, LeaseStatus } from './lease-request.ts';

interface LeaseWaiter {
  readonly id: string;
  readonly leftMs: number;
}

interface LeaseTenure extends LeaseWaiter {
  readonly token: number;
  readonly holder: string;
  readonly ttlMs: number;
}

/** The stored state of a lease. Each `leftMs` is relative to the time of the write. */
export interface LeaseState {
  readonly held: LeaseTenure | null;
  readonly waiters: readonly LeaseWaiter[];
}

/** A request that has been at the arbiter for `waitedMs`. */
export interface TimedRequest {
  readonly request: LeaseRequest;
  readonly waitedMs: number;
}

/** `wait`: decide again after the next change. `again`: decide again once this state is stored. */
export type LeaseDecision = LeaseAnswer | { readonly kind: 'wait' } | { readonly kind: 'again' };

/** How long a waiter keeps its place in the queue without a further request. */
const placeMs = limits.leasePlaceMs + limits.leaseRequestMs;

/** Invariant: the lease is granted only while it is free, and only to the first waiter. */
export class LeaseQueue {
  #held: LeaseTenure | null;
  /** For each waiter's id, the time until it loses its place; in order of arrival. */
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

  /** Time until the holder or a waiter expires; infinite if there is neither. */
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
   * Decides a batch of requests, given in order of arrival. `token` is the token for a new holder.
   * If it is null, no grant is possible until this state has been stored.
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

  /**
   * Renews a waiter's place. Forces a write only if the place is about to expire, so that one write
   * renews all waiters.
   */
  #keepPlace(id: string): void {
    const leftMs = this.#waiters.get(id);
    if (leftMs === undefined) return;
    if (leftMs < limits.leasePlaceMs) this.isChanged = true;
    this.#waiters.set(id, placeMs);
  }

  #acquire(request: AcquireRequest, waitedMs: number, token: number | null): LeaseDecision {
    const { id, holder, ttlMs, waitMs } = request;
    if (this.#held?.id === id) {
      // A repeated request keeps the longer TTL: the caller of either request may rely on its own.
      return this.#renew({ ...this.#held, ttlMs: Math.max(this.#held.ttlMs, ttlMs) }, waitedMs);
    }
    const [first = id] = this.#waiters.keys();
    const isNext = this.#held === null && first === id;
    if (isNext && token !== null) {
      this.#leave(id);
      return this.#renew({ id, token, holder, ttlMs, leftMs: ttlMs }, waitedMs);
    }
    // Only the last request of a long poll may time out: a slow step can outlast an earlier one.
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
