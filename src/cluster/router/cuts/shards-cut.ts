/**
 * A cut that this process reads at the shards' leaders, with the slot map under which it was taken.
 */

import type { KeyShards } from '../../../protocols/metadata/index.ts';
import { type KeyRange, must } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { inSlices, type SlicePace } from '../../../runtime/io/index.ts';
import type { StoreCursor } from '../../../storage/state/index.ts';
import type { Cut, ShardCut } from '../../../store/contract/index.ts';
import { BoundedMerge, type ScanMemory } from '../../../store/scans/index.ts';
import type { HeldShard } from './held-shard.ts';
import type { HeldShards } from './paused-shards.ts';

export class ShardsCut implements Cut {
  readonly taken: Promise<void> | null;
  readonly #shards: ReadonlyMap<number, HeldShard>;
  /** Keys that move later are read at their former shard. */
  readonly #keyShards: KeyShards;
  readonly #memory: ScanMemory;
  readonly #heldMs: HeldShards['heldMs'];

  constructor({ shards, taken, heldMs }: HeldShards, keyShards: KeyShards, memory: ScanMemory) {
    this.#memory = memory;
    this.taken = taken;
    this.#heldMs = heldMs;
    this.#shards = new Map(shards.map((shard) => [shard.service.group, shard]));
    this.#keyShards = keyShards;
  }

  async getMany(
    keys: readonly Uint8Array[],
    keysOnly?: boolean,
    pace?: SlicePace,
  ): Promise<(Buffer | undefined)[]> {
    const read = (shard: number, own: readonly Uint8Array[]) => {
      return this.#held(shard).getMany(own, keysOnly, pace);
    };
    if (pace === undefined) return readByShard(keys, this.#keyShards, read);
    const shards: number[] = [];
    await inSlices(keys.length, limits.sliceCopiedKeys, pace, (from, to) => {
      const slice = keys.slice(from, to);
      for (const key of slice) shards.push(this.#keyShards.shardOf(key));
      return slice.reduce((sum, { length }) => sum + length, 0);
    });
    return readGrouped(keys, (at) => shards[at] as number, read);
  }

  getSync(key: Uint8Array): Buffer | undefined {
    return this.#held(this.#keyShards.shardOf(key)).getSync(key);
  }

  iterate(range: KeyRange): StoreCursor {
    const only = this.#keyShards.shardOfRange(range);
    const shards = only === null ? [...this.#shards.values()] : [this.#held(only)];
    const cursors = shards.map((shard) => shard.iterate(range));
    return new BoundedMerge(cursors, range.reverse === true, this.#memory);
  }

  shardCuts(): readonly ShardCut[] | Promise<readonly ShardCut[]> {
    const shards = [...this.#shards.values()];
    const shardCutsAt = (versions: readonly number[]): ShardCut[] => {
      return shards.map(({ service: { group: shard, node }, later }, at) => {
        const version = versions[at] as number;
        const laterKeys = later?.keys ?? [];
        const laterEntries = later?.entries ?? [];
        return { shard, version, laterKeys, laterEntries, node, heldMs: this.#heldMs() };
      });
    };
    const held = shards.map((shard) => shard.held);
    if (held.every((version) => typeof version === 'number')) return shardCutsAt(held);
    return Promise.all(held).then(async (versions) => {
      await this.taken;
      return shardCutsAt(versions);
    });
  }

  release(): void {
    for (const shard of this.#shards.values()) shard.release();
  }

  #held(shard: number): HeldShard {
    return must(this.#shards.get(shard), 'a cut has every shard that it is read at');
  }
}

type ReadShard = (shard: number, keys: readonly Uint8Array[]) => Promise<(Buffer | undefined)[]>;

/** Reads the keys of each shard with one call, all at once. */
export function readByShard(
  keys: readonly Uint8Array[],
  keyShards: KeyShards,
  read: ReadShard,
): Promise<(Buffer | undefined)[]> {
  return readGrouped(keys, (at) => keyShards.shardOf(keys[at] as Uint8Array), read);
}

async function readGrouped(
  keys: readonly Uint8Array[],
  shardAt: (index: number) => number,
  read: ReadShard,
): Promise<(Buffer | undefined)[]> {
  const values: (Buffer | undefined)[] = new Array(keys.length).fill(undefined);
  const byShard = Map.groupBy(keys.keys(), shardAt);
  const reads = Array.from(byShard, async ([shard, indexes]) => {
    const wanted = indexes.map((at) => keys[at] as Uint8Array);
    const found = await read(shard, wanted);
    for (const [i, at] of indexes.entries()) values[at] = found[i];
  });
  await Promise.all(reads);
  return values;
}
