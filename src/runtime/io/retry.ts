/** Retries: their delay, and a loop for a cluster that has no leader or is overloaded. */
import { type ErrorCode, isThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import { pause, type Timers } from './clock.js';
import type { RandomStream } from './random.js';

const transientCodes: ReadonlySet<ErrorCode> = new Set([
  'THEMIS_UNAVAILABLE',
  'THEMIS_NOT_LEADER',
  'THEMIS_SLOT_MOVED',
  'THEMIS_OVERLOADED',
  'THEMIS_OUTCOME_UNKNOWN',
  'THEMIS_DEADLINE_EXCEEDED',
  'THEMIS_RESOURCES_EXHAUSTED',
] as const);

/** Pause between attempts, in milliseconds. The search for a leader has its own backoff. */
const retryMs = 20;

/** Repeats a call through an outage of any length, for as long as its result is wanted. */
export async function throughOutages<T>(
  timers: Timers,
  isWanted: () => boolean,
  work: () => Promise<T>,
): Promise<T> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!isThemisError(error) || !transientCodes.has(error.code) || !isWanted()) throw error;
      await pause(timers, Math.max(retryMs, error.hints.retryAfterMs ?? 0));
      if (!isWanted()) throw error;
    }
  }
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
