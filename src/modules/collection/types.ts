/** The public types of collections. */
import type { AbstractSnapshot } from 'abstract-level';
import type { Transactional, Watch } from '../../api/database/index.js';
import type { KeyPart, SignalOptions, WriteConditions } from '../../api/level/index.js';
import type { Lifetime } from '../../store/writes/index.js';

/** A schema of zod, valibot, arktype or another library that follows https://standardschema.dev. */
export interface StandardSchema<Input, Output = Input> {
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

export type SchemaResult<T> =
  | { readonly value: T; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

type FieldWith<T, Value> = string &
  {
    [Field in keyof T]-?: unknown extends T[Field] ? Field : T[Field] extends Value ? Field : never;
  }[keyof T];

/** Fields that every record has. */
export type KeyFields<T> = readonly [FieldWith<T, KeyPart>, ...FieldWith<T, KeyPart>[]];

type IndexedValue = KeyPart | readonly KeyPart[] | ReadonlySet<KeyPart> | null | undefined;
type IndexFields<T> = readonly [FieldWith<T, IndexedValue>, ...FieldWith<T, IndexedValue>[]];

/** An array or a set has an entry for each element. A missing or null field has none. */
export type IndexDefinition<T> =
  | IndexFields<T>
  | { readonly fields: IndexFields<T>; readonly unique?: boolean };

type PartOf<Value> = unknown extends Value
  ? KeyPart
  : Value extends readonly (infer Element)[] | ReadonlySet<infer Element>
    ? Element
    : NonNullable<Value>;

/** The values of the fields of a key or an index, as an array. */
export type PartsOf<T, Fields> = Fields extends { readonly fields: infer Listed }
  ? PartsOf<T, Listed>
  : { readonly [At in keyof Fields]: PartOf<T[Fields[At] & keyof T]> };

export interface IndexProgress {
  readonly index: string;
  /** Records that the build has passed, also before an interruption. */
  readonly records: number;
}

export interface CollectionOptions<T, Key, Indexes, Input> extends SignalOptions {
  /** Checks every write, and gives the type of the records. `typed<T>()` gives only the type. */
  readonly schema?: StandardSchema<Input, T>;
  /** The fields that identify a record, in the order of sorting. */
  readonly key: Key;
  /** Indexes by name. The store keeps one that is left out here, until `dropIndex`. */
  readonly indexes?: Indexes;
  /** Called while a new index is built. */
  readonly onProgress?: (progress: IndexProgress) => void;
}

/** A bound may have only the first fields: `lte: ['ada']` includes every key that begins so. */
export interface QueryBounds<Parts> {
  readonly prefix?: Partial<Parts>;
  readonly gt?: Partial<Parts> | undefined;
  readonly gte?: Partial<Parts> | undefined;
  readonly lt?: Partial<Parts> | undefined;
  readonly lte?: Partial<Parts> | undefined;
}

export interface QueryOptions extends SignalOptions {
  /** Reads at this snapshot of the database. */
  readonly snapshot?: AbstractSnapshot | undefined;
}

export interface PageOptions<Parts> extends QueryBounds<Parts>, QueryOptions {
  readonly reverse?: boolean | undefined;
  /** From 1 to 10,000. Default 100. */
  readonly limit?: number | undefined;
  /** The cursor of the page before, which had the same bounds and direction. */
  readonly cursor?: string | undefined;
}

export interface QueryPage<T> {
  readonly records: T[];
  /** Leads to the next page; undefined on the last. */
  readonly cursor: string | undefined;
}

export interface RecordEntry<T> {
  readonly record: T | undefined;
  /** For `ifVersion`. An absent record has a version, too. */
  readonly version: string;
  readonly expiresMs: number | undefined;
}

export interface RecordWriteOptions
  extends Lifetime,
    SignalOptions,
    Pick<WriteConditions, 'lease'> {
  /** Writes only if the record is as `getEntry` found it, or as `put` left it. */
  readonly ifVersion?: string;
  /** Writes only if no record has the key. */
  readonly ifAbsent?: boolean | undefined;
}

/** Reads in the order of a key or an index. Each sees one point in time. */
export interface RecordQueries<T, Parts> {
  /** Rejects with THEMIS_CURSOR_INVALID for a cursor of another range. */
  page(options?: PageOptions<Parts>): Promise<QueryPage<T>>;
  /** All records of a range, at constant memory, for `for await`. */
  values(options?: Omit<PageOptions<Parts>, 'cursor' | 'limit'>): AsyncGenerator<T, void>;
  /** Reads every key of the range. */
  count(options?: QueryBounds<Parts> & QueryOptions): Promise<number>;
}

export interface CollectionIndex<T, Parts> extends RecordQueries<T, Parts> {
  /** The first record with these values: in a unique index, the only one. */
  get(parts: Parts, options?: QueryOptions): Promise<T | undefined>;
}

/** The calls of a collection, and of `tx.in(collection)`. */
export interface CollectionCalls<T, Key, Indexes, Input = T> extends RecordQueries<T, Key> {
  get(key: Key, options?: QueryOptions): Promise<T | undefined>;
  getMany(keys: readonly Key[], options?: QueryOptions): Promise<(T | undefined)[]>;
  /** A record with its version and the time when it expires. */
  getEntry(key: Key, options?: SignalOptions): Promise<RecordEntry<T>>;
  /**
   * Adds or replaces a record, and resolves with its version.
   *
   * Errors: THEMIS_RECORD_INVALID, THEMIS_UNIQUE_CONFLICT, THEMIS_VERSION_CONFLICT.
   */
  put(record: Input, options?: RecordWriteOptions): Promise<string>;
  /** Writes all records or none. */
  putMany(
    records: readonly Input[],
    options?: Omit<RecordWriteOptions, 'ifVersion'>,
  ): Promise<void>;
  /**
   * Replaces a record by the result of `change`, and resolves with it. Without such a record it
   * resolves with undefined, and calls nothing. The record keeps its key and its expiry.
   */
  update(
    key: Key,
    change: (record: T) => Promise<Input> | Input,
    options?: RecordWriteOptions,
  ): Promise<T | undefined>;
  /** Resolves with whether there was such a record. */
  del(key: Key, options?: Omit<RecordWriteOptions, keyof Lifetime>): Promise<boolean>;
  /** Deletes a range of keys, or all records. Only in a transaction is that atomic. */
  clear(options?: QueryBounds<Key> & SignalOptions): Promise<void>;
  /** The queries of an index. */
  by<Name extends keyof Indexes & string>(
    index: Name,
  ): CollectionIndex<T, PartsOf<T, Indexes[Name]>>;
}

export interface CollectionWatchOptions<Key> extends QueryBounds<Key>, SignalOptions {
  /** As for `db.watch`. */
  readonly since?: string | AbstractSnapshot;
}

/** Records of one type, which the store finds by their key and by indexes. */
export interface Collection<T, Key, Indexes = object, Input = T>
  extends CollectionCalls<T, Key, Indexes, Input>,
    Transactional<CollectionCalls<T, Key, Indexes, Input>> {
  readonly name: string;
  /** Yields the commits that change records of a range of keys. */
  watch(options?: CollectionWatchOptions<Key>): Watch<Key, T>;
  /** Deletes an index from the store. Queries of it then fail with THEMIS_COLLECTION_CHANGED. */
  dropIndex(name: string): Promise<void>;
}
