/** The shards with which the cluster of a run begins, and which of them has a key. */
import { SlotMap, slotOf } from '../../../protocols/metadata/index.ts';
import { portableKernel } from '../../../runtime/kernel/index.ts';

/** Enough for a transaction to write three or more shards, as three-phase commit requires. */
export const firstShards: readonly number[] = [1, 2, 3, 4];

const firstMap = SlotMap.initial(firstShards);

export function firstShardOf(key: string): number {
  return firstMap.ownerOf(slotOf(Buffer.from(key), portableKernel));
}

/** A key with that prefix which lies in the shard, within the sublevel `name`. */
export function keyInShard(name: string, prefix: string, shard: number): string {
  for (let at = 0; ; at++) {
    if (firstShardOf(`!${name}!${prefix}${at}`) === shard) return prefix + at;
  }
}
