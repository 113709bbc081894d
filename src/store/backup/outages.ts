/** Retries of long copies while a cluster elects leaders, splits shards or is overloaded. */
import { type ErrorCode, isThemisError, type ThemisError } from '../../runtime/base/index.js';
import { heldPause, holdProcess } from '../../runtime/io/index.js';
import type { PacePorts } from './pace.js';

/** How long a copy retries without progress, and its pause between attempts, in milliseconds. */
const outageMsMax = 60_000;
const retryMs = 250;

const outageCodes: ReadonlySet<ErrorCode> = new Set([
  'THEMIS_BATCH_ACROSS_SHARDS',
  'THEMIS_DEADLINE_EXCEEDED',
  'THEMIS_DEVICES_TOO_FEW',
  'THEMIS_NOT_LEADER',
  'THEMIS_OUTCOME_UNKNOWN',
  'THEMIS_OVERLOADED',
  'THEMIS_SESSION_EXPIRED',
  'THEMIS_SNAPSHOT_EXPIRED',
  'THEMIS_TRANSACTION_CONFLICT',
  'THEMIS_UNAVAILABLE',
] as const);

export function isOutage(error: unknown): error is ThemisError {
  return isThemisError(error) && outageCodes.has(error.code);
}

export interface OutageDeps extends PacePorts {
  /** Throws to end the attempts. */
  readonly check: () => Promise<void> | void;
  /** Whether the failed attempt got further than the one before. */
  readonly hasAdvanced?: () => boolean;
}

/** Repeats idempotent work through lost leaders, for `outageMsMax` after its last progress. */
export async function repeated<T>(deps: OutageDeps, work: () => Promise<T>): Promise<T> {
  const { clock, timers, check, hasAdvanced } = deps;
  let failedMs: number | null = null;
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!isOutage(error)) throw error;
      if (hasAdvanced?.() === true || failedMs === null) failedMs = clock.monotonicMs();
      if (clock.monotonicMs() - failedMs > outageMsMax) throw error;
    }
    await heldPause({ timers, hold: holdProcess }, retryMs);
    await check();
  }
}
