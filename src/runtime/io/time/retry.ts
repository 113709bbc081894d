/** Retries: the errors that an outage causes, the loop, and its delay. */
import { type ErrorCode, errorCodes, isThemisError, type ThemisError } from '../../base/index.ts';
import { limits } from '../../config/index.ts';
import { pause, type Timers } from './clock.ts';
import type { RandomStream } from './random.ts';

/**
 * The work that is retried. `call`: one idempotent call, such as a read of a watch. `copy`: a
 * restore, import or export, which resumes from its last progress. `step`: a saga's transaction.
 */
export type RetriedWork = 'call' | 'copy' | 'step';

/** The one table of transient errors of a cluster, each with the work that outlasts it. */
const outageCodes: Partial<Record<ErrorCode, readonly RetriedWork[]>> = {
  THEMIS_UNAVAILABLE: ['call', 'copy', 'step'],
  THEMIS_DEADLINE_EXCEEDED: ['call', 'copy', 'step'],
  THEMIS_OUTCOME_UNKNOWN: ['call', 'copy', 'step'],
  THEMIS_NOT_LEADER: ['call', 'copy'],
  THEMIS_OVERLOADED: ['call', 'copy'],
  THEMIS_RESOURCES_EXHAUSTED: ['call'],
  THEMIS_SLOT_MOVED: ['call'],
  THEMIS_BATCH_ACROSS_SHARDS: ['copy'],
  THEMIS_DEVICES_TOO_FEW: ['copy'],
  THEMIS_SESSION_EXPIRED: ['copy'],
  THEMIS_SNAPSHOT_EXPIRED: ['copy'],
  THEMIS_TRANSACTION_CONFLICT: ['copy'],
};

export function isOutage(error: unknown, work: RetriedWork): error is ThemisError {
  return isThemisError(error) && outageCodes[error.code]?.includes(work) === true;
}

/** Whether idempotent work may succeed later, or may have succeeded, by the registry of codes. */
export function maySucceed(error: unknown): boolean {
  return isThemisError(error) && (error.retryable || errorCodes[error.code].outcome === 'unknown');
}

/** Repeats `work` until it succeeds. `failed` throws to end the attempts, or waits for the next. */
export async function retrying<T>(
  work: () => Promise<T>,
  failed: (error: unknown, failures: number) => Promise<void> | void,
): Promise<T> {
  for (let failures = 1; ; failures++) {
    try {
      return await work();
    } catch (error) {
      await failed(error, failures);
    }
  }
}

/** Pause between attempts, in milliseconds. The search for a leader has its own backoff. */
const retryMs = 20;

/** Repeats a call through an outage of any length, for as long as its result is wanted. */
export function throughOutages<T>(
  timers: Timers,
  isWanted: () => boolean,
  work: () => Promise<T>,
): Promise<T> {
  return retrying(work, async (error) => {
    if (!isOutage(error, 'call') || !isWanted()) throw error;
    await pause(timers, Math.max(retryMs, error.hints.retryAfterMs ?? 0));
    if (!isWanted()) throw error;
  });
}

/**
 * Milliseconds to wait before a retry. The first retry is number 0. With full jitter, clients that
 * failed together do not retry together.
 */
export function retryDelayMs(
  random: RandomStream,
  retry: number,
  firstMs: number = limits.retryDelayMs,
  longestMs: number = limits.retryDelayMsMax,
): number {
  return random.float() * Math.min(longestMs, firstMs * 2 ** retry);
}
