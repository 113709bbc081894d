/** The options of reads, after the check of their names. */
import type { AbstractSnapshot } from 'abstract-level';
import type { Attempt } from '../../protocols/transaction/index.ts';
import { invalid } from '../../runtime/base/index.ts';
import type { ByteRange } from '../../storage/blob/index.ts';
import type { Lifetime, SourceOptions } from '../../store/writes/index.ts';
import type { BoundCheckOption } from './bound-types.ts';
import type { LevelEncodings } from './built-in-encodings.ts';
import type { WriteConditions } from './conditional-writes.ts';
import type { AnyLevel, KeyOptions } from './levels.ts';
import type { GivenRange } from './ranges.ts';
import type { SignalOptions } from './signals.ts';
import type { ThemisSnapshot } from './snapshot.ts';

/** An option of `getMany`: the caller does not need the values of one point in time. */
export const readsApart = Symbol('readsApart');

/** An option of iterators: see EntryTally. */
export const entryTally = Symbol('entryTally');

export interface ReadOptions extends SignalOptions, LevelEncodings {
  readonly [readsApart]?: boolean;
  /** The transaction that reads. */
  readonly transaction?: Attempt | undefined;
  /** An explicit snapshot; reads see its version. */
  readonly snapshot?: ThemisSnapshot | undefined;
  readonly sublevel?: unknown;
}

/** A byte range of a value, and the snapshot to read it from. */
export interface StreamOptions extends ByteRange, KeyOptions {
  readonly snapshot?: AbstractSnapshot;
}

export interface SnapshotKeyOptions extends KeyOptions {
  readonly snapshot: AbstractSnapshot;
}

export interface PutStreamOptions
  extends Lifetime,
    WriteConditions,
    SourceOptions,
    Omit<KeyOptions, 'signal'> {}

export interface ClearOptions extends GivenRange, ReadOptions, BoundCheckOption {
  readonly limit?: number;
}

export interface IteratorOptions extends GivenRange, ReadOptions {
  readonly [entryTally]?: EntryTally | undefined;
  readonly keys?: boolean;
  readonly values?: boolean;
  /** False: large values are not read, and are returned as undefined. Default true. */
  readonly largeValues?: boolean;
  /** True: an entry that expires has its expiry time as a third element. Default false. */
  readonly expiries?: boolean;
  readonly limit?: number;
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
 * it passes through transactions.
 */
export class EntryTally {
  /** Entries that were counted, and not returned. */
  unreturned = 0;
}
