/** The meaning of errors for a write of a session. */
import { errorCodes, isThemisError, ThemisError } from '../../runtime/base/index.js';

/**
 * Whether the write is certainly not in the log. An expired session is refused before a proposal.
 */
export function isRefusal(error: unknown): boolean {
  if (!isThemisError(error) || error.code === 'THEMIS_SESSION_EXPIRED') return true;
  return errorCodes[error.code].outcome !== 'unknown';
}

/** Whether the write may succeed after the session is attached again. */
export function mayBeRepeated(error: unknown): boolean {
  if (!isThemisError(error)) return false;
  const { code } = error;
  const isElsewhere = code === 'THEMIS_NOT_LEADER' || code === 'THEMIS_UNAVAILABLE';
  return isElsewhere || code === 'THEMIS_SESSION_GAP' || errorCodes[code].outcome === 'unknown';
}

export function keepsFailing(cause: unknown): ThemisError {
  const message = 'The leader of the shard was lost each time that it got the write; retry later.';
  return new ThemisError('THEMIS_UNAVAILABLE', message, cause);
}

export function outcomeUnknown(cause: unknown): ThemisError {
  return new ThemisError(
    'THEMIS_OUTCOME_UNKNOWN',
    'The leader of the shard, or the connection to it, was lost before it answered, and no ' +
      'leader could say what became of the write; it may or may not survive. Read it before you ' +
      'write it again.',
    cause,
  );
}

export function movedApart(): ThemisError {
  const message =
    'The keys of the batch came to several shards while it was written. Write it again.';
  return new ThemisError('THEMIS_BATCH_ACROSS_SHARDS', message);
}
