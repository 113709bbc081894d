/** Builds a watch from the options of `db.watch`: encodings, range and start. */
import type { AbstractLevel, AbstractSnapshot } from 'abstract-level';
import { type KeyRange, ownRange } from '../../storage/state/index.js';
import {
  type PublicStore,
  positionInvalid,
  readPosition,
  type WatchSince,
} from '../../store/contract/index.js';
import {
  type AnyLevel,
  bytesOf,
  checkSignal,
  refuseSnapshot,
  type SignalOptions,
  type Sublevel,
  storedKey,
  ThemisSnapshot,
} from '../level/index.js';
import { Watch } from './watch.js';

type WatchedLevel<K, V> = AbstractLevel<Uint8Array, K, V>;

interface WatchRange<K> extends SignalOptions {
  /** Default: those of the level. */
  readonly keyEncoding?: string;
  readonly valueEncoding?: string;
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

type WatchedStore = Pick<PublicStore, 'watches'>;

export interface WatchedDatabase {
  /** Null while it is not open. */
  readonly opened: WatchedStore | null;
  /** Waits while the database opens; null when it is closed. */
  readonly open: () => Promise<WatchedStore | null>;
}

/** Throws THEMIS_CONFIG_INVALID and THEMIS_ABORTED. */
export function openWatch<K, V>(
  level: WatchedLevel<K, V>,
  { opened, open }: WatchedDatabase,
  options: WatchRange<K>,
): Watch<K, V> {
  checkSignal(options.signal);
  refuseSnapshot('watch', options, 'give it as since');
  const prefix = bytesOf(level.prefixKey(Buffer.alloc(0), 'buffer'));
  const range = encodedRange(level, prefix, options);
  const keys = level.keyEncoding(options.keyEncoding as 'utf8');
  const values = level.valueEncoding(options.valueEncoding as 'utf8');
  const since = sinceOf(options.since, opened);
  const deferred = async () => (await open())?.watches.open(range, since) ?? null;
  return new Watch<K, V>({
    stream: opened?.watches.open(range, since) ?? deferred(),
    decodeKey: (key) => keys.decode(key.subarray(prefix.length)) as K,
    decodeValue: (value) => values.decode(value) as V,
    signal: options.signal,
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
  const bound = (key: K | undefined): Uint8Array | undefined =>
    key === undefined ? undefined : storedKey(level as AnyLevel, key, options.keyEncoding);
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

/** Throws THEMIS_CONFIG_INVALID. */
function sinceOf(since: WatchRange<unknown>['since'], opened: WatchedStore | null): WatchSince {
  if (since === undefined) return {};
  if (since instanceof ThemisSnapshot && opened !== null) {
    return { snapshot: since.versionIn(opened) };
  }
  const isText = typeof since === 'string' || typeof since === 'number';
  if (isText && readPosition(`${since}`, null) !== null) return { position: `${since}` };
  throw positionInvalid(since);
}
