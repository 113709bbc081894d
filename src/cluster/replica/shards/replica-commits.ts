/** The participant's side of cross-shard commits, for coordinators in other processes. */

import {
  type CommitRequest,
  type HeldExpiries,
  lockedKeysOf,
  type PartEnd,
  type PartsWanted,
  type Reads,
  type ShardCommits,
  type TrackedRead,
  type TrackRequest,
  type TransactionPart,
  type TransactionShard,
  trackedRead,
  type ValueRead,
  type VersionedReads,
  type VotingAnswer,
  type VotingMessage,
  whileUnchanged,
} from '../../../protocols/transaction/index.js';
import { limits } from '../../../runtime/config/index.js';

export interface ReplicaCommitsDeps {
  /** Throws THEMIS_NOT_LEADER. */
  readonly shard: () => TransactionShard;
  /** Also throws THEMIS_SLOT_MOVED; for reads and for transactions that begin here. */
  readonly ownShard: () => TransactionShard;
  /** Runs `work` at the leader, and rejects if leadership is lost meanwhile. */
  readonly atLeader: <T>(work: (shard: TransactionShard) => Promise<T>) => Promise<T>;
  /** Counts a read of these keys as a call. */
  readonly counted: <T>(keys: readonly Uint8Array[], read: () => Promise<T>) => Promise<T>;
}

export class ReplicaCommits implements ShardCommits {
  readonly #deps: ReplicaCommitsDeps;

  constructor(deps: ReplicaCommitsDeps) {
    this.#deps = deps;
  }

  track(request: TrackRequest): Promise<TrackedRead> {
    const { atLeader, counted, ownShard } = this.#deps;
    const read = () => trackedRead(ownShard, request);
    // A request for versions follows a read or belongs to a conditional write, so it is no call.
    return atLeader(() => (request.withVersions ? read() : counted(request.keys, read)));
  }

  read(keys: readonly Uint8Array[]): Promise<readonly ValueRead[]> {
    return this.#deps.atLeader(async (shard) => {
      const request = { keys, span: null, withVersions: true, keepMs: limits.transactionTurnMs };
      const { values, since } = await this.#deps.counted(keys, () =>
        trackedRead(this.#deps.ownShard, request),
      );
      // The next leader may reuse the version of a write that was only proposed.
      await shard.whenCommitted(since);
      return values;
    });
  }

  takeTurn(keys: Reads): Promise<number> {
    return this.#deps.atLeader(({ turns }) => turns.take(keys));
  }

  async leaveTurn(ticket: number): Promise<void> {
    this.#deps.shard().turns.leave(ticket);
  }

  checkReads(reads: VersionedReads): Promise<void> {
    return this.#deps.atLeader(async () => {
      const shard = this.#deps.ownShard();
      await whileUnchanged(shard, reads, async (check) => check());
      await Promise.all([shard.whenCommitted(reads.tracked?.version ?? 0), shard.confirm()]);
    });
  }

  prepare(transaction: string, request: CommitRequest): Promise<void> {
    return this.#deps.atLeader(async () => {
      const shard = this.#deps.ownShard();
      const { home, reads, operations } = request;
      const keys = lockedKeysOf(request);
      const { participant, locks } = shard;
      if (home !== null) {
        return whileUnchanged(shard, reads, (check) => {
          return participant.prepare(transaction, { home, keys, operations }, check);
        });
      }
      // Waits, because a retry would meet the same locks. Shards are locked in a fixed order.
      const free = locks.whenFree(keys);
      if (free !== null) await free;
      await whileUnchanged(this.#deps.ownShard(), reads, async (check) => {
        check();
        participant.lock(transaction, { keys, operations });
      });
    });
  }

  outlast(held: HeldExpiries): Promise<void> {
    return this.#deps.atLeader(() => this.#deps.ownShard().outlast(held));
  }

  /**
   * Not through `atLeader`: an error may leave the outcome unknown, and must not become a retry.
   */
  async decide(transaction: string, others: readonly number[]): Promise<void> {
    const { participant } = this.#deps.shard();
    await participant.decide(transaction, others, { check: () => undefined });
  }

  /** Not through `atLeader`; see `decide`. */
  async stage(transaction: string, home: number, others: readonly number[]): Promise<void> {
    const { participant } = this.#deps.shard();
    await participant.stage(transaction, home, others, { check: () => undefined });
  }

  async forget(transaction: string): Promise<void> {
    this.#deps.shard().participant.forget(transaction);
  }

  areCommitted(transactions: readonly string[]): Promise<readonly boolean[]> {
    return this.#deps.atLeader(({ participant }) => participant.areCommitted(transactions));
  }

  areStaged(transactions: readonly string[]): Promise<readonly boolean[]> {
    return this.#deps.atLeader(({ participant }) => participant.areStaged(transactions));
  }

  ask(transaction: string, message: VotingMessage): Promise<VotingAnswer> {
    return this.#deps.atLeader(({ participant }) => participant.ask(transaction, message));
  }

  finishAll(ends: readonly PartEnd[]): Promise<void> {
    return this.#deps.atLeader(({ participant }) => participant.finishAll(ends));
  }

  parts(wanted: PartsWanted): Promise<readonly TransactionPart[]> {
    return this.#deps.atLeader(({ participant }) => participant.parts(wanted));
  }

  resolve(transaction: string): Promise<boolean | null> {
    return this.#deps.atLeader(({ participant }) => participant.resolve(transaction));
  }
}
