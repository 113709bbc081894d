/** Retries transient failures of the database with backoff, until it closes. */
import { errorCodes, isThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Closing } from './closing.js';

export function retryDelayMs(failures: number): number {
  return Math.min(limits.sagaRetryMs * 2 ** (failures - 1), limits.sagaRetryMsMax);
}

/** `work` must detect the effect of an earlier attempt whose answer was lost. */
export async function repeat<T>(
  closing: Closing,
  work: () => Promise<T>,
  isAgain: (error: unknown) => boolean = isTransient,
): Promise<T> {
  for (let failures = 1; ; failures++) {
    try {
      return await work();
    } catch (error) {
      closing.check();
      if (!isAgain(error)) throw error;
      // A saga goes on soon after an outage, however long that was.
      await closing.pause(Math.min(retryDelayMs(failures), limits.sagaPollMs));
    }
  }
}

export function isOutcomeLost(error: unknown): boolean {
  return isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN');
}

/** The store gave no answer, or the answer was lost. */
export function isOutage(error: unknown): boolean {
  const isSilent = isThemisError(error, 'THEMIS_UNAVAILABLE');
  return isSilent || isThemisError(error, 'THEMIS_DEADLINE_EXCEEDED') || isOutcomeLost(error);
}

/** Whether the work may succeed later, or may have succeeded. */
function isTransient(error: unknown): boolean {
  return isThemisError(error) && (error.retryable || errorCodes[error.code].outcome === 'unknown');
}
