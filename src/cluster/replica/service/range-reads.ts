/** A leader's part in a scan that pauses no shard. store/contract/node-ranges.ts calls it. */
import { spanOf, type TrackedPoint } from '../../../protocols/transaction/index.ts';
import { boundsOf, harmless } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type EntryVisitor, omittedValue } from '../../../storage/state/index.ts';
import type {
  InlineEntry,
  OpenedRange,
  QueriedRange,
  RangeRequest,
} from '../../../store/contract/index.ts';
import type { OpenReplica } from '../shard/open-replica.ts';
import { claimOf } from './key-reads.ts';

/**
 * Whether no key of the range is locked, and no write to it was proposed after the request's
 * version. The committed version then has the answer.
 */
export function isUnchanged(replica: OpenReplica, request: RangeRequest): boolean {
  const { log, store, barriers } = replica;
  const { recentWrites, recorded } = store.transactionShard;
  // The client's next scan will ask about the writes from now on.
  if (!request.isOnlyShard) recorded.keep(limits.scanRecordedMs);
  const since = sinceOf(replica, request);
  if (since?.ballot !== log.ballot || since.version > log.committedIndex) return false;
  if (barriers.isCommittingIn(request.range)) return false;
  if (since.version === log.proposedIndex) return true;
  const reads = { keys: [], spans: [spanOf(request.range)] };
  return recentWrites.floor <= since.version && recentWrites.isUnchanged(since.version, reads);
}

function sinceOf({ log }: OpenReplica, request: RangeRequest): TrackedPoint | null {
  if (!request.isOneTick && !request.isOnlyShard) return request.since;
  return { ballot: log.ballot, version: log.committedIndex };
}

/** See ShardService. */
export async function openRange(replica: OpenReplica, request: RangeRequest): Promise<OpenedRange> {
  const { log, store, barriers } = replica;
  const { range, isOnlyShard } = request;
  const isReadable = isOnlyShard ? !barriers.isCommittingIn(range) : isUnchanged(replica, request);
  // After a refusal, waiting for all proposed writes lets the caller's retry pass.
  const version = isReadable && !isOnlyShard ? log.committedIndex : log.proposedIndex;
  const claim = claimOf(replica, request.confirms && isReadable);
  const cursor = isReadable ? store.iterate(range, version) : null;
  try {
    const confirmed = claim.isConfirmed ? replica.confirm() : null;
    await Promise.all([barriers.whenCommitted(version), confirmed]);
  } catch (error) {
    cursor?.close().catch(harmless('the caller gets the first error'));
    throw error;
  }
  return { ...claim, version, cursor };
}

/** See ShardService. */
export function queryRange(replica: OpenReplica, request: RangeRequest): QueriedRange | null {
  const { log, store, territory } = replica;
  const { range, count: limit, confirms } = request;
  const bounds = boundsOf(range);
  if (!bounds?.to || range.skipsLost === true || !isUnchanged(replica, request)) return null;
  const entries: InlineEntry[] = [];
  let bytes = 0;
  const visit: EntryVisitor['visit'] = (answer, at) => {
    const key = answer.key(at);
    const value = range.keysOnly === true ? omittedValue : answer.value(at);
    const expiresMs = answer.expiresMs(at);
    entries.push(expiresMs === 0 ? [key, value] : [key, value, expiresMs]);
    bytes += key.length + value.length;
    // A split leaves keys of the other shard in the state, and only a cursor skips them.
    return bytes <= limits.shortRangeBytesMax && territory.owns(key);
  };
  const query = { gte: bounds.from, lt: bounds.to, reverse: range.reverse === true, limit };
  const visited = store.queryCommitted(query, { visit });
  if (visited === false) return null;
  const leader = { ...claimOf(replica, confirms), version: log.committedIndex };
  const answer = async () => {
    if (confirms) await replica.confirm();
    if (visited !== true) await visited;
    return leader;
  };
  return { entries, bytes, answer };
}
