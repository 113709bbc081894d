/** A node's part in a query with a join: see router/reads/routed-joins.ts. */
import { isBytes, must, probe } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  asInternal,
  type JoinedEntry,
  recordKeyOf,
  type StampedJoin,
  type StoreCursor,
  type StoreEntry,
  stampedRecord,
} from '../../storage/state/index.ts';
import type { ScanMemory } from '../scans/index.ts';
import {
  closeRange,
  openRanges,
  planReads,
  readShortRange,
  type ShardRead,
} from './node-ranges.ts';
import type {
  JoinedRanges,
  JoinRangesRequest,
  RangeRequest,
  ShardService,
  StaleValue,
} from './shard-service.ts';

export interface JoiningNode {
  readonly serviceOf: (shard: number) => ShardService;
  /** `ShardService.getStale` at this node's replica of the key's shard, if it has one. */
  readonly getStale: (key: Uint8Array) => StaleValue;
  readonly memory: ScanMemory;
}

const recordsAtOnce = 32;

/** Leaves nothing open. */
export async function joinRanges(
  node: JoiningNode,
  request: JoinRangesRequest,
): Promise<JoinedRanges> {
  const reads = planReads(node.serviceOf, request.ranges);
  const scanned = await (queried(node, request, reads) ?? scannedByCursors(node, request, reads));
  await addRecords(node, request.join, scanned.entries?.slice(0, request.recordsMax) ?? []);
  return scanned;
}

/** Reads the entries and the condition from memory. Null if cursors must read them. */
function queried(
  node: JoiningNode,
  { ranges, condition }: JoinRangesRequest,
  reads: readonly ShardRead[],
): Promise<JoinedRanges> | null {
  if (condition !== null) {
    const found = node.serviceOf(condition.shard).queryRange?.(requestOfKey(condition.key));
    if (!hasValue(found?.entries[0], condition.value)) return null;
  }
  const short = readShortRange(reads, ranges.count, false);
  if (short === null) return null;
  probe('page read without cursors');
  const entries = short.entries.map(([key, pointer]) => ({ key, pointer, record: null }));
  return short.answer().then((leaders) => ({ leaders, entries }));
}

async function scannedByCursors(
  node: JoiningNode,
  request: JoinRangesRequest,
  reads: readonly ShardRead[],
): Promise<JoinedRanges> {
  // Both begin within one tick, so the confirmation of a leader covers both.
  const [scanned, holds] = await Promise.all([
    scan(node, reads, request.ranges.count),
    conditionHolds(node, request),
  ]);
  return scanned.entries === null || !holds ? { ...scanned, entries: null } : scanned;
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
    const read = some.map(({ pointer }) => node.getStale(recordKeyOf(join, pointer)));
    const stale = read.every(isAtHand) ? read : await Promise.all(read);
    for (const [at, entry] of some.entries()) {
      entry.record = stampedRecord(join, entry.pointer, stale[at]);
      bytes += stale[at]?.length ?? 0;
    }
  }
}

function isAtHand(value: StaleValue): value is Buffer | undefined {
  return !(value instanceof Promise);
}

async function scan(
  node: JoiningNode,
  reads: readonly ShardRead[],
  count: number,
): Promise<JoinedRanges> {
  const { leaders, cursor } = await openRanges(reads, node.memory);
  try {
    return { leaders, entries: cursor && (await firstEntries(cursor, count)) };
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
  const { cursor } = await must(
    node.serviceOf(shard).openRange?.(requestOfKey(key)),
    'the shard is local',
  );
  try {
    return hasValue((await cursor?.nextv(1))?.[0], value);
  } finally {
    closeRange({ cursor });
  }
}

/** Reads the key at the committed version. The scan of the same shard proves the leadership. */
function requestOfKey(key: Uint8Array): RangeRequest {
  const range = asInternal({ gte: key, lte: key });
  return { range, count: 1, isOnlyShard: false, since: null, confirms: false, isOneTick: true };
}

function hasValue(entry: StoreEntry | undefined, value: Uint8Array): boolean {
  return isBytes(entry?.[1]) && Buffer.compare(entry[1], value) === 0;
}
