/** The watches of one store, in bytes. They share one reader of each shard's log. */
import { generationOf, groupOf } from '../metadata/index.js';
import { floorOf, type KeyRange, versionFloorKey } from '../state/index.js';
import { ChangeHub } from './change-hub.js';
import { ChangeStream, type StreamStart } from './change-stream.js';
import {
  type GivenPosition,
  positionInvalid,
  readPosition,
  shardSplit,
  soleShard,
  type Versions,
} from './watch-position.js';
import type { WatchedLogs } from './watched-logs.js';

/** Without either, a watch begins at its call. */
export interface WatchSince {
  readonly position?: string | undefined;
  /** A number from `acquireSnapshot`. */
  readonly snapshot?: number | undefined;
}

export interface StoreWatches {
  /** Of the store or cluster that positions belong to; null where it is unknown. */
  readonly storeId: string | null;
  /** For the archive, which reads whole commands; absent in another process than the store's. */
  readonly logs?: WatchedLogs;
  /** Throws THEMIS_CONFIG_INVALID and THEMIS_REVISION_COMPACTED. */
  open(range: KeyRange, since?: WatchSince): ChangeStream;
}

export class Watches implements StoreWatches {
  readonly logs: WatchedLogs;
  /** By group, while it has subscriptions. */
  readonly #hubs = new Map<number, ChangeHub>();
  readonly #floors = new Map<number, Promise<number>>();
  readonly #isOpen: () => boolean;
  #isClosed = false;

  /** `isStoreOpen` is for an owner that cannot call `close`. */
  constructor(logs: WatchedLogs, isStoreOpen = (): boolean => true) {
    this.#isOpen = () => !this.#isClosed && isStoreOpen();
    this.logs = logs;
  }

  get storeId(): string | null {
    return this.logs.storeId;
  }

  open(range: KeyRange, { position, snapshot }: WatchSince = {}): ChangeStream {
    const start: StreamStart =
      position === undefined
        ? { kind: 'store', snapshot }
        : { kind: 'position', given: this.#given(position, range) };
    const hubOf = (shard: number) => this.#hubOf(shard);
    const deps = { logs: this.logs, range, hubOf, isOpen: this.#isOpen };
    return new ChangeStream({ ...deps, floorOf: (shard) => this.#floorOf(shard) }, start);
  }

  /** Ends all streams. */
  close(): void {
    this.#isClosed = true;
    for (const hub of [...this.#hubs.values()]) hub.close();
  }

  #hubOf(shard: number): ChangeHub {
    const group = groupOf(shard);
    let hub = this.#hubs.get(group);
    if (hub === undefined) {
      hub = new ChangeHub(this.logs, shard, () => this.#hubs.delete(group));
      this.#hubs.set(group, hub);
    }
    return hub;
  }

  /** Watches that ask at the same time share one read. */
  #floorOf(shard: number): Promise<number> {
    let floor = this.#floors.get(shard);
    if (floor === undefined) {
      floor = this.logs
        .record(shard, versionFloorKey)
        .then(floorOf)
        .finally(() => this.#floors.delete(shard));
      this.#floors.set(shard, floor);
    }
    return floor;
  }

  #given(position: string, range: KeyRange): GivenPosition {
    const given = readPosition(position, this.storeId);
    if (given === null) throw positionInvalid(position);
    return given.kind === 'foreign'
      ? given
      : { ...given, versions: this.#versionsOf(given, range) };
  }

  #versionsOf({ text: position, versions }: GivenPosition, range: KeyRange): Versions {
    const shards = this.logs.shardsOf(range);
    const named = [...versions.keys()];
    const isSplit = (shard: number) => generationOf(shard) > 0;
    const [[given = 0, version = 0] = []] = versions;
    const [only = 0] = shards;
    if (versions.size === 1 && (given === soleShard || only === soleShard)) {
      // A bare version does not say in which of the logs of a split it counts.
      if (shards.some(isSplit)) throw shardSplit();
      if (shards.length === 1) return new Map([[only, version]]);
    }
    // After a split only the nodes can tell whether a shard is missing.
    const isComplete = shards.every((shard) => versions.has(shard));
    if (isComplete || [...shards, ...named].some(isSplit)) return versions;
    throw positionInvalid(position);
  }
}
