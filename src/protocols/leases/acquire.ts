/** Acquires a lease by long polling. */
import { harmless, isThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type Timing, throughOutages } from '../../runtime/io/index.ts';
import {
  type AcquireRequest,
  grantedLate,
  type LeaseArbitration,
  notGranted,
} from './lease-request.ts';

export interface LeaseGrant {
  readonly token: number;
  /** Monotonic time at or before the start of the TTL. */
  readonly sinceMs: number;
}

interface AcquireDeps extends Timing {
  readonly arbitration: LeaseArbitration;
  /**
   * Do not withdraw after an error: the caller may retry with the same id, and a late withdrawal
   * would release its lease.
   */
  readonly keepsPlace?: boolean;
  /** Receives the promise of each withdrawal, which may settle after `acquire` has. */
  readonly givingBack?: (request: Promise<unknown>) => void;
}

/** How long a holder treats a grant or renewal as valid: the TTL minus a safety margin. */
export function validMsOf(ttlMs: number): number {
  return ttlMs * (1 - limits.leaseMarginPercent / 100);
}

/** Throws THEMIS_LEASE_HELD, THEMIS_FENCED, and the reason of the signal. */
export async function acquire(
  deps: AcquireDeps,
  request: AcquireRequest,
  signal: AbortSignal,
): Promise<LeaseGrant> {
  const { arbitration, clock, keepsPlace = false } = deps;
  const endMs = clock.monotonicMs() + request.waitMs;
  const withdraw = (): void => {
    if (!keepsPlace) withdrawThroughOutage(deps, request);
  };
  signal.throwIfAborted();
  signal.addEventListener('abort', withdraw);
  try {
    for (let lateGrants = 0; lateGrants < limits.leaseLateGrantsMax;) {
      const sentMs = clock.monotonicMs();
      // JSON has no infinity.
      const waitMs = Math.min(Math.max(0, endMs - sentMs), 2 * limits.leaseRequestMs);
      const answer = await arbitration.ask({ ...request, waitMs });
      signal.throwIfAborted();
      if (answer.kind === 'queued') continue;
      if (answer.kind !== 'held') throw notGranted(request, answer);
      const sinceMs = sentMs + answer.waitedMs;
      const ageMs = clock.monotonicMs() - sinceMs;
      if (ageMs < validMsOf(request.ttlMs)) return { token: answer.token, sinceMs };
      // The next request renews the grant, or queues again if it has expired.
      lateGrants++;
    }
    throw grantedLate(request);
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_LEASE_HELD')) withdraw();
    throw error;
  } finally {
    signal.removeEventListener('abort', withdraw);
  }
}

/**
 * A failed request may still be granted when the leader returns. So the withdrawal is retried for
 * `ttlMs`, after which such a grant expires anyway.
 */
function withdrawThroughOutage(
  { arbitration, clock, timers, givingBack }: AcquireDeps,
  { name, id, ttlMs }: AcquireRequest,
): void {
  const endMs = clock.monotonicMs() + ttlMs;
  const withdraw = () => arbitration.ask({ kind: 'withdraw', name, id });
  const withdrawn = throughOutages(timers, () => clock.monotonicMs() < endMs, withdraw);
  withdrawn.catch(harmless('the caller has the error of its request, which expires'));
  givingBack?.(withdrawn);
}
