/** The public types of collections. */
import type { AbstractSnapshot } from 'abstract-level';
import type {
  CommitTarget,
  Transactional,
  Watch,
  WithoutValues,
} from '../../api/database/index.ts';
import type {
  KeyPart,
  KeyPartType,
  SignalOptions,
  WriteConditions,
} from '../../api/level/index.ts';
import type { Lifetime } from '../../store/writes/index.ts';

/** A schema of zod, valibot, arktype or another library that follows https://standardschema.dev. */
export interface StandardSchema<Input, Output = Input> {
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

export type SchemaResult<T> =
  { readonly value: T; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

export interface SchemaIssue {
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
type ListElement<Value> = Value extends readonly (infer Element)[] | ReadonlySet<infer Element>
  ? Element
  : Value;

/** The fields and paths that sort, in any member of a union. Steps after the third are unchecked. */
type IndexField<T, Depth extends unknown[] = []> = T extends
  | IndexedValue
  | ReadonlyMap<unknown, unknown>
  ? never
  : Depth['length'] extends 3
    ? string
    :
        | FieldWith<T, IndexedValue>
        | {
            [Field in keyof T &
              string]: `${Field}.${unknown extends T[Field] ? string : IndexField<ListElement<T[Field]>, [...Depth, Field]>}`;
          }[keyof T & string];

type IndexPath<T> = FieldWith<T, IndexedValue> | IndexField<T>;
type IndexFields<T> = readonly [IndexPath<T>, ...IndexPath<T>[]];

/** Fields, or paths such as `contact.mail`. An array or a set matches by each of its elements. */
export type IndexDefinition<T> =
  | IndexFields<T>
  | {
      readonly fields: IndexFields<T>;
      readonly unique?: boolean;
      /**
       * Where a field sorts that is missing, null or an empty array. Without this it sorts last,
       * and the index leaves out a record whose first field is empty.
       */
      readonly nulls?: 'first' | 'last';
    };

type ValueAtPath<T, Path> = unknown extends T
  ? unknown
  : T extends unknown
    ? Path extends keyof T
      ? T[Path]
      : Path extends `${infer Field extends keyof T & string}.${infer Rest}`
        ? ValueAtPath<ListElement<T[Field]>, Rest>
        : never
    : never;

type PartOf<Value> = unknown extends Value ? KeyPart : NonNullable<ListElement<Value>>;

/** The values of the fields of a key or an index, as an array. */
export type PartsOf<T, Fields, Empty = never> = Fields extends { readonly fields: infer Listed }
  ? PartsOf<T, Listed, 'nulls' extends keyof Fields ? null : never>
  : { readonly [At in keyof Fields]: PartOf<ValueAtPath<T, Fields[At]>> | Empty };

export interface IndexProgress {
  readonly index: string;
  /** Records that the build has passed, also before an interruption. */
  readonly records: number;
}

export interface MigrationProgress {
  /** The number of the last migration. One pass applies all that a record lacks. */
  readonly migration: number;
  /** Records that the pass has reached, also before an interruption. */
  readonly records: number;
}

/**
 * A synchronous function from a stored record to its next shape, or values for the top-level fields
 * that a record lacks. Earlier releases of the program keep working beside `defaults`.
 */
export type Migration =
  // biome-ignore lint/suspicious/noExplicitAny: the program no longer has the type of old records
  | ((record: any) => object & { readonly then?: never })
  | { readonly defaults: Readonly<Record<string, unknown>> };

/** In a migration, `migrated` is the value that the field has so far; otherwise it is undefined. */
export type ComputedFields<T, Computed> = {
  readonly [Field in keyof Computed]: (record: T, migrated: never) => Computed[Field];
};

export type WithComputed<T, Computed> = [keyof Computed] extends [never] ? T : T & Computed;

/** A write may leave out the computed fields, also if the type of the schema has them. */
export type WithoutComputed<Input, Computed> = [keyof Computed & keyof Input] extends [never]
  ? Input
  : { [Field in keyof Input as Exclude<Field, keyof Computed>]: Input[Field] };

export interface CollectionOptions<T, Key, Indexes, Input, Computed = unknown>
  extends SignalOptions {
  /** Checks every write, and gives the type of the records. `typed<T>()` gives only the type. */
  readonly schema?: StandardSchema<Input, T>;
  /** The fields that identify a record, in the order of sorting. */
  readonly key: Key;
  /** Indexes by name. The store keeps one that is left out here, until `dropIndex`. */
  readonly indexes?: Indexes;
  /**
   * The types that a field of the key or an index accepts, beside those that it has had. Without
   * this, a field keeps the type of its first value.
   */
  readonly types?: Readonly<Record<string, readonly KeyPartType[]>>;
  /** Fields that every write sets. The schema and the functions get the record without them. */
  readonly computed?: ComputedFields<T, Computed>;
  /** Changes of the stored records, numbered from 1 without gaps. Each record gets each once. */
  readonly migrations?: Readonly<Record<number, Migration>>;
  /** Called while records are migrated. */
  readonly onMigration?: (progress: MigrationProgress) => void;
  /** Called while a new index is built. */
  readonly onProgress?: (progress: IndexProgress) => void;
}

/** A bound may have only the first fields: `lte: ['ada']` includes every key that begins so. */
export interface QueryBounds<Parts> {
  readonly prefix?: Partial<Parts>;
  /** The beginning of the string in the field that follows `prefix`. */
  readonly startsWith?: string | undefined;
  readonly gt?: Partial<Parts> | undefined;
  readonly gte?: Partial<Parts> | undefined;
  readonly lt?: Partial<Parts> | undefined;
  readonly lte?: Partial<Parts> | undefined;
}

export interface QueryOptions extends SignalOptions {
  /** Reads at this snapshot of the database. */
  readonly snapshot?: AbstractSnapshot | undefined;
}

export interface PageOptions<Parts, T = unknown> extends QueryBounds<Parts>, QueryOptions {
  readonly reverse?: boolean | undefined;
  /** From 1 to 10,000. Default 100. */
  readonly limit?: number | undefined;
  /** The `cursor` or `previous` of a page with the same prefix and direction. */
  readonly cursor?: string | null | undefined;
  /** Keeps the records for which this returns a truthy value. */
  readonly filter?: ((record: T) => unknown) | undefined;
  /** The most records to examine; the page may then be short. Default with a filter: 10,000. */
  readonly scanLimit?: number | undefined;
}

export interface QueryPage<T> {
  readonly records: T[];
  /** Leads to the next page; undefined on the last. */
  readonly cursor: string | undefined;
  /** Leads to the page before; absent on the first. */
  readonly previous?: string;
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

/** An operation of `db.commit`, beside its `collection`. */
export type RecordOperation<Key, Input> =
  | ({ readonly type: 'put'; readonly value: Input } & Omit<RecordWriteOptions, 'lease' | 'signal'>)
  | ({ readonly type: 'del'; readonly key: Key } & Pick<
      RecordWriteOptions,
      'ifVersion' | 'ifAbsent'
    >)
  | { readonly type: 'check'; readonly key: Key; readonly ifVersion: string }
  | { readonly type: 'check'; readonly key: Key; readonly ifAbsent: true };

/** Reads in the order of a key or an index. Each sees one point in time. */
export interface RecordQueries<T, Parts> {
  /** Rejects with THEMIS_CURSOR_INVALID for a cursor of another prefix. */
  page(options?: PageOptions<Parts, T>): Promise<QueryPage<T>>;
  /** All records of a range, at constant memory, for `for await`. */
  values(
    options?: Omit<PageOptions<Parts>, 'cursor' | 'limit' | 'filter' | 'scanLimit'>,
  ): AsyncGenerator<T, void>;
  /** Reads every key of the range, and also its records if the range spans an array's elements. */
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
  /** Writes all records or none. `hints.record` of a refusal is the index of the record at fault. */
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
  /** An `update` that also creates the record: without one, `change` gets undefined. */
  upsert(
    key: Key,
    change: (record: T | undefined) => Promise<Input> | Input,
    options?: RecordWriteOptions,
  ): Promise<T>;
  /** Resolves with whether there was such a record. */
  del(key: Key, options?: Omit<RecordWriteOptions, keyof Lifetime>): Promise<boolean>;
  /** Deletes a range or all records; resolves with their number. Atomic only in a transaction. */
  clear(options?: QueryBounds<Key> & SignalOptions): Promise<number>;
  /** The queries of an index. */
  by<Name extends keyof Indexes & string>(
    index: Name,
  ): CollectionIndex<T, PartsOf<T, Indexes[Name]>>;
}

export interface CollectionWatchOptions<Key> extends QueryBounds<Key>, SignalOptions {
  /** As for `db.watch`. */
  readonly since?: string | AbstractSnapshot;
  /** False delivers only keys. Default: true. */
  readonly values?: true;
}

/**
 * Records of one type, which the store finds by their key and by indexes. `Collection<Order>` takes
 * every collection of orders, and checks neither keys nor the names of indexes.
 */
export interface Collection<
  T,
  Key = readonly KeyPart[],
  Indexes = Record<string, IndexDefinition<T>>,
  Input = T,
> extends CollectionCalls<T, Key, Indexes, Input>,
    Transactional<CollectionCalls<T, Key, Indexes, Input>>,
    CommitTarget<RecordOperation<Key, Input>> {
  readonly name: string;
  /** The fields of the key. */
  readonly key: readonly string[];
  /** Yields the commits that change records of a range of keys. A migration marks its puts. */
  watch(options: WithoutValues<CollectionWatchOptions<Key>>): Watch<Key, undefined>;
  watch(options?: CollectionWatchOptions<Key>): Watch<Key, T>;
  /** Deletes an index from the store. Queries of it then fail with THEMIS_COLLECTION_CHANGED. */
  dropIndex(name: string): Promise<void>;
}
