/** The fallback for a call that a node of an earlier release lacks. */
import { isThemisError } from '../../runtime/base/index.js';

export function orIfUnknown<T>(call: Promise<T>, instead: () => Promise<T>): Promise<T> {
  return call.catch((error: unknown) => {
    if (!isThemisError(error, 'THEMIS_CALL_UNKNOWN')) throw error;
    return instead();
  });
}
