/** Adds `db.collection` to the class of databases. The rest of this folder loads at its first call. */
import { Themis } from '../../api/database/index.js';
import type {
  Collection,
  CollectionOptions,
  IndexDefinition,
  KeyFields,
  PartsOf,
  StandardSchema,
} from './types.js';

declare module '../../api/database/themis.js' {
  interface Themis<K, V> {
    /**
     * Opens or creates a collection, and resolves when its indexes are built. A new index on
     * existing records is built beside writes, and the build resumes after a crash.
     *
     * Errors: THEMIS_COLLECTION_CHANGED if the stored key or an index of that name has other
     * fields; THEMIS_UNIQUE_CONFLICT and THEMIS_RECORD_INVALID if records do not fit a new index.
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
      const Indexes extends Record<string, IndexDefinition<T>> = Record<string, IndexDefinition<T>>,
      Input = T,
    >(
      name: string,
      options: CollectionOptions<T, Key, Indexes, Input>,
    ): Promise<Collection<T, PartsOf<T, Key>, Indexes, Input>>;
  }
}

async function collection(this: Themis, name: string, options: never): Promise<unknown> {
  return (await import('./collection.js')).openCollection(this, name, options);
}

Object.defineProperty(Themis.prototype, 'collection', {
  value: collection,
  writable: true,
  configurable: true,
});

export { Themis };

/**
 * A schema that checks nothing, and only gives a collection the type of its records. TypeScript
 * infers either all type arguments or none, so `collection<Order>` would lose those of the key.
 */
export function typed<T extends object>(): StandardSchema<T> {
  return { '~standard': { validate: (value) => ({ value: value as T }) } };
}
