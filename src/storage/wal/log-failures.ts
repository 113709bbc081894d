/** The errors of a log that has ended, and the check that it still writes into its own folder. */
import { messageOf, ThemisError } from '../../runtime/base/index.js';
import type { FileHandle } from '../../runtime/io/index.js';

export function failedNow(path: string, cause: unknown): ThemisError {
  const message =
    `The log failed at ${path} (${messageOf(cause)}). What was not acknowledged may be lost; ` +
    'check the disk, then restart the process.';
  return new ThemisError('THEMIS_LOG_FAILED', message, cause);
}

export function failedEarlier(cause: unknown): ThemisError {
  const message = `The log failed earlier (${messageOf(cause)}); restart the process.`;
  return new ThemisError('THEMIS_LOG_FAILED', message, cause);
}

/**
 * Throws THEMIS_FOLDER_INVALID when the path of the open file leads elsewhere: all later files
 * would be made in another store.
 */
export function requireInPlace(file: FileHandle): void {
  if (file.isNamed()) return;
  const message = 'its folder was removed, renamed or replaced while it was in use';
  throw new ThemisError('THEMIS_FOLDER_INVALID', message);
}
