/** Distinguishes failures without effect from failures of unknown outcome. */
import { errorCodes, isThemisError } from '../../../runtime/base/index.ts';

/** Whether the error promises that nothing was written. */
export function isAbort(error: unknown): boolean {
  if (!isThemisError(error)) return false;
  if (error.code === 'THEMIS_VERSION_CONFLICT' || error.code === 'THEMIS_COMMIT_REFUSED')
    return true;
  return error.retryable && errorCodes[error.code].outcome === undefined;
}
