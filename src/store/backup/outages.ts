/** Retries of long copies while a cluster elects leaders, splits shards or is overloaded. */
import {
  isOutage,
  keepAlivePause,
  keepProcessAlive,
  retrying,
  type Timing,
} from '../../runtime/io/index.ts';

/** How long a copy retries without progress, and its pause between attempts, in milliseconds. */
const outageMsMax = 60_000;
const retryMs = 250;

export interface OutageDeps extends Timing {
  /** Throws to end the attempts. */
  readonly check: () => Promise<void> | void;
  /** Whether the failed attempt got further than the one before. */
  readonly hasAdvanced?: () => boolean;
}

/** Repeats idempotent work through lost leaders, for `outageMsMax` after its last progress. */
export function repeated<T>(deps: OutageDeps, work: () => Promise<T>): Promise<T> {
  const { clock, timers, check, hasAdvanced } = deps;
  let failedMs: number | null = null;
  return retrying(work, async (error) => {
    if (!isOutage(error, 'copy')) throw error;
    if (hasAdvanced?.() === true || failedMs === null) failedMs = clock.monotonicMs();
    if (clock.monotonicMs() - failedMs > outageMsMax) throw error;
    await keepAlivePause({ timers, keepAlive: keepProcessAlive }, retryMs);
    await check();
  });
}
