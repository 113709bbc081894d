/** The participant's side of cross-shard commits, for coordinators in other processes. */

import {
  type CommitRequest,
  isNeverLogged,
  lockedKeysOf,
  type ShardCommits,
  type TrackedRead,
  type TransactionShard,
  trackedRead,
  unchangedCheck,
} from '../../../protocols/transaction/index.ts';
import type { KeyRange } from '../../../runtime/base/index.ts';

export interface ReplicaCommitsDeps {
  /** Throws THEMIS_NOT_LEADER. */
  readonly shard: () => TransactionShard;
  /** Also throws THEMIS_SLOT_MOVED; for reads and for transactions that begin here. */
  readonly ownShard: () => TransactionShard;
  /** Runs `work` at the leader, and rejects if leadership is lost meanwhile. */
  readonly atLeader: <T>(work: (shard: TransactionShard) => Promise<T>) => Promise<T>;
  /** Counts the pages of the cursor that `read` opens. */
  readonly scanned: (range: KeyRange, read: () => Promise<TrackedRead>) => Promise<TrackedRead>;
  /** Counts a read of these keys as a call. */
  readonly counted: <T>(keys: readonly Uint8Array[], read: () => Promise<T>) => Promise<T>;
}

export function replicaCommits(deps: ReplicaCommitsDeps): ShardCommits {
  const { shard, ownShard, atLeader, counted } = deps;
  return {
    track: (request) => {
      const read = () => trackedRead(ownShard, request);
      if (request.scan !== undefined) return deps.scanned(request.scan.range, () => atLeader(read));
      // A request for versions follows a read or belongs to a conditional write, so it is no call.
      return atLeader(() => (request.withVersions ? read() : counted(request.keys, read)));
    },
    takeTurn: (keys) => atLeader(({ turns }) => turns.take(keys)),
    leaveTurn: async (ticket) => shard().turns.leave(ticket),
    checkReads: (reads) =>
      atLeader(async () => {
        const own = ownShard();
        unchangedCheck(own, reads)();
        await Promise.all([own.whenCommitted(reads.tracked?.version ?? 0), own.confirm()]);
      }),
    prepare: (name, request) =>
      atLeader(({ values }) => {
        const run = values.hasLarge(request.operations) ? stageAndPrepare : prepare;
        return run(ownShard, name, request);
      }),
    outlast: (held) => atLeader(() => ownShard().outlast(held)),
    // `decide` and `stage` bypass `atLeader`: an error may leave the outcome unknown, and must not
    // become a retry.
    decide: async (name, others) => {
      await shard().participant.decide(name, others, { check: () => undefined });
    },
    stage: async (name, home, others) => {
      await shard().participant.stage(name, home, others, { check: () => undefined });
    },
    forget: async (name) => shard().participant.forget(name),
    areCommitted: (names) => atLeader(({ participant }) => participant.areCommitted(names)),
    areStaged: (names) => atLeader(({ participant }) => participant.areStaged(names)),
    ask: (name, message) => atLeader(({ participant }) => participant.ask(name, message)),
    finishAll: (ends) => atLeader(({ participant }) => participant.finishAll(ends)),
    parts: (wanted) => atLeader(({ participant }) => participant.parts(wanted)),
    resolve: (name) => atLeader(({ participant }) => participant.resolve(name)),
  };
}

async function stageAndPrepare(
  ownShard: () => TransactionShard,
  transaction: string,
  request: CommitRequest,
): Promise<void> {
  const { values } = ownShard();
  const operations = await values.stage(request.operations);
  try {
    await prepare(ownShard, transaction, { ...request, operations });
  } catch (error) {
    // Upkeep deletes the values of a part that may be logged, once no record names them.
    if (isNeverLogged(error)) values.settle(operations, false);
    throw error;
  }
}

async function prepare(
  ownShard: () => TransactionShard,
  transaction: string,
  request: CommitRequest,
): Promise<void> {
  const shard = ownShard();
  const { home, reads, operations } = request;
  const keys = lockedKeysOf(request);
  const { participant, locks } = shard;
  if (home !== null) {
    return participant.prepare(
      transaction,
      { home, keys, operations },
      unchangedCheck(shard, reads),
    );
  }
  // Waits, because a retry would meet the same locks. Shards are locked in a fixed order.
  const free = locks.whenFree(keys);
  if (free !== null) await free;
  unchangedCheck(ownShard(), reads)();
  participant.lock(transaction, { keys, operations });
}
