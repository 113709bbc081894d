/** Passes the errors of listeners unchanged through work that retries or wraps errors. */
import { inCallerContext, ThemisError } from '../../runtime/base/index.ts';

interface Listeners {
  readonly onProgress?: (progress: never) => void;
  readonly onLost?: (key: never, range?: never) => void;
}

/** Rejects with the first error that a listener throws, however `work` ends. */
export async function withOwnErrors<Options extends Listeners, T>(
  options: Options,
  work: (options: Options) => Promise<T>,
): Promise<T> {
  const thrown: unknown[] = [];
  const guarded = { ...options };
  for (const name of ['onProgress', 'onLost'] as const) {
    const listener = inCallerContext(options[name]);
    if (typeof listener !== 'function') continue;
    const guard = (...values: [never]): void => {
      try {
        listener(...values);
      } catch (error) {
        thrown[0] ??= error;
        // With the original code, the work might mistake the error for its own, and retry.
        throw new ThemisError('THEMIS_ABORTED', 'A listener has failed.', error);
      }
    };
    Object.assign(guarded, { [name]: guard });
  }
  return work(guarded).finally(() => {
    if (thrown.length > 0) throw thrown[0];
  });
}
