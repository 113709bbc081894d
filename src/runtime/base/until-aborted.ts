/** Waits that end with a signal. */
import { ThemisError } from './errors.js';

/**
 * Waits for work that cannot be cancelled. Rejects with THEMIS_ABORTED if the signal fires first.
 */
export function untilAborted<T>(signal: AbortSignal, work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new ThemisError('THEMIS_ABORTED', 'interrupted'));
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}
