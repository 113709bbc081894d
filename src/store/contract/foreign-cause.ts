/** A node of another cluster is unavailable to its callers; the cause of the error says why. */
import { isThemisError, type ThemisError } from '../../runtime/base/index.js';

/** The THEMIS_CLUSTER_FOREIGN among an error and its causes, or null. */
export function foreignCause(error: unknown): ThemisError | null {
  if (!isThemisError(error)) return null;
  return error.code === 'THEMIS_CLUSTER_FOREIGN' ? error : foreignCause(error.cause);
}
