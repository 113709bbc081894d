/**
 * Shard numbers, as used in the slot map and in calls to nodes. A shard's consensus group keeps its
 * number for good, but each split raises the shard's generation. Calls that are routed by an
 * outdated map carry the former shard number, and are refused.
 *
 *   number = generation * 65,536 + group
 *
 * A shard that was never split has the number of its group.
 */
import { logIndexesMax } from '../../storage/state/index.js';

const generationStep = 65_536;
/** Maximum generations of a shard. Each split, and each restart of its copy, uses one. */
export const generationsMax = 4_096;

export function shardNumber(group: number, generation: number): number {
  return generation * generationStep + group;
}

export function groupOf(shard: number): number {
  return shard % generationStep;
}

/** Names a shard at the start of a message. Users see only the number of its group. */
export function shardTitle(shard: number): string {
  return shard === 0 ? 'The metadata shard' : `Shard ${groupOf(shard)}`;
}

export function generationOf(shard: number): number {
  return Math.floor(shard / generationStep);
}

/**
 * The version that users see for an index in a shard's log. A split copies keys into a new log,
 * whose indexes start again. The new group has a higher number, which is added as an offset, so
 * that the versions of a key keep rising.
 */
export function shownVersion(shard: number, index: number): number {
  return index === 0 || generationOf(shard) === 0 ? index : groupOf(shard) * logIndexesMax + index;
}
