/** Builds a watch from the options of `db.watch`: encodings, range and start. */
import type { AbstractLevel, AbstractSnapshot } from 'abstract-level';
import { bufferOf, ThemisError } from '../base/index.js';
import { type ChangeFeed, type Versions, versionsOf, type WatchedShard } from '../shard/index.js';
import { type KeyRange, ownRange } from '../state/index.js';
import { ThemisSnapshot } from './snapshot.js';
import type { Sublevel } from './sublevel.js';
import { bytesOf } from './transaction.js';
import { type ShardFeeds, Watch } from './watch.js';

type WatchedLevel<K, V> = AbstractLevel<Uint8Array, K, V>;

interface WatchRange<K> {
  readonly gt?: K;
  readonly gte?: K;
  readonly lt?: K;
  readonly lte?: K;
  /**
   * Begins after the commit of this position (or version, in a range of one shard), or after this
   * snapshot. Default: with the next commit.
   */
  readonly since?: string | number | AbstractSnapshot;
}

export interface WatchOptions<K = string> extends WatchRange<K> {
  readonly sublevel?: undefined;
}

export interface SublevelWatchOptions<K, V> extends WatchRange<K> {
  /** Watches this sublevel, in its encodings and without its prefix. */
  readonly sublevel: Sublevel<K, V>;
}

/** The store of a database, as watches see it. */
export interface WatchedStore {
  changes(range: KeyRange): Promise<ChangeFeed>;
  versionIn(range: KeyRange, snapshot?: number): number | null | Promise<number | null>;
  /** The shards that own keys of the range; absent in a store with one log. */
  watchedShards?(range: KeyRange): readonly WatchedShard[];
}

export interface WatchedDatabase {
  /** Null while it is not open. */
  readonly opened: WatchedStore | null;
  /** Waits while the database opens; null when it is closed. */
  readonly open: () => Promise<WatchedStore | null>;
}

/** Throws THEMIS_CONFIG_INVALID. */
export function openWatch<K, V>(
  level: WatchedLevel<K, V>,
  { opened, open }: WatchedDatabase,
  options: WatchRange<K>,
): Watch<K, V> {
  const prefix = bytesOf(level.prefixKey(Buffer.alloc(0), 'buffer'));
  const range = encodedRange(level, prefix, options);
  const keys = level.keyEncoding();
  const values = level.valueEncoding();
  return new Watch<K, V>({
    feeds: async () => {
      const store = await open();
      return store === null ? null : feedsOf(shardsOf(store, range));
    },
    range,
    since: sinceOf(options.since, opened, range),
    decodeKey: (key) => keys.decode(key.subarray(prefix.length)),
    decodeValue: (value) => values.decode(value),
    attach: (watch) => {
      level.attachResource(watch);
      return () => level.detachResource(watch);
    },
  });
}

function encodedRange<K, V>(
  level: WatchedLevel<K, V>,
  prefix: Uint8Array,
  options: WatchRange<K>,
): KeyRange {
  const bound = (key: K | undefined): Uint8Array | undefined => {
    if (key === undefined) return undefined;
    const encoded = bufferOf(bytesOf(level.keyEncoding().encode(key)));
    return bytesOf(level.prefixKey(encoded, 'buffer'));
  };
  const {
    gte = prefix,
    gt,
    lte,
    lt = endOf(prefix),
  } = {
    gte: bound(options.gte),
    gt: bound(options.gt),
    lte: bound(options.lte),
    lt: bound(options.lt),
  };
  return ownRange({
    ...(gt !== undefined && options.gte === undefined ? { gt } : { gte }),
    ...(lte !== undefined ? { lte } : lt !== null && { lt }),
  });
}

/** The first key after all keys with this prefix; null for an empty prefix. */
function endOf(prefix: Uint8Array): Uint8Array | null {
  if (prefix.length === 0) return null;
  const end = Uint8Array.from(prefix);
  // A sublevel's prefix ends with its separator, which is below FF.
  end[end.length - 1] = (end.at(-1) ?? 0) + 1;
  return end;
}

function shardsOf(store: WatchedStore, range: KeyRange): readonly WatchedShard[] {
  const only: WatchedShard = {
    shard: 0,
    changes: () => store.changes(range),
    versionAt: (snapshot) => store.versionIn(range, snapshot),
  };
  return store.watchedShards?.(range) ?? [only];
}

export async function feedsOf(shards: readonly WatchedShard[]): Promise<ShardFeeds> {
  const opened = shards.map(async (one) => [one.shard, await one.changes()] as const);
  return new Map(await Promise.all(opened));
}

/** Throws THEMIS_CONFIG_INVALID. */
function sinceOf(
  since: string | number | AbstractSnapshot | undefined,
  opened: WatchedStore | null,
  range: KeyRange,
): Versions | Promise<Versions> {
  const isSnapshot = since instanceof ThemisSnapshot;
  if (since === undefined || (isSnapshot && opened !== null)) {
    const snapshot = isSnapshot && opened !== null ? since.versionIn(opened) : undefined;
    const shards = opened === null ? [] : shardsOf(opened, range);
    const versions = knownVersions(shards, snapshot);
    versions.catch(() => undefined); // The watch's `next` receives the rejection.
    return versions;
  }
  if (typeof since === 'string' || typeof since === 'number') {
    // A database that is still opening has one log: clusters are returned open.
    const shards = opened === null ? [0] : shardsOf(opened, range).map(({ shard }) => shard);
    const versions = versionsOf(`${since}`, shards);
    if (versions !== null) return versions;
  }
  const message =
    `since is ${String(since)}; give the position of a commit that a watch of this range had, or ` +
    'an open snapshot.';
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

async function knownVersions(
  shards: readonly WatchedShard[],
  snapshot: number | undefined,
): Promise<Versions> {
  const versions = new Map<number, number>();
  const asked = shards.map(async (one) => {
    const version = await one.versionAt(snapshot);
    if (version !== null) versions.set(one.shard, version);
  });
  await Promise.all(asked);
  return versions;
}
