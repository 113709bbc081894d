/** Attempts at leaders in this process. */
import { isThemisError } from '../../runtime/base/index.js';
import type { Attempts } from './attempts.js';
import { TransactionAttempt } from './transaction-attempt.js';
import type { TransactionShards } from './transaction-shard.js';

export function localAttempts(shards: TransactionShards): Attempts {
  return {
    begin: (deps) => new TransactionAttempt(shards, deps),
    mayLockShards: true,
    takeTurn: async (shard, keys) => {
      try {
        const { turns } = await shards.open(shard);
        const ticket = await turns.take(keys);
        return { ticket, leave: () => turns.leave(ticket) };
      } catch (error) {
        if (isThemisError(error, 'THEMIS_NOT_LEADER')) return null;
        throw error;
      }
    },
  };
}
