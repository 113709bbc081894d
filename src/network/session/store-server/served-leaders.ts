/** Answers the calls of transactions that run in another process: see store-connection.ts. */

import { nameOf, type ShardPart } from '../../../protocols/transaction/index.ts';
import type { ServedLeaders } from '../../../store/contract/index.ts';
import type { Handlers } from '../../frames/index.ts';
import { handlersOf } from '../calls/binding.ts';
import type { ServedCalls } from '../server/served-calls.ts';

export function leaderHandlers(leaders: ServedLeaders, calls: ServedCalls): Handlers {
  const { queues } = leaders;
  const handlers = handlersOf({
    trackReads: (shard, request) => leaders.track(shard, request),
    checkTracked: (shard, reads) => leaders.checkReads(shard, reads),
    confirmTracked: (shard, reads) => leaders.confirmReads(shard, reads),
    holdTurn: async (shard, number, keys) => {
      const turn = await leaders.takeTurn(shard, keys);
      if (turn !== null) calls.keep(number, { close: turn.leave });
      return turn?.ticket ?? null;
    },
    holdLocalTurn: async (number, { keys }) => {
      calls.keep(number, { close: await queues.take([...keys]) });
    },
    commitAtOwner: async (hasTurn, wantsVersion, transaction) => {
      const { parts } = transaction;
      const free = hasTurn || queues.isEmpty ? null : queues.whenEnded(parts.flatMap(namesIn));
      if (free !== null) {
        // An attempt that has conflicted already joins the queue without waiting for its end.
        await Promise.all(parts.map(({ shard, reads }) => leaders.checkReads(shard, reads)));
        await free;
      }
      // A turn takes two round trips, which outlast a fast sync. So its commit waits for the next.
      const canWait = hasTurn && parts.some(({ operations }) => queues.hasWaiterOn(operations));
      let version = 0;
      const onVersion = (proposed: number): void => {
        version = proposed;
      };
      await leaders.commit({ ...transaction, canWait, ...(wantsVersion && { onVersion }) });
      return version;
    },
  });
  return { ...handlers, ...calls.trackedScans((shard, request) => leaders.track(shard, request)) };
}

function namesIn({ reads, operations }: ShardPart): string[] {
  return [...(reads.tracked?.keys ?? []), ...operations.map(({ key }) => nameOf(key))];
}
