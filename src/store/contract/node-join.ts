/** A node's part in a query with a join: see router/routed-joins.ts. */
import { isBytes } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import {
  asInternal,
  type JoinedEntry,
  recordKeyOf,
  type StampedJoin,
  type StoreCursor,
  stampedRecord,
} from '../../storage/state/index.js';
import type { ScanMemory } from '../scans/index.js';
import { closeRange, openRanges } from './node-ranges.js';
import type { JoinedRanges, JoinRangesRequest, ShardService } from './shard-service.js';

export interface JoiningNode {
  readonly serviceOf: (shard: number) => ShardService;
  /** `ShardService.getStale` at this node's replica of the key's shard, if it has one. */
  readonly getStale: (key: Uint8Array) => Promise<Buffer | undefined> | undefined;
  readonly memory: ScanMemory;
}

const recordsAtOnce = 32;

/** Leaves nothing open. */
export async function joinRanges(
  node: JoiningNode,
  request: JoinRangesRequest,
): Promise<JoinedRanges> {
  // Both begin within one tick, so the confirmation of a leader covers both.
  const [scanned, holds] = await Promise.all([scan(node, request), conditionHolds(node, request)]);
  if (scanned.entries === null || !holds) return { ...scanned, entries: null };
  await addRecords(node, request.join, scanned.entries.slice(0, request.recordsMax));
  return scanned;
}

/** Stops once the records fill a part of a message. */
async function addRecords(
  node: JoiningNode,
  join: StampedJoin,
  entries: JoinedEntry[],
): Promise<void> {
  let bytes = 0;
  while (entries.length > 0 && bytes <= limits.messagePartBytes) {
    const some = entries.splice(0, recordsAtOnce);
    const stale = await Promise.all(
      some.map(({ pointer }) => node.getStale(recordKeyOf(join, pointer))),
    );
    for (const [at, entry] of some.entries()) {
      entry.record = stampedRecord(join, entry.pointer, stale[at]);
      bytes += stale[at]?.length ?? 0;
    }
  }
}

async function scan(node: JoiningNode, { ranges }: JoinRangesRequest): Promise<JoinedRanges> {
  const { leaders, promises, cursor } = await openRanges(node.serviceOf, ranges, node.memory);
  try {
    return { leaders, promises, entries: cursor && (await firstEntries(cursor, ranges.count)) };
  } finally {
    closeRange({ cursor });
  }
}

/** Null if they are too long for a part of a message. */
async function firstEntries(cursor: StoreCursor, count: number): Promise<JoinedEntry[] | null> {
  const entries: JoinedEntry[] = [];
  let bytes = 0;
  while (entries.length < count) {
    const page = await cursor.nextv(count - entries.length);
    if (page.length === 0) break;
    for (const [key, pointer] of page) {
      if (!isBytes(pointer)) return null;
      entries.push({ key, pointer, record: null });
      bytes += key.length + pointer.length;
    }
    if (bytes > limits.messagePartBytes) return null;
  }
  return entries;
}

/** False also while the key is being written. */
async function conditionHolds(
  node: JoiningNode,
  { condition }: JoinRangesRequest,
): Promise<boolean> {
  if (condition === null) return true;
  const { shard, key, value } = condition;
  const { cursor } = await node.serviceOf(shard).openRange({
    range: asInternal({ gte: key, lte: key }),
    count: 1,
    isAlone: false,
    since: null,
    confirms: false,
    isOneTick: true,
  });
  try {
    const found = (await cursor?.nextv(1))?.[0]?.[1];
    return isBytes(found) && Buffer.compare(found, value) === 0;
  } finally {
    closeRange({ cursor });
  }
}
