/** Requests to the arbiter of a lease. Each is plain data, and safe to repeat. */
import { inspect } from 'node:util';
import { ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

/** Identifies one grant of a lease, for fenced writes. */
export interface Fence {
  readonly name: string;
  /** The fencing token, higher than the token of every earlier holder. */
  readonly token: number;
}

export interface AcquireRequest {
  readonly kind: 'acquire';
  readonly name: string;
  /** The same in all requests of one waiter: it identifies the place in the queue. */
  readonly id: string;
  /** Describes the caller in listings and error messages. */
  readonly holder: string;
  readonly ttlMs: number;
  /** If this exceeds `leaseRequestMs`, a request that times out gets `queued`, never `out`. */
  readonly waitMs: number;
}

export type LeaseRequest =
  | AcquireRequest
  | (Fence & { readonly kind: 'renew' | 'release' })
  /** Leaves the queue, or releases the lease if it was granted meanwhile. */
  | { readonly kind: 'withdraw'; readonly name: string; readonly id: string };

export type LeaseAnswer =
  /** The time to live began no earlier than `waitedMs` after the request was sent. */
  | { readonly kind: 'held'; readonly token: number; readonly waitedMs: number }
  /** The waiter keeps its place if it asks again. */
  | { readonly kind: 'queued' }
  /** The caller neither holds the lease nor waits for it. `holder`: the current holder. */
  | { readonly kind: 'out'; readonly holder: string | null }
  /** The queue is full. */
  | { readonly kind: 'crowded' };

/** `token`, `holder`, `ttlMs` and `remainingMs` are null while the lease has only waiters. */
export interface LeaseStatus {
  readonly name: string;
  readonly token: number | null;
  readonly holder: string | null;
  readonly ttlMs: number | null;
  /** Time until the lease expires unless it is renewed. */
  readonly remainingMs: number | null;
  readonly waiting: number;
}

/** Reaches the arbiters of a store's leases, wherever they are. */
export interface LeaseArbitration {
  ask(request: LeaseRequest): Promise<LeaseAnswer>;
  /** Null for a lease without holder and waiters. */
  statusOf(name: string): Promise<LeaseStatus | null>;
}

/** Throws THEMIS_CONFIG_INVALID. */
export function checkRequest(request: LeaseRequest): void {
  checkName(request.name);
  switch (request.kind) {
    case 'acquire':
      checkText('id', request.id, limits.leaseIdBytesMax);
      checkText('holder', request.holder, limits.leaseNameBytesMax);
      checkNumber('ttlMs', request.ttlMs, limits.leaseTtlMsMin, limits.leaseTtlMsMax);
      checkNumber('waitMs', request.waitMs, 0, Number.POSITIVE_INFINITY);
      return;
    case 'withdraw':
      checkText('id', request.id, limits.leaseIdBytesMax);
      return;
    case 'renew':
    case 'release':
      checkFence(request);
      return;
    default:
      throw invalid('kind', Reflect.get(request, 'kind'), 'one that this Themis has');
  }
}

/** Throws THEMIS_CONFIG_INVALID. */
export function checkName(name: unknown): asserts name is string {
  checkText('The name of a lease', name, limits.leaseNameBytesMax);
}

/** Throws THEMIS_CONFIG_INVALID. */
export function checkFence(fence: unknown): asserts fence is Fence {
  const { name, token } = Object(fence) as Partial<Fence>;
  if (name === undefined || !Number.isSafeInteger(token) || (token as number) < 1) {
    throw invalid('lease', fence, 'the awaited result of db.lease(), or its { name, token }');
  }
  checkName(name);
}

function checkText(what: string, text: unknown, bytesMax: number): void {
  const bytes = typeof text === 'string' ? Buffer.from(text) : null;
  // Require a round trip: different strings with unpaired surrogates can have the same bytes.
  if (bytes?.toString() === text && bytes?.length && bytes.length <= bytesMax) return;
  throw invalid(what, text, `a well-formed string of 1 to ${bytesMax} bytes`);
}

function checkNumber(what: string, value: unknown, min: number, max: number): void {
  if (typeof value === 'number' && value >= min && value <= max) return;
  throw invalid(what, value, `a number of milliseconds from ${min} to ${max}`);
}

function invalid(what: string, value: unknown, wanted: string): ThemisError {
  const shown = inspect(value, { depth: 0, maxStringLength: 40, breakLength: 1_000 });
  return new ThemisError('THEMIS_CONFIG_INVALID', `${what} is ${shown}; give ${wanted}.`);
}

export function fenced({ name, token }: Fence, how = 'has expired or was released'): ThemisError {
  const message =
    `The lease ${JSON.stringify(name)} with token ${token} ${how}; writes under it are refused. ` +
    'Take it again, and read before you write.';
  return new ThemisError('THEMIS_FENCED', message);
}

export function grantedLate({ name, ttlMs }: AcquireRequest): ThemisError {
  const message =
    `The lease ${JSON.stringify(name)} was granted ${limits.leaseLateGrantsMax} times, and each ` +
    `grant took about ttlMs (${ttlMs}) or longer to arrive; choose a longer ttlMs.`;
  return new ThemisError('THEMIS_FENCED', message);
}

/** The error for an acquisition that has ended without the lease. */
export function notGranted({ name, waitMs }: AcquireRequest, answer: LeaseAnswer): ThemisError {
  const lease = `lease ${JSON.stringify(name)}`;
  if (answer.kind === 'crowded') {
    const message = `${limits.leaseWaitersMax} callers wait for the ${lease} already; retry later.`;
    return new ThemisError('THEMIS_OVERLOADED', message);
  }
  const holder = answer.kind === 'out' ? answer.holder : null;
  const reason = holder === null ? 'goes to an earlier waiter' : `is held by ${holder}`;
  const message = `The ${lease} ${reason}, and waitMs (${waitMs}) is over; retry, or wait longer.`;
  return new ThemisError('THEMIS_LEASE_HELD', message);
}
