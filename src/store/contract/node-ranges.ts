/**
 * A node's part in a client's scan: it reads the range at each shard that it leads, and merges the
 * results. router/reads/leader-round.ts is the client's part.
 *
 *   1  `planReads` chooses the version that each shard reads, and who confirms its leader
 *   2  `readShortRange` answers from memory, without a cursor, if it can
 *   3  otherwise `openRanges` opens a cursor at each shard
 *
 * Invariant: all three steps run within one tick, so no shard commits between them.
 */

import { likelyShare, MergedCursor } from '../../protocols/transaction/index.ts';
import { compareKeys, harmless, type KeyRange, must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { StoreCursor } from '../../storage/state/index.ts';
import { BoundedMerge, type ScanMemory } from '../scans/index.ts';
import type {
  InlineEntry,
  OpenedRange,
  OpenedRanges,
  QueriedRange,
  RangeLeader,
  RangeRequest,
  RangesRequest,
  ShardService,
} from './shard-service.ts';

export interface ShardRead {
  readonly service: ShardService;
  readonly request: RangeRequest;
}

/**
 * By default each shard proves that the range is unchanged since the client's last scan, and
 * refuses otherwise. A node that leads all shards of the scan need not refuse: the versions that
 * they have committed in this tick are one point in time. But that point may be later than the
 * answers of the client's witnesses, so the leaders must then confirm by a round.
 */
export function planReads(
  serviceOf: (shard: number) => ShardService,
  { range, count, leadsAll, shards }: RangesRequest,
): ShardRead[] {
  const isOnlyShard = leadsAll && shards.length === 1;
  const share = likelyShare(count, shards.length);
  const reads = shards.map(({ shard, since, confirms }) => {
    const request = { range, count: share, isOnlyShard, since, confirms };
    return { service: serviceOf(shard), request };
  });
  if (!leadsAll || isOnlyShard || reads.every(canBeWitnessed)) return reads;
  return reads.map(({ service, request }) => {
    return { service, request: { ...request, isOneTick: true, confirms: true } };
  });
}

function canBeWitnessed({ service, request }: ShardRead): boolean {
  return !request.confirms && service.isUnchanged?.(request) === true;
}

/** The first entries of several shards, merged. */
export interface ShortRange {
  readonly entries: readonly InlineEntry[];
  /** No less than the size of their keys and values. */
  readonly bytes: number;
  /** Counts the read as a call, and confirms the leaders that must. Call it within the tick. */
  readonly answer: () => Promise<RangeLeader[]>;
}

/**
 * Reads `count` entries, or all if there are fewer. Null if a shard needs a cursor. With
 * `mustEnd`, also null as soon as `count` entries are found.
 */
export function readShortRange(
  reads: readonly ShardRead[],
  count: number,
  mustEnd: boolean,
): ShortRange | null {
  const entries: InlineEntry[] = [];
  const parts: QueriedRange[] = [];
  let bytes = 0;
  for (const { service, request } of reads) {
    const range = upToKey(request.range, entries[count - 1]?.[0]);
    const part = service.queryRange?.({ ...request, range, count });
    if (!part) return null;
    parts.push(part);
    entries.push(...part.entries);
    bytes += part.bytes;
    if (bytes > limits.messagePartBytes || (mustEnd && entries.length >= count)) return null;
    if (parts.length > 1) entries.sort(range.reverse === true ? descending : ascending);
    entries.splice(count);
  }
  return { entries, bytes, answer: () => Promise.all(parts.map((part) => part.answer())) };
}

/** Once the page is full, the remaining shards read no further than its last key. */
function upToKey(range: KeyRange, last: Uint8Array | undefined): KeyRange {
  if (last === undefined) return range;
  return range.reverse === true ? { ...range, gte: last } : { ...range, lte: last };
}

const ascending = (a: InlineEntry, b: InlineEntry): number => compareKeys(a[0], b[0]);
const descending = (a: InlineEntry, b: InlineEntry): number => compareKeys(b[0], a[0]);

/** Opens a cursor at each shard, and merges the cursors. Leaves none open if a shard refuses. */
export async function openRanges(
  reads: readonly ShardRead[],
  memory?: ScanMemory,
): Promise<OpenedRanges> {
  const answers = reads.map(async ({ service, request }) =>
    must(service.openRange?.(request), 'the shard is local'),
  );
  const opened = await Promise.all(answers).catch((error: unknown) => {
    for (const answer of answers) answer.then(closeRange, harmless('the first error counts'));
    throw error;
  });
  const leaders = opened.map(({ cursor: _, ...leader }) => leader);
  const cursors = opened.flatMap(({ cursor }) => cursor ?? []);
  if (cursors.length < opened.length) {
    for (const one of opened) closeRange(one);
    return { leaders, cursor: null };
  }
  const isReverse = reads[0]?.request.range.reverse === true;
  return { leaders, cursor: mergedCursor(cursors, isReverse, memory) };
}

/** A node counts the buffers in its `memory`. */
export function mergedCursor(
  cursors: readonly StoreCursor[],
  isReverse: boolean,
  memory?: ScanMemory,
): StoreCursor {
  const [first, second] = cursors;
  if (first !== undefined && second === undefined) return first;
  if (memory === undefined) return new MergedCursor(cursors, isReverse);
  return new BoundedMerge(cursors, isReverse, memory);
}

/** Closes the cursor of an answer that gets no reader. */
export function closeRange({ cursor }: Pick<OpenedRange, 'cursor'>): void {
  cursor?.close().catch(harmless('the cursor has no reader'));
}
