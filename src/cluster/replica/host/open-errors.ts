/** The errors with which the start of a node or a replica ends. */
import { isThemisError, ThemisError } from '../../../runtime/base/index.ts';

export function stoppedError(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The node was stopped while it started.');
}

/** Whether an error means that the data in a node's folder is unusable. */
export function isDamage(error: unknown): error is ThemisError {
  return (
    isThemisError(error, 'THEMIS_FOLDER_INVALID') ||
    isThemisError(error, 'THEMIS_SUPERBLOCK_CORRUPT') ||
    isThemisError(error, 'THEMIS_LOG_CORRUPT') ||
    isThemisError(error, 'THEMIS_LOG_UNKNOWN') ||
    isThemisError(error, 'THEMIS_INCARNATION_STALE') ||
    isThemisError(error, 'THEMIS_SNAPSHOT_CORRUPT')
  );
}
