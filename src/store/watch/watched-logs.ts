/** The logs of a store as its watches see them. */

import type { KeyRange } from '../../runtime/base/index.ts';
import type { Runtime } from '../../runtime/io/index.ts';
import type { StoreEntry } from '../../storage/state/index.ts';
import type { ChangeFeed } from './change-feed.ts';
import { soleShard, type Versions } from './watch-position.ts';

/** A shard's number changes when it is split; calls accept any number that it has had. */
export interface WatchedLogs extends Pick<Runtime, 'timers' | 'keepAlive'> {
  /** Of the store or cluster, hexadecimal; null where it is unknown. */
  readonly storeId: string | null;
  /** Changes whenever the result of `shardsOf` may have changed. */
  readonly mapVersion: number;
  /** The shards that own keys of the range. */
  shardsOf(range: KeyRange): readonly number[];
  /** The shard that this shard may have been split from; null if it certainly was not. */
  parentOf(shard: number): number | null;
  /** The version at which a shard took over its keys; null unless it came from a split. */
  originOf(shard: number): Promise<number | null>;
  feedOf(shard: number): Promise<ChangeFeed>;
  /** A version with all writes that were acknowledged before the call. */
  newestOf(shard: number): Promise<number>;
  /** Reads a record that stays with its shard, such as that under `versionFloorKey`. */
  record(shard: number, key: Uint8Array): Promise<Uint8Array | undefined>;
  writeRecord(shard: number, key: Uint8Array, value: Uint8Array): Promise<void>;
  /** The versions of a snapshot, or else versions before all writes that are called later. */
  start(start: WatchStart): StartVersions;
}

export interface WatchStart {
  readonly range: KeyRange;
  readonly snapshot: number | undefined;
  /** The start is retried through outages while this returns true. */
  readonly isWanted: () => boolean;
  /** Called first for each key whose next change the snapshot shows already: see ShardCut. */
  readonly shown: (key: Uint8Array, entry?: StoreEntry) => void;
  /** Called first if the snapshot got its versions later than it was acquired: see ShardCut. */
  readonly heldAt?: (monotonicMs: number) => void;
}

export type StartVersions = Versions | Promise<Versions>;

export interface OneLog extends Pick<WatchedLogs, 'storeId' | 'timers' | 'keepAlive'> {
  readonly records: {
    get(key: Uint8Array): Promise<Uint8Array | undefined>;
    put(key: Uint8Array, value: Uint8Array): Promise<void>;
  };
  feed(): Promise<ChangeFeed>;
  /** The newest version, or that of a snapshot. */
  versionAt(snapshot?: number): number | Promise<number>;
}

export function logsOfOne({ feed, versionAt, records, ...others }: OneLog): WatchedLogs {
  const versionsOf = (version: number): Versions => new Map([[soleShard, version]]);
  return {
    ...others,
    mapVersion: 0,
    shardsOf: () => [soleShard],
    parentOf: () => null,
    originOf: async () => null,
    feedOf: feed,
    record: (_, key) => records.get(key),
    writeRecord: (_, key, value) => records.put(key, value),
    newestOf: async () => versionAt(),
    start: ({ snapshot }) => {
      const version = versionAt(snapshot);
      return typeof version === 'number' ? versionsOf(version) : version.then(versionsOf);
    },
  };
}
