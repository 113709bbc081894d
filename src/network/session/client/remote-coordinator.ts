/** A node behind a connection as the coordinator of commits, cuts and leases. */

import type { LeaseArbitration } from '../../../protocols/leases/index.ts';
import type { KeyRange } from '../../../runtime/base/index.ts';
import { readThrough } from '../../../storage/state/index.ts';
import type { Cut, NodeCoordinator, TransactionCommit } from '../../../store/contract/index.ts';
import type { Caller } from '../../frames/index.ts';
import { type Answered, atShard, callOf, keepResource } from '../calls/binding.ts';
import { methods } from '../calls/table.ts';
import { RemoteCursor } from './remote-cursor.ts';
import { noSyncReads } from './remote-reads.ts';

export function remoteCoordinator(connect: () => Caller, answered: Answered): NodeCoordinator {
  return {
    cut: (range) => remoteCut(connect(), answered, range),
    commit: (transaction) => {
      if (transaction.onVersion !== undefined) return commitForVersion(answered, transaction);
      const method = transaction.ballot === undefined ? methods.commit : methods.commitUnderBallot;
      return answered((caller) => caller.call(method, transaction));
    },
    outcomeOf: callOf(answered, methods.commitOutcome),
    recordClear: callOf(answered, methods.recordClear),
    arbiterOf: (shard) => remoteArbiter(answered, shard),
  };
}

async function commitForVersion(answered: Answered, transaction: TransactionCommit) {
  const answer = await answered((caller) => caller.call(methods.commitForVersion, transaction));
  if (typeof answer !== 'number') return answer;
  transaction.onVersion?.(answer);
  return null;
}

export function remoteArbiter(answered: Answered, shard: number): LeaseArbitration {
  const at = atShard(answered, shard);
  return { ask: at(methods.lease), statusOf: at(methods.leaseStatus) };
}

/** The node holds the cut only for this connection, so all its calls go there. */
function remoteCut(caller: Caller, answered: Answered, range: KeyRange | null): Cut {
  const cut = caller.newResource();
  const release = keepResource(caller, cut);
  return {
    taken: answered(() => caller.call(methods.openCut, cut, range)),
    getMany: (keys, keysOnly) => answered(() => caller.call(methods.readCut, cut, keys, keysOnly)),
    getSync: noSyncReads,
    iterate: (scanned) => {
      const number = caller.newResource();
      const opened = answered(() => caller.call(methods.cursorInCut, cut, number, scanned));
      const cursor = new RemoteCursor(caller, number, opened);
      return readThrough(cursor, (step) => answered(step));
    },
    shardCuts: () => answered(() => caller.call(methods.cutPlaces, cut)),
    // Not through `answered`, which would replace a lost connection.
    mustMove: async () => caller.call(methods.mustMove, cut),
    release,
  };
}
