/**
 * Clears a range over shards. A mark in each shard's log comes first, and the shard deletes only
 * keys that were written before its mark.
 */
import { groupBy, must } from '../base/index.js';
import type { KeyRange, StoreCursor } from '../state/index.js';
import type { Route } from './shard-route.js';

export interface ClearedShards {
  readonly all: () => readonly Route[];
  readonly routeTo: (shard: number) => Route;
  readonly shardOf: (key: Uint8Array) => number;
  /** Scans the range. */
  readonly iterate: () => StoreCursor;
}

/** Keys that one round deletes. */
const keysMax = 1000;

/** Each shard scans and deletes its own keys. */
export async function clearRange(shards: ClearedShards, range: KeyRange): Promise<void> {
  const marks = await markAll(shards);
  await Promise.all(Array.from(marks.keys(), (shard) => clearAt(shards, marks, shard, range)));
}

/** The router scans, because a limit or a snapshot applies to all shards together. */
export async function clearScanned(shards: ClearedShards, limit: number): Promise<void> {
  const marks = await markAll(shards);
  const cursor = shards.iterate();
  try {
    for (let left = limit; left > 0; ) {
      const keys = (await cursor.nextv(Math.min(left, keysMax))).map(([key]) => key);
      if (keys.length === 0) return;
      const byShard = groupBy(keys, shards.shardOf);
      const cleared = Array.from(byShard, ([shard, own]) => clearAt(shards, marks, shard, own));
      for (const count of await Promise.all(cleared)) left -= count;
    }
  } finally {
    await cursor.close();
  }
}

/** The version of the mark, by shard. */
async function markAll(shards: ClearedShards): Promise<Map<number, number>> {
  const marked = shards.all().map(async ({ leader, writer }) => {
    return [leader.group, await writer.mark()] as const;
  });
  return new Map(await Promise.all(marked));
}

function clearAt(
  shards: ClearedShards,
  marks: ReadonlyMap<number, number>,
  shard: number,
  what: KeyRange | readonly Uint8Array[],
): Promise<number> {
  const version = must(marks.get(shard), 'every shard is marked');
  return shards.routeTo(shard).leader.call((service) => service.clear(version, what));
}
