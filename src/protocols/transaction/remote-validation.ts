/**
 * A leader validates the reads of a transaction that runs in another process. A request describes
 * its reads in one of two forms:
 *
 *   `tracked`            keys and ranges, with the ballot and version of remote-reads.ts. The
 *                        leader compares them with its recorded writes, within one tick
 *   `keys` and `ranges`  each with its own version. The leader reads the
 *                        stored versions, which may wait for the disk
 *
 * Every check throws THEMIS_TRANSACTION_CONFLICT, so that the transaction runs again.
 */
import { must, ThemisError } from '../../runtime/base/index.js';
import { expiredBy } from '../../storage/state/index.js';
import { commitProtocols } from './commit-protocol.js';
import type { LockedKeys } from './common/key-locks.js';
import { nameOf, rangeOf } from './common/key-span.js';
import type { Reads } from './common/recent-writes.js';
import type { WriteCheck } from './common/write-check.js';
import { unwritten } from './local-part.js';
import type { ShardPart, VersionedReads } from './participant/shard-commits.js';
import type { AttemptCommit } from './remote-shards.js';
import type { TransactionShard } from './transaction-shard.js';
import type { TransactionOperation } from './write-set.js';

/** The locks that a part needs: a key that it writes needs no shared lock. */
export function lockedKeysOf({ reads, operations, ticket, graceMs }: ShardPart): LockedKeys {
  const writes = operations.map(({ key }) => nameOf(key));
  return {
    writes,
    reads: unwritten(allReads(reads), writes),
    ticket: ticket ?? undefined,
    graceMs,
  };
}

/**
 * Returns the synchronous check, to be called in the tick of the lock or the proposal. The check
 * finds locks and expiries for both forms of reads, but overwrites only for tracked reads.
 */
export function unchangedCheck(shard: TransactionShard, reads: VersionedReads): () => void {
  const { tracked, expiresMs } = reads;
  const { recentWrites, locks, ballot } = shard;
  const names = allReads(reads);
  return () => {
    if (shard.ballot !== ballot) throw readConflict();
    // The caller may hold locks, too, so waiting for another transaction's lock could deadlock.
    if (!locks.isReadable(names)) throw readConflict();
    if (expiresMs !== undefined && expiresMs <= shard.wallMs) throw readConflict();
    if (tracked === null) return;
    const areAllWritesRecorded = ballot === tracked.ballot && recentWrites.floor <= tracked.version;
    if (!areAllWritesRecorded) throw readConflict();
    if (!recentWrites.isUnchanged(tracked.version, tracked)) throw readConflict();
  };
}

/**
 * Calls `work` with a synchronous check that covers both forms of reads. `work` must call the check
 * in the tick of its lock or proposal. With only tracked reads, `work` begins within this call.
 */
export async function whileUnchanged(
  shard: TransactionShard,
  reads: VersionedReads,
  work: (check: () => void) => Promise<void>,
): Promise<void> {
  const check = unchangedCheck(shard, reads);
  if (reads.keys.length === 0 && reads.ranges.length === 0) return work(check);
  const { recentWrites } = shard;
  const names = allReads(reads);
  check();
  // The stored versions cover the writes until now, and the recorded writes cover the later ones.
  const reader = shard.beginTransaction();
  try {
    await checkStoredVersions(shard, reads);
    await work(() => {
      check();
      if (!recentWrites.isUnchanged(reader.version, names)) throw readConflict();
    });
  } finally {
    recentWrites.end(reader);
  }
}

/** Limits the `expiresMs` of the parts to the values whose expiries are not held up. */
export function withDeadlines<Commit extends AttemptCommit>(transaction: Commit): Commit {
  const { deadlines, protocol } = transaction;
  // Only serializable protocols call `outlast`.
  if (deadlines === undefined || commitProtocols[protocol].isolation !== 'serializable') {
    return transaction;
  }
  const parts = transaction.parts.map((part) => {
    return { ...part, reads: { ...part.reads, expiresMs: deadlines.beforeMs } };
  });
  return { ...transaction, parts };
}

type NumberedWrite = (
  check: WriteCheck,
  propose: (check: WriteCheck) => Promise<void>,
) => Promise<void>;

/** Validates and writes a commit within one shard. `write` may add its number to the check. */
export function commitOnePart(
  shard: TransactionShard,
  { parts, deadlines, onVersion, canWait = false }: AttemptCommit,
  write: NumberedWrite = (check, propose) => propose(check),
): Promise<void> {
  const { shard: number, reads, operations, ticket } = must(parts[0], 'a commit has a part');
  const held = deadlines?.held.get(number);
  return whileUnchanged(shard, reads, (check) => {
    const options = { check, ticket: ticket ?? undefined, expiresMs: reads.expiresMs, held };
    return write({ ...options, onVersion, canWait }, (numbered) => {
      return shard.writeChecked(operations as readonly TransactionOperation[], numbered);
    });
  });
}

async function checkStoredVersions(shard: TransactionShard, reads: VersionedReads): Promise<void> {
  const hasExpired = expiredBy(shard.wallMs);
  const versions = await Promise.all(reads.keys.map(({ key }) => shard.versionOf(key, hasExpired)));
  if (reads.keys.some(({ version }, at) => version !== versions[at])) throw readConflict();
  for (const { span, version } of reads.ranges) {
    if (await shard.hasChanged(rangeOf(span), version)) throw readConflict();
  }
}

/** The key names and ranges of both forms. */
function allReads({ keys, ranges, tracked }: VersionedReads): Reads {
  return {
    keys: [...keys.map(({ key }) => nameOf(key)), ...(tracked?.keys ?? [])],
    spans: [...ranges.map(({ span }) => span), ...(tracked?.spans ?? [])],
  };
}

export function readConflict(): ThemisError {
  const message = 'Something that the transaction has read was written; it has to run again.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}
