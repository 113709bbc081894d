/**
 * Counts the leases of a node's clients. A lease outlives its call and its connection, so it counts
 * from its request until its release, or until its TTL has passed without a renewal at this node.
 */
import {
  type AcquireRequest,
  checkRequest,
  type LeaseAnswer,
  type LeaseArbitration,
  type LeaseRequest,
} from '../../../protocols/leases/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';
import type { ClientShare, ShareHolding } from '../../resilience/index.ts';

interface CountedLease {
  readonly holding: ShareHolding;
  readonly id: string;
  readonly token: number;
  readonly ttlMs: number;
  readonly expiry: TimerHandle;
}

/** Invariant: each counted lease has a timer that removes it. */
export class ClientLeases {
  readonly #timers: Timers;
  readonly #counted = new Map<string, CountedLease>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** The same arbitration, within a client's share. */
  limited(arbitration: LeaseArbitration, share: ClientShare): LeaseArbitration {
    if (share.client === null) return arbitration;
    return {
      statusOf: (name) => arbitration.statusOf(name),
      ask: async (request) => {
        checkRequest(request);
        if (request.kind === 'acquire') return this.#acquire(arbitration, share, request);
        const answer = await arbitration.ask(request);
        this.#follow(request, answer);
        return answer;
      },
    };
  }

  close(): void {
    for (const name of this.#counted.keys()) this.#remove(name);
  }

  async #acquire(
    arbitration: LeaseArbitration,
    share: ClientShare,
    request: AcquireRequest,
  ): Promise<LeaseAnswer> {
    const { name, id, ttlMs } = request;
    const waiter = share.take('leaseWaiters', 1, name);
    let holding: ShareHolding | null = null;
    try {
      holding = share.take('leases');
      const answer = await arbitration.ask(request);
      if (answer.kind !== 'held') return answer;
      this.#remove(name);
      this.#keep(name, { holding, id, token: answer.token, ttlMs });
      holding = null;
      return answer;
    } finally {
      waiter.release();
      holding?.release();
    }
  }

  #follow(request: Exclude<LeaseRequest, AcquireRequest>, answer: LeaseAnswer): void {
    const lease = this.#counted.get(request.name);
    if (lease === undefined) return;
    const isOwn = 'id' in request ? request.id === lease.id : request.token === lease.token;
    if (!isOwn) return;
    if (answer.kind === 'held') this.#keep(request.name, lease);
    else this.#remove(request.name);
  }

  #keep(name: string, lease: Omit<CountedLease, 'expiry'>): void {
    this.#counted.get(name)?.expiry.cancel();
    const expiry = this.#timers.after(lease.ttlMs, () => this.#remove(name));
    this.#counted.set(name, { ...lease, expiry });
  }

  #remove(name: string): void {
    const lease = this.#counted.get(name);
    this.#counted.delete(name);
    lease?.expiry.cancel();
    lease?.holding.release();
  }
}
