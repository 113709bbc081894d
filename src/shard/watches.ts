/** The watches of one store, in bytes. They share one reader of each shard's log. */
import { generationOf, groupOf } from '../metadata/index.js';
import type { KeyRange } from '../state/index.js';
import { ChangeHub } from './change-hub.js';
import { ChangeStream, type StreamStart } from './change-stream.js';
import {
  positionInvalid,
  shardSplit,
  soleShard,
  type Versions,
  versionsOf,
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
  /** Throws THEMIS_CONFIG_INVALID, THEMIS_POSITION_FOREIGN and THEMIS_REVISION_COMPACTED. */
  open(range: KeyRange, since?: WatchSince): ChangeStream;
}

export class Watches implements StoreWatches {
  readonly #logs: WatchedLogs;
  /** By group, while it has subscriptions. */
  readonly #hubs = new Map<number, ChangeHub>();
  readonly #isOpen: () => boolean;
  #isClosed = false;

  /** `isStoreOpen` is for an owner that cannot call `close`. */
  constructor(logs: WatchedLogs, isStoreOpen = (): boolean => true) {
    this.#isOpen = () => !this.#isClosed && isStoreOpen();
    this.#logs = logs;
  }

  get storeId(): string | null {
    return this.#logs.storeId;
  }

  open(range: KeyRange, { position, snapshot }: WatchSince = {}): ChangeStream {
    const start: StreamStart =
      position === undefined
        ? { kind: 'store', snapshot }
        : { kind: 'position', versions: this.#versionsOf(position, range) };
    const hubOf = (shard: number) => this.#hubOf(shard);
    return new ChangeStream({ logs: this.#logs, range, hubOf, isOpen: this.#isOpen }, start);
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
      hub = new ChangeHub(this.#logs, shard, () => this.#hubs.delete(group));
      this.#hubs.set(group, hub);
    }
    return hub;
  }

  #versionsOf(position: string, range: KeyRange): Versions {
    const versions = versionsOf(position, this.storeId);
    if (versions === null) throw positionInvalid(position);
    const shards = this.#logs.shardsOf(range);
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
