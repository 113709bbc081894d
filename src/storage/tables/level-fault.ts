/** A failure of LevelDB as fields, whether the addon, classic-level or a file call reported it. */
import { codeOf, type ErrorHints, errnoName, faultHints } from '../../runtime/base/index.js';
import { classicHints } from './classic-errors.js';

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
