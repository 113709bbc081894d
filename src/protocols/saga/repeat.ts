/** Retries transient failures of the database with backoff, until it closes. */
import { messageOf, warnOnce, wasInterrupted } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { maySucceed, retrying } from '../../runtime/io/index.ts';
import type { Closing } from './closing.ts';

export function retryDelayMs(failures: number): number {
  return Math.min(limits.sagaRetryMs * 2 ** (failures - 1), limits.sagaRetryMsMax);
}

/** `work` must detect the effect of an earlier attempt whose answer was lost. */
export function repeat<T>(
  closing: Closing,
  work: () => Promise<T>,
  isAgain: (error: unknown) => boolean = maySucceed,
): Promise<T> {
  return retrying(work, (error, failures) => {
    closing.check();
    if (!isAgain(error)) throw error;
    // The cap lets a saga continue soon after an outage of any length.
    return closing.pause(Math.min(retryDelayMs(failures), limits.sagaPollMs));
  });
}

/** A client has no log of events, so this is a warning of the process. */
export function warnOfResumption(error: unknown): void {
  if (wasInterrupted(error)) return;
  warnOnce('THEMIS_SAGA_STALLED', `Sagas cannot go on, and are retried: ${messageOf(error)}`);
}
