/**
 * Numbers of shards, in the slot map and in calls to nodes. The replicas of a shard are a group,
 * which stays. The shard gets another number whenever the group gives slots away: calls by an older
 * map name the former number, and are refused.
 *
 *   number = generation * 65,536 + group
 *
 * A shard that never gave slots away has the number of its group.
 */
import { logIndexesMax } from '../../storage/state/index.js';

const generationStep = 65_536;
/** Maximum number of times that a shard gives slots away or restarts taking some. */
export const generationsMax = 4_096;

export function shardNumber(group: number, generation: number): number {
  return generation * generationStep + group;
}

export function groupOf(shard: number): number {
  return shard % generationStep;
}

/** A shard at the beginning of a message: users see the numbers of groups only. */
export function shardTitle(shard: number): string {
  return shard === 0 ? 'The metadata shard' : `Shard ${groupOf(shard)}`;
}

export function generationOf(shard: number): number {
  return Math.floor(shard / generationStep);
}

/**
 * The version that users see for an index in a shard's log. A split copies keys to a log that
 * counts from the beginning, in a group with a higher number: so the versions of a key keep rising.
 */
export function shownVersion(shard: number, index: number): number {
  return index === 0 || generationOf(shard) === 0 ? index : groupOf(shard) * logIndexesMax + index;
}
