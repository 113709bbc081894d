/** The options that abstract-level passes to the private API, after it encoded keys and ranges. */
import type { AbstractSnapshot } from 'abstract-level';
import type { Attempt } from '../../protocols/transaction/index.js';
import { invalid, type KeyRange } from '../../runtime/base/index.js';
import type { ByteRange } from '../../storage/blob/index.js';
import type { Lifetime, SourceOptions } from '../../store/writes/index.js';
import type { BoundCheckOption } from './bound-types.js';
import type { FormOptions } from './entry-form.js';
import type { AnyLevel, KeyOptions } from './levels.js';
import type { SignalOptions } from './signals.js';
import { ThemisSnapshot } from './snapshot.js';

/** An option of `getMany`: the caller does not need the values of one point in time. */
export const readsApart = Symbol('readsApart');

/** Option of `get`: this function reads the stored key, in place of the store's `get`. */
export const readsBy = Symbol('readsBy');

export interface ReadOptions extends SignalOptions {
  readonly [readsApart]?: boolean;
  readonly [readsBy]?: (key: Uint8Array) => Promise<Buffer | undefined>;
  /** The transaction that reads. */
  readonly transaction?: Attempt;
  /** An explicit snapshot; reads see its version. */
  readonly snapshot?: AbstractSnapshot & {
    versionIn(store: object): number;
    readonly sinceMs: number;
  };
}

/** A byte range of a value, and the snapshot to read it from. */
export interface StreamOptions extends ByteRange, ReadOptions, KeyOptions {}

export interface PutStreamOptions extends Lifetime, SourceOptions, Omit<KeyOptions, 'signal'> {}

export interface ClearOptions extends KeyRange, ReadOptions, BoundCheckOption {
  readonly limit?: number;
}

export interface IteratorOptions extends KeyRange, ReadOptions, FormOptions, BoundCheckOption {
  readonly tally?: EntryTally | undefined;
  readonly keys: boolean;
  readonly values: boolean;
  /** False: large values are not read, and are returned as undefined. Default true. */
  readonly largeValues?: boolean;
  /** True: an entry that expires has its expiry time as a third element. Default false. */
  readonly expiries?: boolean;
  readonly limit?: number;
}

/** For reads that abstract-level does not check. Throws LEVEL_SNAPSHOT_NOT_OPEN. */
export function openVersion(snapshot: ReadOptions['snapshot'], store: object): number | undefined {
  if (snapshot === undefined || snapshot === null) return undefined;
  if (!(snapshot instanceof ThemisSnapshot)) {
    throw invalid('snapshot is none; give one of db.snapshot().');
  }
  snapshot.ref();
  snapshot.unref();
  return snapshot.versionIn(store);
}

/** Encodings that store text and bytes unchanged. */
const rawEncodings: ReadonlySet<string> = new Set(['utf8', 'buffer', 'view']);

/** A stream carries the stored bytes. Throws THEMIS_CONFIG_INVALID for an encoding to apply. */
export function checkStreamEncoding(level: AnyLevel, options: object): void {
  const encoding = level.valueEncoding(Reflect.get(options, 'valueEncoding') as 'utf8');
  if (encoding === level.valueEncoding() || rawEncodings.has(encoding.commonName)) return;
  const message = `valueEncoding is ${encoding.commonName}; a stream carries the stored bytes. Leave it out.`;
  throw invalid(message);
}

/**
 * An option that makes an iterator count: `nextv` returns one entry in place of many. As an option,
 * it passes through sublevels, transactions and a deferred open.
 */
export class EntryTally {
  /** Entries that were counted, and not returned. */
  unreturned = 0;
}
