/** Classifies a failed call: is the peer at fault, and may the call be retried? */
import {
  type ErrorCode,
  errorCodes,
  isThemisError,
  ThemisError,
} from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { maySucceed } from '../../runtime/io/index.js';
import type { CallOutcome } from './breaker.js';

/** Redirects come from a healthy peer. Only a router can find the right one. */
const redirects: ReadonlySet<ErrorCode> = new Set(['THEMIS_NOT_LEADER', 'THEMIS_SLOT_MOVED']);

export function outcomeOf(error: unknown, isAborted: boolean, tookMs: number): CallOutcome {
  if (isThemisError(error) && redirects.has(error.code)) return 'success';
  const status = isThemisError(error) ? errorCodes[error.code].status : 'UNKNOWN';
  // A short deadline that expires is no evidence against the peer.
  if (status === 'DEADLINE_EXCEEDED' && tookMs >= limits.breakerTimeoutMsMin) return 'failure';
  if (status === 'DEADLINE_EXCEEDED' || isAborted) return 'neutral';
  return status === 'UNAVAILABLE' || status === 'UNKNOWN' ? 'failure' : 'success';
}

/** A read may be retried whether or not the peer executed it. */
export function isRepeatable(error: unknown): boolean {
  return isThemisError(error) && !redirects.has(error.code) && maySucceed(error);
}

/** The error for the caller when no retry is left. A read never has an unknown outcome. */
export function finalFailure(error: unknown): unknown {
  if (!isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN')) return error;
  return new ThemisError('THEMIS_UNAVAILABLE', error.message, error);
}

/** The delay that the peer requests before a retry, in milliseconds. */
export function retryAfterMs(error: unknown): number {
  return isThemisError(error) ? (error.hints.retryAfterMs ?? 0) : 0;
}
