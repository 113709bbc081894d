/** A plain store as the leader of its only shard, for transactions in other processes. */

import {
  type AttemptCommit,
  commitOnePart,
  commitProtocols,
  isRefused,
  trackedRead,
  unchangedCheck,
  withDeadlines,
} from '../../../protocols/transaction/index.ts';
import { type CallMeter, kinds } from '../../../runtime/slo/index.ts';
import type { ServedLeaders } from '../../contract/index.ts';
import type { StoreShard } from '../shard/store-shard.ts';

export interface PlainLeaderDeps extends Pick<ServedLeaders, 'takeTurn' | 'queues'> {
  readonly shard: StoreShard;
  /** Counts each transaction by its last call. Null unless the store is shared. */
  readonly calls: CallMeter | null;
  /** Called when a commit under snapshot isolation conflicts. */
  readonly conflicted: () => void;
}

export function plainLeader({
  shard,
  calls,
  conflicted,
  ...turns
}: PlainLeaderDeps): ServedLeaders {
  const counted = (end: () => Promise<void>): Promise<void> => {
    if (calls === null) return end();
    return calls.endAttempt(kinds.transaction, calls.beginAttempt(kinds.transaction), end());
  };
  const commit = async (transaction: AttemptCommit): Promise<void> => {
    try {
      await commitOnePart(shard, withDeadlines(transaction));
    } catch (error) {
      const { isolation } = commitProtocols[transaction.protocol];
      if (isolation === 'snapshot' && isRefused(error)) conflicted();
      throw error;
    }
  };
  return {
    ...turns,
    track: (_, request) => trackedRead(() => shard, request),
    checkReads: async (_, reads) => unchangedCheck(shard, reads)(),
    confirmReads: (_, { tracked }) => {
      return counted(() => shard.whenReadCommitted(tracked?.keys ?? [], tracked?.version ?? 0));
    },
    commit: (transaction) => counted(() => commit(transaction)),
  };
}
