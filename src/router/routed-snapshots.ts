/** Snapshots of a router: one version of each shard, at the node that led it then. */
import { assert, must } from '../base/index.js';
import type { SlotMap } from '../metadata/index.js';
import { shardSplit } from '../shard/index.js';
import type { HeldShard } from './held-shard.js';
import { holdMoment } from './moment.js';
import type { ShardLeader } from './shard-leader.js';

interface HeldMoment {
  /** Keys that move later are read at their former shard. */
  readonly slots: SlotMap;
  readonly shards: ReadonlyMap<number, HeldShard>;
}

export class RoutedSnapshots {
  readonly #held = new Map<number, HeldMoment>();
  #next = 1;

  /** Returns the number of the snapshot. Throws THEMIS_UNAVAILABLE. */
  acquire(leaders: readonly ShardLeader[], slots: SlotMap): number {
    const shards = holdMoment(leaders).map((shard) => [shard.group, shard] as const);
    assert(shards.length === slots.shards.length, 'a snapshot holds every shard of its map');
    this.#held.set(this.#next, { slots, shards: new Map(shards) });
    return this.#next++;
  }

  release(snapshot: number): void {
    for (const held of this.#held.get(snapshot)?.shards.values() ?? []) held.release();
    this.#held.delete(snapshot);
  }

  slotsOf(snapshot: number): SlotMap {
    return must(this.#held.get(snapshot), 'the snapshot is open').slots;
  }

  /** None for a snapshot that was closed. */
  allOf(snapshot: number): HeldShard[] {
    return [...(this.#held.get(snapshot)?.shards.values() ?? [])];
  }

  /** Throws THEMIS_REVISION_COMPACTED for a shard that is younger than the snapshot. */
  versionOf(snapshot: number, shard: number): HeldShard['held'] {
    const held = must(this.#held.get(snapshot), 'the snapshot is open').shards.get(shard);
    if (held === undefined) throw shardSplit();
    return held.held;
  }

  shardOf(snapshot: number, shard: number): HeldShard {
    const { shards } = must(this.#held.get(snapshot), 'the snapshot is open');
    return must(shards.get(shard), 'a snapshot has every shard');
  }
}
