/** The errors of scans and snapshots. They advise a retry, and do not name leaders. */
import { invalid, messageOf, ThemisError } from '../../../runtime/base/index.ts';

export function cutUnavailable(cause?: unknown): ThemisError {
  const why = cause === undefined ? '' : ` ${messageOf(cause)}`;
  const message = `Not every shard has given its version for this scan, snapshot or getMany; repeat it.${why}`;
  return new ThemisError('THEMIS_UNAVAILABLE', message, cause);
}

export function cutOvertaken(): ThemisError {
  const message =
    'A shard answered so late that this read could show writes that were called after it. Repeat it.';
  return new ThemisError('THEMIS_UNAVAILABLE', message);
}

export function scanLost(cause: unknown): ThemisError {
  const message = 'A node that this scan reads cannot continue it. Start the scan again.';
  return new ThemisError('THEMIS_UNAVAILABLE', message, cause);
}

export function snapshotClosed(): ThemisError {
  return invalid('The snapshot is closed; close it after the call that it is given to.');
}
