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
import type { Sublevel } from './levels.js';
import type { KeyBounds } from './ranges.js';

/** The options of a scan of tuple keys, whose bounds may be the first elements of a key. */
export type TupleScanOptions<K, V> = K extends readonly unknown[]
  ? Omit<AbstractIteratorOptions<K, V>, keyof KeyBounds<K> | 'keyEncoding' | 'valueEncoding'> &
      KeyBounds<K> & { readonly keyEncoding?: undefined; readonly valueEncoding?: undefined }
  : never;

/** An operation with the types of the sublevel that it names, or else with `K` and `V`. */
export type LevelOperation<Named, K, V> = { readonly sublevel?: Named } & (Named extends Sublevel<
  infer SubK,
  infer SubV
>
  ? TypedOperation<SubK, SubV>
  : TypedOperation<K, V>);

type TypedOperation<K, V> =
  | Omit<AbstractBatchPutOperation<unknown, K, V>, 'sublevel'>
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
      options: TupleScanOptions<KDefault, VDefault>,
    ): AbstractIterator<this, KDefault, VDefault>;
    iterator<K = KDefault, V = VDefault>(
      options: AbstractIteratorOptions<K, V>,
    ): AbstractIterator<this, K, V>;
    keys(options: TupleScanOptions<KDefault, VDefault>): AbstractKeyIterator<this, KDefault>;
    keys<K = KDefault>(options: AbstractKeyIteratorOptions<K>): AbstractKeyIterator<this, K>;
    values(
      options: TupleScanOptions<KDefault, VDefault>,
    ): AbstractValueIterator<this, KDefault, VDefault>;
    values<K = KDefault, V = VDefault>(
      options: AbstractValueIteratorOptions<K, V>,
    ): AbstractValueIterator<this, K, V>;
    batch(operations: AbstractBatchOperation<this, KDefault, VDefault>[]): Promise<void>;
    batch<Levels extends readonly unknown[]>(
      operations: LevelOperations<Levels, KDefault, VDefault>,
      options?: AbstractBatchOptions<KDefault, VDefault>,
    ): Promise<void>;
    batch(): AbstractChainedBatch<this, KDefault, VDefault>;
  }
}
