/** Converts LevelDB's errors into those of the store, with advice. */
import {
  codeOf,
  type ErrorHints,
  errnoName,
  faultHints,
  isThemisError,
  messageOf,
  ThemisError,
} from '../../runtime/base/index.ts';
import { transientCodes } from '../../runtime/io/index.ts';
import { classicHints } from './classic-errors.ts';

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
  return faultHints(error).errno === 'EIO';
}

export function storeError(error: unknown): ThemisError {
  if (isThemisError(error, 'THEMIS_STATE_CORRUPT') || isThemisError(error, 'THEMIS_CLOSED')) {
    return error;
  }
  if (notOpenCodes.has(codeOf(error))) return closedError();
  const { kind, hints } = levelFault(error);
  if (kind !== 'corruption') return refusal(error, hints);
  const message = `LevelDB found damage in its files (${messageOf(error)}); try again when the state is rebuilt.`;
  return new ThemisError('THEMIS_STATE_CORRUPT', message, error, hints);
}

/** A failed call, which is no evidence against LevelDB's files. */
function refusal(error: unknown, hints: ErrorHints): ThemisError {
  const code = transientCodes[hints.errno ?? ''] ?? 'THEMIS_IO';
  const why = messageOf(error);
  const messages = {
    THEMIS_DISK_FULL: `LevelDB found no space (${why}). What was acknowledged is in the log; free space.`,
    THEMIS_RESOURCES_EXHAUSTED: `LevelDB found no file descriptor or memory (${why}). What was acknowledged is in the log; raise the limit (ulimit -n), then open again.`,
    THEMIS_IO: `LevelDB could not read or write its files (${why}); check disk and permissions.`,
  };
  return new ThemisError(code, messages[code], error, hints);
}

/** Only a file that is corrupt, missing or unreadable on its device asks for a rebuild. */
export function openError(path: string, error: unknown): ThemisError {
  if (isThemisError(error)) return error;
  // abstract-level wraps the error of an open.
  const cause = (error as Error).cause ?? error;
  const { kind, hints } = levelFault(cause);
  if (kind === 'locked') {
    const message = `The state in ${path} is open in another process; close that one first.`;
    return new ThemisError('LEVEL_LOCKED', message, error);
  }
  const isLost = kind === 'corruption' || hints.errno === 'ENOENT' || hints.errno === 'EIO';
  if (!isLost) return refusal(cause, hints);
  const message = `LevelDB cannot open ${path} (${messageOf(cause)}); the state has to be rebuilt.`;
  return new ThemisError('THEMIS_STATE_CORRUPT', message, error, hints);
}

/** A failure of LevelDB as fields, whether the addon, classic-level or a file call reported it. */
export interface LevelFault {
  /** `other` is any failure that says nothing about the content of the files. */
  readonly kind: 'corruption' | 'locked' | 'other';
  readonly hints: ErrorHints;
}

export function levelFault(error: unknown): LevelFault {
  const code = codeOf(error);
  const hints = levelHints(error);
  if (code === 'LEVEL_CORRUPTION') return { kind: 'corruption', hints };
  // classic-level gives this code also where the file system has no locks.
  const isLocked = code === 'LEVEL_LOCKED' && hints.errno !== 'ENOLCK';
  return { kind: isLocked ? 'locked' : 'other', hints };
}

function levelHints(error: unknown): ErrorHints {
  // The synchronous reads of classic-level fail without a code.
  const isOfLevel = codeOf(error)?.startsWith('LEVEL_') ?? true;
  if (!isOfLevel) return faultHints(error);
  const { errno: number, path }: { errno?: number; path?: string } = Object(error);
  if (number === undefined) return classicHints(error);
  const errno = errnoName(number);
  return { ...(errno && { errno }), ...(path && { files: [path] }) };
}
