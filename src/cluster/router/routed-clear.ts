/**
 * Clears a range over shards. A mark in each shard's log comes first, and the shard deletes only
 * keys that were written before its mark.
 *
 * A mark is no write of the session, so a change of leader could reorder it with them. It is sent
 * when the earlier writes have an outcome, and later writes of the range wait for it.
 */

import { isThemisError, type KeyRange, ThemisError } from '../../runtime/base/index.js';
import { asInternal, type StoreCursor } from '../../storage/state/index.js';
import type { ShardService } from '../../store/contract/index.js';
import type { ShardLeader } from './routes/shard-leader.js';
import type { RoutedShards } from './routes/shard-route.js';

export interface ClearedShards extends RoutedShards {
  readonly iterate: (range: KeyRange) => StoreCursor;
  /** Called when later writes can no longer change which keys are deleted. */
  readonly marked: () => void;
}

/** Keys that one round deletes. */
const keysMax = 1000;

/** The version of the mark, by shard. */
type Marks = ReadonlyMap<number, number>;

/** Each shard scans and deletes its own keys. */
export async function clearRange(shards: ClearedShards, range: KeyRange): Promise<void> {
  const marks = await markAll(shards);
  shards.marked();
  const cleared = Array.from(marks.keys(), (shard) => clearAt(shards, marks, shard, range));
  await Promise.all(cleared).catch(throwUnfinished);
}

/** The router scans, because a limit or a snapshot applies to all shards together. */
export async function clearScanned(
  shards: ClearedShards,
  range: KeyRange,
  limit: number,
): Promise<void> {
  const marks = await markAll(shards);
  const cursor = shards.iterate(asInternal({ ...range, keysOnly: true }));
  let hasBegun = false;
  try {
    for (let left = limit; left > 0; hasBegun = true) {
      const keys = (await cursor.nextv(Math.min(left, keysMax))).map(([key]) => key);
      // The first page has fixed the versions that the scan reads.
      if (!hasBegun) shards.marked();
      if (keys.length === 0) return;
      left -= keys.length;
      const byShard = Map.groupBy(keys, shards.shardOf);
      const cleared = Array.from(byShard, ([shard, own]) => clearAt(shards, marks, shard, own));
      await Promise.all(cleared).catch(throwUnfinished);
    }
  } catch (error) {
    if (hasBegun) throwUnfinished(error);
    throw error;
  } finally {
    await cursor.close();
  }
}

/** These codes promise that nothing was done, which is false once a clear has begun to delete. */
const refusals: readonly string[] = [
  'THEMIS_UNAVAILABLE',
  'THEMIS_SLOT_MOVED',
  'THEMIS_OVERLOADED',
];

function throwUnfinished(error: unknown): never {
  if (!isThemisError(error) || !refusals.includes(error.code)) throw error;
  const message =
    'The clear was interrupted by a split or an outage, and may have deleted a part of its keys. ' +
    'Call it again for the rest.';
  throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, error);
}

async function markAll({ keyShards, routeTo }: RoutedShards): Promise<Marks> {
  const routes = keyShards().slots.shards.map(routeTo);
  const marked = routes.map(async ({ leader, writer }) => {
    await writer.whenEnded();
    // `confirm` waits for decided commits.
    const mark = (service: ShardService) => service.confirm().then(() => service.mark());
    return [leader.group, await repeated(leader, mark)] as const;
  });
  return new Map(await Promise.all(marked));
}

async function clearAt(
  shards: ClearedShards,
  marks: Marks,
  shard: number,
  what: KeyRange | readonly Uint8Array[],
): Promise<void> {
  const version = marks.get(shard);
  if (version === undefined) {
    throw new ThemisError('THEMIS_SLOT_MOVED', 'A shard was split after the marks of a clear.');
  }
  await repeated(shards.leaderOf(shard), (service) => service.clear(version, what));
}

/** Marks and deletes up to a mark are idempotent, so an unknown outcome is repeated, too. */
function repeated<T>(leader: ShardLeader, work: (service: ShardService) => Promise<T>): Promise<T> {
  return leader.call((service) =>
    work(service).catch((error: unknown) => {
      if (!isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN')) throw error;
      throw new ThemisError('THEMIS_NOT_LEADER', 'The leader was lost during a clear.', error);
    }),
  );
}
