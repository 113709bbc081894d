/** Errors that nodes raise and routers act on. */

import { isThemisError, ThemisError } from '../../runtime/base/index.ts';

/** Sends a router to another node. */
export function notLeader(leader: number | null): ThemisError {
  const who = leader === null ? 'nobody is known to' : `node ${leader} does`;
  const message = `This replica does not lead its group; ${who}.`;
  return new ThemisError('THEMIS_NOT_LEADER', message, undefined, { leader: leader ?? undefined });
}

/** Refuses a scan of one shard while a transaction over several shards commits in its range. */
export function committing(): ThemisError {
  const message = 'A transaction is committing in the range; read all shards at one point in time.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}

/**
 * A node of another cluster is unavailable to its callers; the cause of the error says why.
 *
 * The THEMIS_CLUSTER_FOREIGN among an error and its causes, or null.
 */
export function foreignCause(error: unknown): ThemisError | null {
  if (!isThemisError(error)) return null;
  return error.code === 'THEMIS_CLUSTER_FOREIGN' ? error : foreignCause(error.cause);
}
