/** Converts LevelDB's errors into those of the store, with advice. */
import { codeOf, isThemisError, messageOf, ThemisError } from '../../runtime/base/index.js';

/** Codes of calls on a closed database, iterator or snapshot. */
const notOpenCodes: ReadonlySet<unknown> = new Set([
  'LEVEL_DATABASE_NOT_OPEN',
  'LEVEL_ITERATOR_NOT_OPEN',
  'LEVEL_SNAPSHOT_NOT_OPEN',
]);

export function closedError(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The state is closed; open the engine again to read it.');
}

/** Whether LevelDB's files are damaged, or cannot be read or written: the state has to be rebuilt. */
export function isStateBroken(error: unknown): error is ThemisError {
  return isThemisError(error, 'THEMIS_STATE_CORRUPT') || isThemisError(error, 'THEMIS_IO');
}

/** Whether an error, or one of its causes, is a failed read of the device. */
export function isDeviceError(error: unknown): boolean {
  if (codeOf(error) === 'EIO' || /input\/output error|i\/o error/i.test(messageOf(error)))
    return true;
  return error instanceof Error && error.cause !== undefined && isDeviceError(error.cause);
}

export function storeError(error: unknown): ThemisError {
  if (isThemisError(error, 'THEMIS_STATE_CORRUPT') || isThemisError(error, 'THEMIS_CLOSED')) {
    return error;
  }
  if (codeOf(error) === 'LEVEL_CORRUPTION' || /corruption/i.test(messageOf(error))) {
    return new ThemisError(
      'THEMIS_STATE_CORRUPT',
      `LevelDB found damage in its files (${messageOf(error)}); try again when the state is rebuilt.`,
      error,
    );
  }
  if (notOpenCodes.has(codeOf(error))) return closedError();
  const refusal = refusalOf(error);
  if (refusal !== null) return refusal;
  return new ThemisError(
    'THEMIS_IO',
    `LevelDB could not read or write its files (${messageOf(error)}); check disk and permissions.`,
    error,
  );
}

/** A temporary refusal by the system: LevelDB's files are still intact. */
function refusalOf(error: unknown): ThemisError | null {
  const why = messageOf(error);
  if (/no space left|quota exceeded/i.test(why)) {
    const message = `LevelDB found no space (${why}). What was acknowledged is in the log; free space.`;
    return new ThemisError('THEMIS_DISK_FULL', message, error);
  }
  if (/too many open files|cannot allocate memory/i.test(why)) {
    const message = `LevelDB found no file descriptor or memory (${why}). What was acknowledged is in the log; raise the limit (ulimit -n), then open again.`;
    return new ThemisError('THEMIS_RESOURCES_EXHAUSTED', message, error);
  }
  return null;
}

export function openError(path: string, error: unknown): ThemisError {
  const cause = error instanceof Error && error.cause !== undefined ? error.cause : error;
  if (codeOf(cause) === 'LEVEL_LOCKED') {
    return new ThemisError(
      'LEVEL_LOCKED',
      `The state in ${path} is open in another process; close that one first.`,
      error,
    );
  }
  const refusal = refusalOf(cause);
  if (refusal !== null) return refusal;
  return new ThemisError(
    'THEMIS_STATE_CORRUPT',
    `LevelDB cannot open ${path} (${messageOf(cause)}); the state has to be rebuilt.`,
    error,
  );
}
