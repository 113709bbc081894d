/** Answers a RangeRequest at a replica that serves. */

import { votersOf } from '../../../protocols/consensus/index.js';
import { spanOf } from '../../../protocols/transaction/index.js';
import { must } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { StoreCursor } from '../../../storage/state/index.js';
import type { OpenedRange, RangeRequest } from '../../../store/contract/index.js';
import type { ShardReplica } from './shard-replica.js';

export async function openRange(
  replica: ShardReplica,
  request: RangeRequest,
): Promise<OpenedRange> {
  const { log, node, group, barriers } = replica;
  const { ballot, proposedIndex, committedIndex } = log;
  const voters = votersOf(must(node.replica(group), 'a leader has a group').membership);
  if (!request.isAlone) replica.store.transactionShard.recorded.keep(limits.scanRecordedMs);
  const cursor = barriers.isCommittingIn(request.range) ? null : cursorOf(replica, request);
  // After a refusal the next request must not find the same writes.
  const version = cursor === null || request.isAlone ? proposedIndex : committedIndex;
  try {
    const confirmed = request.confirms && cursor !== null ? replica.confirm() : null;
    await Promise.all([barriers.whenCommitted(version), confirmed]);
  } catch (error) {
    cursor?.close().catch(() => undefined); // The caller gets the first error.
    throw error;
  }
  return { point: { ballot, version }, voters, cursor };
}

function cursorOf(replica: ShardReplica, request: RangeRequest): StoreCursor | null {
  const { log, store, appliedIndex } = replica;
  const { range, since, isAlone } = request;
  if (isAlone) return store.iterate(range, log.proposedIndex);
  if (since?.ballot !== log.ballot || since.version > log.committedIndex) return null;
  const { recentWrites } = store.transactionShard;
  const reads = { keys: [], spans: [spanOf(range)] };
  const isUnchanged = (version: number): boolean => {
    if (version === log.proposedIndex) return true;
    return recentWrites.floor <= version && recentWrites.isUnchanged(version, reads);
  };
  // Mostly the state has all writes of the range, and its thread need not be woken.
  const oldest = Math.min(appliedIndex, since.version);
  if (isUnchanged(oldest)) return store.iterate(range, log.committedIndex, undefined, oldest);
  if (oldest === since.version || !isUnchanged(since.version)) return null;
  return store.iterate(range, log.committedIndex, undefined, since.version);
}
