/** The store as a watch reads it. */
import type { KeyRange } from '../state/index.js';
import type { ChangePage } from './change-page.js';

/** Where a watch continues: after a version, at the position that the previous page returned. */
export interface ChangePlace {
  readonly after: number;
  readonly position: number | null;
}

export interface ChangeFeed {
  /** The newest committed version. */
  readonly version: number;
  /** Commands of the range, in the order of the log. Throws THEMIS_REVISION_COMPACTED. */
  read(place: ChangePlace, range: KeyRange): Promise<ChangePage>;
  /** Which of the keys have no value now. */
  areGone(keys: readonly Uint8Array[]): Promise<boolean[]>;
  /** Calls the listener at every commit until the returned function is called. */
  follow(listener: () => void): () => void;
  /** Keeps the process alive until the returned function is called. */
  hold(): () => void;
}

/** One shard of a watched store. Shards have numbers that stay; a store with one log is shard 0. */
export interface WatchedShard {
  readonly shard: number;
  changes(): Promise<ChangeFeed>;
  /** The newest version in its log, or that of a snapshot; null while it is unknown. */
  versionAt(snapshot?: number): number | null | Promise<number | null>;
}
