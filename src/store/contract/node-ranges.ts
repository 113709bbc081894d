/** A node's part in a scan that pauses no shard: see router/leader-round.ts. */
import { likelyShare, MergedCursor } from '../../protocols/transaction/index.js';
import { harmless } from '../../runtime/base/index.js';
import type { StoreCursor } from '../../storage/state/index.js';
import { BoundedMerge, type ScanMemory } from '../scans/index.js';
import type { OpenedRange, OpenedRanges, RangesRequest, ShardService } from './shard-service.js';

/**
 * Opens the range at each shard, all within this tick, and merges the cursors. `serviceOf` gives
 * the shards of one node.
 */
export async function openRanges(
  serviceOf: (shard: number) => ShardService,
  { range, count: all, hasAll, led, witnessed }: RangesRequest,
  memory?: ScanMemory,
): Promise<OpenedRanges> {
  const count = likelyShare(all, led.length);
  const isAlone = hasAll && led.length === 1;
  const answers = led.map(async ({ shard, since, confirms }) => {
    const service = serviceOf(shard);
    const request = { range, count, isAlone, since, confirms };
    return service.openRange(
      hasAll && !service.isRemote ? { ...request, isOneTick: true } : request,
    );
  });
  const promised = witnessed.map(async (shard) => serviceOf(shard).promised());
  const [opened, promises] = await Promise.all([
    Promise.all(answers),
    Promise.all(promised.map(nullIfFailed)),
  ]).catch((error: unknown) => {
    for (const answer of answers) answer.then(closeRange, harmless('the first error counts'));
    throw error;
  });
  const leaders = opened.map(({ point, voters }) => ({ point, voters }));
  const cursors = opened.flatMap(({ cursor }) => cursor ?? []);
  if (cursors.length === opened.length) {
    return { leaders, promises, cursor: mergedCursor(cursors, range.reverse === true, memory) };
  }
  for (const one of opened) closeRange(one);
  return { leaders, promises, cursor: null };
}

async function nullIfFailed<T>(witness: Promise<T>): Promise<T | null> {
  return (await witness.catch(harmless('the leader confirms in place of the witness'))) ?? null;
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
