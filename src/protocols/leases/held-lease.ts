/**
 * The holder's side of a lease. The holder counts the TTL from when it sent a request, and the
 * arbiter from when it decided that request. So the signal aborts before the lease can be granted
 * again.
 */
import { assert, harmless, inCallerContext, type ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { TimerHandle, Timing } from '../../runtime/io/index.ts';
import { type LeaseGrant, validMsOf } from './acquire.ts';
import { type Fence, fenced, type LeaseArbitration } from './lease-request.ts';

export interface Lease extends Fence {
  /** Aborts before anyone else can have the lease. Its reason has the code THEMIS_FENCED. */
  readonly signal: AbortSignal;
  /** Aborts the signal, and hands the lease to the next waiter. May be called again. */
  release(): Promise<void>;
  /** Releases it at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

export interface HeldLeaseDeps extends Timing {
  readonly arbitration: LeaseArbitration;
  /** Called once, just before the signal aborts, with the promise of the release request. */
  readonly ended: (lease: HeldLease, release: Promise<unknown>) => void;
}

/**
 * Invariants:
 * - `#untilMs` never decreases, and an ended lease is never extended.
 * - The signal aborts before the release request is sent.
 */
export class HeldLease implements Lease {
  readonly name: string;
  readonly token: number;
  readonly #deps: HeldLeaseDeps;
  readonly #validMs: number;
  readonly #abort = new AbortController();
  readonly #fire = inCallerContext((reason: ThemisError) => this.#abort.abort(reason));
  readonly #renewals: TimerHandle;
  #expiry: TimerHandle | null = null;
  #untilMs = Number.NEGATIVE_INFINITY;
  /** Why the last renewal failed. */
  #failure: unknown;
  #isEnded = false;
  #released: Promise<void> | null = null;

  constructor(deps: HeldLeaseDeps, lease: LeaseGrant & { name: string; ttlMs: number }) {
    const { name, token, ttlMs, sinceMs } = lease;
    this.name = name;
    this.token = token;
    this.#deps = deps;
    this.#validMs = validMsOf(ttlMs);
    checkBeforeReads(this.#abort.signal, () => this.expireIfDue());
    const periodMs = Math.floor(ttlMs / limits.leaseRenewals);
    this.#renewals = deps.timers.every(periodMs, () => void this.#renew());
    this.#extend(sinceMs);
    // The grant arrived late, so the first renewal is already due.
    if (deps.clock.monotonicMs() - sinceMs > periodMs) void this.#renew();
  }

  get signal(): AbortSignal {
    this.expireIfDue();
    return this.#abort.signal;
  }

  /** Timers fire late after a process pause, so every use of the lease checks the clock. */
  expireIfDue(): void {
    if (this.#deps.clock.monotonicMs() >= this.#untilMs) this.#expire();
  }

  /** Whether the lease was granted through this arbitration, and so by the same store. */
  isOf(arbitration: LeaseArbitration): boolean {
    return this.#deps.arbitration === arbitration;
  }

  release(): Promise<void> {
    // Listeners of the signal may call this again.
    this.#released ??= this.#giveBack();
    this.#end(fenced(this, 'was released'), this.#released);
    return this.#released;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  async #renew(): Promise<void> {
    if (this.signal.aborted) return;
    const { arbitration, clock } = this.#deps;
    const sentMs = clock.monotonicMs();
    try {
      const answer = await arbitration.ask({ kind: 'renew', name: this.name, token: this.token });
      this.#failure = undefined;
      if (answer.kind !== 'held') this.#expire();
      else if (!this.signal.aborted) this.#extend(sentMs + answer.waitedMs);
    } catch (error) {
      this.#failure = error;
    }
  }

  #extend(sinceMs: number): void {
    assert(!this.#isEnded, 'an ended lease is not extended');
    const { clock, timers } = this.#deps;
    this.#untilMs = Math.max(this.#untilMs, sinceMs + this.#validMs);
    this.#expiry?.cancel();
    const delayMs = Math.max(0, Math.floor(this.#untilMs - clock.monotonicMs()));
    this.#expiry = timers.after(delayMs, () => this.#expire());
  }

  /** Ends the lease locally, and also releases it: the arbiter may still consider it held. */
  #expire(): void {
    if (this.#isEnded) return;
    const reason = fenced(this, 'was not renewed in time');
    if (this.#failure !== undefined) reason.cause = this.#failure;
    this.#released = Promise.resolve();
    const release = this.#giveBack().catch(harmless('the lease expires'));
    this.#end(reason, release);
  }

  /** Yields first, so that the caller aborts the signal before the release is sent. */
  async #giveBack(): Promise<void> {
    await Promise.resolve();
    await this.#deps.arbitration.ask({ kind: 'release', name: this.name, token: this.token });
  }

  #end(reason: ThemisError, release: Promise<unknown>): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#renewals.cancel();
    this.#expiry?.cancel();
    this.#deps.ended(this, release);
    this.#fire(reason);
  }
}

/** Runs `check` before each read of the signal, which may happen before an overdue timer fires. */
function checkBeforeReads(signal: AbortSignal, check: () => void): void {
  for (const member of ['aborted', 'reason', 'throwIfAborted']) {
    const get = (): unknown => {
      check();
      return Reflect.get(AbortSignal.prototype, member, signal);
    };
    Object.defineProperty(signal, member, { get, configurable: true });
  }
}
