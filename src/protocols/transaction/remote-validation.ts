/**
 * A leader validates the reads of a transaction that runs in another process. A request names them
 * with the ballot and version of remote-reads.ts. The leader compares them with the writes that it
 * has recorded since.
 *
 * Every check throws THEMIS_TRANSACTION_CONFLICT, so that the transaction runs again.
 */
import { must, ThemisError } from '../../runtime/base/index.ts';
import { commitProtocols } from './commit-protocol.ts';
import type { LockedKeys } from './common/key-locks.ts';
import { nameOf } from './common/key-span.ts';
import type { WriteCheck } from './common/write-check.ts';
import { unwritten } from './local-part.ts';
import type { ShardPart, VersionedReads } from './participant/shard-commits.ts';
import type { AttemptCommit } from './remote-shards.ts';
import type { TransactionShard } from './transaction-shard.ts';
import type { TransactionOperation } from './write-set.ts';

const noReads = { keys: [], spans: [] };

/** The locks that a part needs: a key that it writes needs no shared lock. */
export function lockedKeysOf({ reads, operations, ticket, graceMs }: ShardPart): LockedKeys {
  const writes = operations.map(({ key }) => nameOf(key));
  return {
    writes,
    reads: unwritten(reads.tracked ?? noReads, writes),
    ticket: ticket ?? undefined,
    graceMs,
  };
}

/** Returns the synchronous check, to be called in the tick of the lock or the proposal. */
export function unchangedCheck(shard: TransactionShard, reads: VersionedReads): () => void {
  const { tracked, expiresMs } = reads;
  const { recentWrites, locks, ballot } = shard;
  return () => {
    if (shard.ballot !== ballot) throw readConflict();
    // The caller may hold locks, too, so waiting for another transaction's lock could deadlock.
    if (!locks.isReadable(tracked ?? noReads)) throw readConflict();
    if (expiresMs !== undefined && expiresMs <= shard.wallMs) throw readConflict();
    if (tracked === null) return;
    const areAllWritesRecorded = ballot === tracked.ballot && recentWrites.floor <= tracked.version;
    if (!areAllWritesRecorded) throw readConflict();
    if (!recentWrites.isUnchanged(tracked.version, tracked)) throw readConflict();
  };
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
export async function commitOnePart(
  shard: TransactionShard,
  { parts, deadlines, onVersion, canWait = false }: AttemptCommit,
  write: NumberedWrite = (check, propose) => propose(check),
): Promise<void> {
  const { shard: number, reads, operations, ticket } = must(parts[0], 'a commit has a part');
  const held = deadlines?.held.get(number);
  const check = unchangedCheck(shard, reads);
  const options = { check, ticket: ticket ?? undefined, expiresMs: reads.expiresMs, held };
  return write({ ...options, onVersion, canWait }, (numbered) => {
    return shard.writeChecked(operations as readonly TransactionOperation[], numbered);
  });
}

export function readConflict(): ThemisError {
  const message = 'Something that the transaction has read was written; it has to run again.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}
