/** Overloads that keep the types of a level where abstract-level's would infer others. */
import type {
  AbstractBatchDelOperation,
  AbstractBatchOperation,
  AbstractBatchPutOperation,
  AbstractChainedBatch,
  AbstractIterator,
  AbstractIteratorOptions,
  AbstractKeyIterator,
  AbstractValueIterator,
} from 'abstract-level';
import type { Sublevel } from './levels.ts';
import type { KeyBounds } from './ranges.ts';

/** The options of a scan of tuple keys, whose bounds may be the first elements of a key. */
export type TupleScanOptions<K, V> = K extends readonly unknown[]
  ? Omit<AbstractIteratorOptions<K, V>, keyof KeyBounds<K> | 'keyEncoding' | 'valueEncoding'> &
      KeyBounds<K> & { readonly keyEncoding?: undefined; readonly valueEncoding?: undefined }
  : never;

/** The options of a scan whose bounds may be absent. */
export type OptionalBounds<Options, K> = Omit<Options, 'gt' | 'gte' | 'lt' | 'lte'> & {
  readonly [Bound in 'gt' | 'gte' | 'lt' | 'lte']?: K | null | undefined;
};

/** The options of a scan that has the types of its level. An absent bound must not become `K`. */
type OwnScanOptions<K, V> =
  | TupleScanOptions<K, V>
  | (OptionalBounds<AbstractIteratorOptions<K, V>, never> & {
      readonly keyEncoding?: undefined;
      readonly valueEncoding?: undefined;
    });

/** Further values that a write takes if its level has bytes. */
export type OtherBytes<V> = V extends Uint8Array ? Uint8Array | ArrayBuffer : never;

// A union of levels has only the overloads that all share, so some take their types from `this`.
type KeyOf<Level> = Level extends Sublevel<infer K, infer _> ? K : never;
type ValueOf<Level> = Level extends Sublevel<infer _, infer V> ? V : never;
type ScanOf<Level> = OwnScanOptions<KeyOf<Level>, ValueOf<Level>>;

/** An operation with the types of the sublevel that it names, or else with `K` and `V`. */
export type LevelOperation<Named, K, V> = { readonly sublevel?: Named } & (Named extends Sublevel<
  infer SubK,
  infer SubV
>
  ? TypedOperation<SubK, SubV>
  : TypedOperation<K, V>);

type TypedOperation<K, V> =
  | Omit<AbstractBatchPutOperation<unknown, K, V | OtherBytes<V>>, 'sublevel'>
  | Omit<AbstractBatchDelOperation<unknown, K>, 'sublevel'>;

type EachOperation<Levels extends readonly unknown[], K, V> = {
  [At in keyof Levels]: LevelOperation<Levels[At], K, V>;
};

/** The operations of a batch over several sublevels. */
export type LevelOperations<Levels extends readonly unknown[], K, V> = readonly [
  ...EachOperation<Levels, K, V>,
];

// Calls try merged overloads first, and `Parameters` and `ReturnType` take the last of them. So
// abstract-level's own are repeated where they must keep that place.
declare module 'abstract-level' {
  interface AbstractLevel<TFormat, KDefault, VDefault> {
    iterator(
      options: OwnScanOptions<KDefault, VDefault>,
    ): AbstractIterator<this, KDefault, VDefault>;
    iterator<K = KDefault, V = VDefault>(
      options: OptionalBounds<AbstractIteratorOptions<K, V>, K>,
    ): AbstractIterator<this, K, V>;
    iterator<L>(this: L, options: ScanOf<L>): AbstractIterator<L, KeyOf<L>, ValueOf<L>>;
    iterator<K = KDefault, V = VDefault>(
      options: AbstractIteratorOptions<K, V>,
    ): AbstractIterator<this, K, V>;
    keys(options: OwnScanOptions<KDefault, VDefault>): AbstractKeyIterator<this, KDefault>;
    keys<K = KDefault>(
      options: OptionalBounds<AbstractKeyIteratorOptions<K>, K>,
    ): AbstractKeyIterator<this, K>;
    keys<L>(this: L, options: ScanOf<L>): AbstractKeyIterator<L, KeyOf<L>>;
    keys<K = KDefault>(options: AbstractKeyIteratorOptions<K>): AbstractKeyIterator<this, K>;
    values(
      options: OwnScanOptions<KDefault, VDefault>,
    ): AbstractValueIterator<this, KDefault, VDefault>;
    values<K = KDefault, V = VDefault>(
      options: OptionalBounds<AbstractValueIteratorOptions<K, V>, K>,
    ): AbstractValueIterator<this, K, V>;
    values<L>(this: L, options: ScanOf<L>): AbstractValueIterator<L, KeyOf<L>, ValueOf<L>>;
    values<K = KDefault, V = VDefault>(
      options: AbstractValueIteratorOptions<K, V>,
    ): AbstractValueIterator<this, K, V>;
    clear<L>(this: L, options: AbstractClearOptions<KeyOf<L>>): Promise<void>;
    clear<K = KDefault>(options: AbstractClearOptions<K>): Promise<void>;
    put(key: KDefault, value: OtherBytes<VDefault>): Promise<void>;
    put(key: KDefault, value: VDefault): Promise<void>;
    put<K = KDefault, V = VDefault>(
      key: K,
      value: V,
      options: AbstractPutOptions<K, V>,
    ): Promise<void>;
    batch(operations: AbstractBatchOperation<this, KDefault, VDefault>[]): Promise<void>;
    batch<Levels extends readonly unknown[]>(
      operations: LevelOperations<Levels, KDefault, VDefault>,
      options?: AbstractBatchOptions<KDefault, VDefault>,
    ): Promise<void>;
    batch(): AbstractChainedBatch<this, KDefault, VDefault>;
  }
}
