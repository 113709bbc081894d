/** The participant's side of cross-shard commits, for coordinators in other processes. */
import { ThemisError } from '../../base/index.js';
import { limits } from '../../config/index.js';
import {
  type CommitRequest,
  nameOf,
  type PartEnd,
  type PartsWanted,
  type Reads,
  rangeOf,
  type ShardCommits,
  type TransactionPart,
  type TransactionShard,
  type ValueRead,
  type VersionedReads,
  type VotingAnswer,
  type VotingMessage,
} from '../../transaction/index.js';

export interface ReplicaCommitsDeps {
  /** Throws THEMIS_NOT_LEADER. */
  readonly shard: () => TransactionShard;
  /** Also throws THEMIS_SLOT_MOVED; for reads and for transactions that begin here. */
  readonly ownShard: () => TransactionShard;
  /** Runs `work` at the leader, and rejects if leadership is lost meanwhile. */
  readonly atLeader: <T>(work: (shard: TransactionShard) => Promise<T>) => Promise<T>;
}

export class ReplicaCommits implements ShardCommits {
  readonly #deps: ReplicaCommitsDeps;

  constructor(deps: ReplicaCommitsDeps) {
    this.#deps = deps;
  }

  read(keys: readonly Uint8Array[]): Promise<readonly ValueRead[]> {
    return this.#deps.atLeader(async () => {
      for (let tries = 0; tries < limits.transactionAttemptsMax; tries++) {
        const read = await readOnce(this.#deps.ownShard(), keys);
        if (read !== null) return read;
      }
      throw changed();
    });
  }

  checkReads(reads: VersionedReads): Promise<void> {
    return this.#deps.atLeader(async () => {
      const shard = this.#deps.ownShard();
      await whileUnchanged(shard, reads, async (check) => check());
      await shard.confirm();
    });
  }

  prepare(transaction: string, { home, reads, operations }: CommitRequest): Promise<void> {
    return this.#deps.atLeader(async () => {
      const shard = this.#deps.ownShard();
      const writes = operations.map(({ key }) => nameOf(key));
      const { keys: read, spans } = namesOf(reads);
      const others = new Set(read);
      for (const name of writes) others.delete(name);
      const keys = { writes, reads: { keys: others, spans } };
      const { participant, locks } = shard;
      if (home !== null) {
        return whileUnchanged(shard, reads, (check) => {
          return participant.prepare(transaction, { home, keys, operations }, check);
        });
      }
      // Waits, because a retry would meet the same locks. Shards are locked in a fixed order.
      await locks.whenFree(keys);
      await whileUnchanged(shard, reads, async (check) => {
        check();
        participant.lock(transaction, { keys, operations });
      });
    });
  }

  /** Errors pass unchanged: they may leave the outcome unknown, whichever replica leads next. */
  async decide(transaction: string, others: readonly number[]): Promise<void> {
    const { participant } = this.#deps.shard();
    await participant.decide(transaction, others, { check: () => undefined, place: null });
  }

  /** Errors pass unchanged, as in `decide`. */
  async stage(transaction: string, home: number, others: readonly number[]): Promise<void> {
    const { participant } = this.#deps.shard();
    await participant.stage(transaction, home, others, { check: () => undefined, place: null });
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

/** Null when one of the keys was written meanwhile. */
async function readOnce(
  shard: TransactionShard,
  keys: readonly Uint8Array[],
): Promise<readonly ValueRead[] | null> {
  const { ballot, recentWrites, wallMs } = shard;
  const names = { keys: keys.map(nameOf), spans: [] };
  // Otherwise the commit of the lock holder would count as a concurrent write.
  await shard.locks.whenReleased(names.keys);
  const reader = shard.beginTransaction();
  const expiries = new Map<string, number>();
  const hasExpired = (expiresMs: number, key: Uint8Array): boolean => {
    if (expiresMs === 0) return false;
    if (expiresMs <= wallMs) return true;
    expiries.set(nameOf(key), expiresMs);
    return false;
  };
  try {
    const [values, versions] = await Promise.all([
      shard.getMany(keys, hasExpired),
      Promise.all(keys.map((key) => shard.versionOf(key, hasExpired))),
    ]);
    // The next leader may reuse the version of a write that was only proposed.
    await shard.whenCommitted(Math.max(...versions, 0));
    if (shard.ballot !== ballot || !recentWrites.isUnchanged(reader.version, names)) return null;
    return keys.map((key, at) => {
      const expiresMs = expiries.get(nameOf(key));
      return { key, value: values[at], version: versions[at] ?? 0, expiresMs };
    });
  } finally {
    recentWrites.end(reader);
  }
}

function namesOf({ keys, ranges }: VersionedReads): Reads {
  return { keys: keys.map(({ key }) => nameOf(key)), spans: ranges.map(({ span }) => span) };
}

/** `check` throws if any of the reads was overwritten before its call. */
async function whileUnchanged(
  shard: TransactionShard,
  reads: VersionedReads,
  work: (check: () => void) => Promise<void>,
): Promise<void> {
  const { ballot, recentWrites, wallMs } = shard;
  const reader = shard.beginTransaction();
  const hasExpired = (expiresMs: number) => expiresMs !== 0 && expiresMs <= wallMs;
  const names = namesOf(reads);
  const isUnchanged = () =>
    shard.ballot === ballot && recentWrites.isUnchanged(reader.version, names);
  try {
    // The caller may hold locks, too, so waiting for another transaction's could deadlock.
    if (!shard.locks.isReadable(names)) throw changed();
    const versions = await Promise.all(
      reads.keys.map(({ key }) => shard.versionOf(key, hasExpired)),
    );
    if (reads.keys.some(({ version }, at) => version !== versions[at])) throw changed();
    for (const { span, version } of reads.ranges) {
      if (await shard.hasChanged(rangeOf(span), version)) throw changed();
    }
    await work(() => {
      if (!isUnchanged()) throw changed();
    });
  } finally {
    recentWrites.end(reader);
  }
}

function changed(): ThemisError {
  const message = 'Something that the transaction has read was written; it has to run again.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}
