/** Refuses a scan of one shard while a transaction over several shards commits in its range. */
import { ThemisError } from '../../runtime/base/index.js';

export function committing(): ThemisError {
  const message = 'A transaction is committing in the range; read all shards at one moment.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}
