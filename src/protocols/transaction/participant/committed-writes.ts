/**
 * Derives, from the transaction records in a snapshot of all shards, the writes that are committed
 * but not yet applied. A prepared part is committed if its home shard has logged the commit. A
 * staged part is committed if all of its shards have staged it. For three-phase commit see
 * three-phase/voted-commits.ts.
 */
import { isBytes, must } from '../../../runtime/base/index.ts';
import type { StoreEntry } from '../../../storage/state/index.ts';
import type { CommandOperation } from '../common/command-operations.ts';
import { decodeRecord, isVotingRecord, transactionOf } from '../common/record.ts';
import { VotedCommits } from '../three-phase/voted-commits.ts';

interface FoundTransaction {
  isCommitted: boolean;
  /** The other shards, as listed in the home shard's `staged` record; null without that record. */
  staged: readonly number[] | null;
  readonly operations: Map<number, readonly CommandOperation[]>;
}

/** `records`: the transaction records of each shard, all from one snapshot. */
export function committedWrites(
  records: ReadonlyMap<number, readonly StoreEntry[]>,
): Map<number, CommandOperation[]> {
  const transactions = new Map<string, FoundTransaction>();
  const voted = new VotedCommits();
  for (const [shard, entries] of records) {
    for (const [key, value] of entries) {
      if (!isBytes(value)) continue;
      const record = decodeRecord(Buffer.from(value));
      const name = transactionOf(key);
      const found = transactions.getOrInsertComputed(name, () => ({
        isCommitted: false,
        staged: null,
        operations: new Map(),
      }));
      if (isVotingRecord(record)) voted.add(name, record);
      else if (record.kind === 'committed' || record.kind === 'written') found.isCommitted = true;
      else if (record.kind === 'staged' && record.home === shard) found.staged = record.others;
      if ('operations' in record) found.operations.set(shard, record.operations);
    }
  }
  for (const name of voted.committed()) {
    must(transactions.get(name), 'it has a record').isCommitted = true;
  }
  const writes = new Map<number, CommandOperation[]>();
  for (const { isCommitted, staged, operations } of transactions.values()) {
    if (!isCommitted && staged?.every((shard) => operations.has(shard)) !== true) continue;
    for (const [shard, own] of operations) {
      const known = writes.getOrInsert(shard, []);
      for (const operation of own) known.push(operation);
    }
  }
  return writes;
}
