/** Adds the calls for collections to the class of databases. The rest of this folder loads on demand. */
import { Themis } from '../../api/database/index.ts';
import type { SignalOptions } from '../../api/level/index.ts';
import type {
  Collection,
  CollectionOptions,
  IndexDefinition,
  KeyFields,
  PartsOf,
  StandardSchema,
  WithComputed,
  WithoutComputed,
} from './types.ts';
import { uncheckedSchema } from './unchecked-schema.ts';

declare module '../../api/database/themis.ts' {
  interface Themis<K, V> {
    /**
     * Opens or creates a collection, and resolves when its records are migrated and its indexes
     * are built. It first rehearses that on all records, and changes nothing if one of them fails.
     * With `dryRun: true` it runs only the rehearsal, and resolves with undefined.
     *
     * Errors: THEMIS_COLLECTION_CHANGED if the stored key, index or migration differs, or the
     * program lacks a migration; THEMIS_UNIQUE_CONFLICT and THEMIS_RECORD_INVALID if records fail
     * the rehearsal, with their keys in `hints.keys`.
     *
     * @example
     * const orders = await db.collection('orders', {
     *   schema: typed<Order>(),
     *   key: ['id'],
     *   indexes: { byCustomer: ['customer', 'placed'] },
     * });
     */
    collection<
      T extends object = Record<string, unknown>,
      const Key extends KeyFields<T> = KeyFields<T>,
      const Indexes extends Record<
        string,
        IndexDefinition<T> | IndexDefinition<WithComputed<T, Record<Names, unknown>>>
      > = Record<string, IndexDefinition<T>>,
      Input = T,
      Computed = unknown,
      // The compiler checks the indexes before it infers the results of functions.
      Names extends string = never,
      DryRun extends boolean = false,
    >(
      name: string,
      options: CollectionOptions<T, Key, Indexes, Input, Computed> & {
        readonly computed?: Record<Names, unknown>;
        readonly dryRun?: DryRun;
      },
    ): Promise<
      DryRun extends true
        ? undefined
        : Collection<
            WithComputed<T, Computed>,
            PartsOf<T, Key>,
            Indexes,
            WithoutComputed<Input, Computed>
          >
    >;

    /**
     * Deletes a collection with its records and indexes, and resolves with whether it existed. Its
     * writes fail at once. After a crash, this call or `collection` finishes the drop.
     */
    dropCollection(name: string, options?: SignalOptions): Promise<boolean>;
  }
}

async function collection(this: Themis, name: string, options: never): Promise<unknown> {
  return (await import('./collection.ts')).openCollection(this, name, options);
}

async function dropCollection(this: Themis, name: string, options: never): Promise<boolean> {
  return (await import('./drops.ts')).dropCollection(this, name, options);
}

Object.defineProperties(Themis.prototype, {
  collection: { value: collection, writable: true, configurable: true },
  dropCollection: { value: dropCollection, writable: true, configurable: true },
});

export { Themis };

/**
 * A schema that checks nothing, and only gives a collection the type of its records. TypeScript
 * infers either all type arguments or none, so `collection<Order>` would lose those of the key.
 */
export function typed<T extends object>(): StandardSchema<T> {
  return uncheckedSchema as StandardSchema<T>;
}
