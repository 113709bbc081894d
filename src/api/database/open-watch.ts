/** Builds a watch from the options of `db.watch`: encodings, range and start. */
import type { AbstractLevel, AbstractSnapshot } from 'abstract-level';
import { isThemisError, unpoolFields } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import {
  type CommitStream,
  positionInvalid,
  readPosition,
  type WatchSince,
} from '../../store/watch/index.ts';
import {
  type AnyLevel,
  bytesOf,
  checkSignal,
  type KeyBounds,
  levelRange,
  needsNoHistory,
  type SignalOptions,
  type Sublevel,
  storedRange,
  ThemisSnapshot,
} from '../level/index.ts';
import { type PutDecoder, Watch } from './watch.ts';

/** An internal option of `watch`: a PutDecoder, which replaces the encoding of values. */
export const putDecoder = Symbol('putDecoder');
/** An internal option of `watch`: a function that may refuse the start, and each commit. */
export const watchCheck = Symbol('watchCheck');

type WatchedLevel<K, V> = AbstractLevel<Uint8Array, K, V>;

interface WatchRange<K> extends KeyBounds<K>, SignalOptions {
  /** Default: those of the level. */
  readonly keyEncoding?: string;
  readonly valueEncoding?: string;
  /**
   * Begins after the commit of this position (or version, in a range of one shard), or after this
   * snapshot. Default: with the next commit.
   */
  readonly since?: string | number | AbstractSnapshot;
  /**
   * Demands one order of all commits, and whole transactions. With several shards only a sublevel
   * whose name is in braces has that; other ranges are refused with THEMIS_ACROSS_SHARDS.
   */
  readonly ordered?: boolean;
  /** False delivers only keys, and reads no large value. Default: true. */
  readonly values?: boolean;
}

/** The options of a watch that delivers only keys. */
export type WithoutValues<Options> = Omit<Options, 'values'> & { readonly values: false };

export interface WatchOptions<K = string> extends WatchRange<K> {
  /** False delivers only keys. Default: true. */
  readonly values?: true;
  readonly sublevel?: undefined;
}

export interface SublevelWatchOptions<K, V> extends WatchRange<K> {
  readonly values?: true;
  /** Watches this sublevel, in its encodings and without its prefix. */
  readonly sublevel: Sublevel<K, V>;
}

export interface WatchedDatabase {
  /** Null while it is not open. */
  readonly opened: PublicStore | null;
  /** Waits while the database opens; null when it is closed. */
  readonly open: () => Promise<PublicStore | null>;
}

/** Throws THEMIS_CONFIG_INVALID, THEMIS_ABORTED, THEMIS_READ_ONLY and THEMIS_ACROSS_SHARDS. */
export function openWatch<K, V>(
  level: WatchedLevel<K, V>,
  { opened, open }: WatchedDatabase,
  options: WatchRange<K> & {
    readonly [putDecoder]?: PutDecoder<V>;
    readonly [watchCheck]?: () => Promise<void>;
    readonly [needsNoHistory]?: boolean;
  },
): Watch<K, V> {
  checkSignal(options.signal);
  const prefixBytes = bytesOf(level.prefixKey(Buffer.alloc(0), 'buffer')).length;
  const { boundCheck, ...bounds } = levelRange(level as AnyLevel, options);
  const range = unpoolFields({ ...storedRange(level as AnyLevel, bounds) });
  const keys = level.keyEncoding(options.keyEncoding as 'utf8');
  const values = level.valueEncoding(options.valueEncoding as 'utf8');
  const decodePut = options[putDecoder] ?? ((stored) => ({ value: values.decode(stored) as V }));
  const hasValues = options.values !== false;
  const since: WatchSince = {
    ...sinceOf(options.since, opened),
    isOrdered: Boolean(options.ordered),
    largeBytesMax: hasValues ? limits.watchCommitBytesMax : undefined,
    needsNoHistory: options[needsNoHistory] === true,
  };
  const check = options[watchCheck];
  const streamOf = (store: PublicStore) => {
    const stream = store.watches.open(range, since);
    const checking = boundCheck?.(store) ?? check?.();
    return checking === undefined ? stream : streamAfter(checking, stream);
  };
  const deferred = () => open().then((store) => store && streamOf(store));
  return new Watch<K, V>({
    stream: opened === null ? deferred() : streamOf(opened),
    decodeKey: (key) => keys.decode(key.subarray(prefixBytes)) as K,
    decodePut: hasValues ? decodePut : null,
    check: check && (() => check().catch(throwRefusal)),
    signal: options.signal,
    level,
  });
}

/** A watch outlasts an outage, so only a refusal ends it, and not a check that could not read. */
function throwRefusal(error: unknown): void {
  const refusals = ['THEMIS_CONFIG_INVALID', 'THEMIS_COLLECTION_CHANGED'];
  if (isThemisError(error) && refusals.includes(error.code)) throw error;
}

async function streamAfter(checking: Promise<void>, stream: CommitStream): Promise<CommitStream> {
  await checking.catch(throwRefusal).catch((error: unknown) => {
    stream.close();
    throw error;
  });
  return stream;
}

/** Throws THEMIS_CONFIG_INVALID. */
function sinceOf(since: WatchRange<unknown>['since'], opened: PublicStore | null): WatchSince {
  if (since === undefined) return {};
  if (since instanceof ThemisSnapshot && opened !== null) {
    return { snapshot: since.versionIn(opened) };
  }
  const isText = typeof since === 'string' || typeof since === 'number';
  if (isText && readPosition(`${since}`, null) !== null) return { position: `${since}` };
  throw positionInvalid(since);
}
