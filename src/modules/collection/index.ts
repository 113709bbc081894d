/**
 * collection: typed records with indexes that change in the same commit.
 * Invariants: every write reads the stored definition in its transaction, so each index that is
 * ready has exactly the entries of the records, whichever release of a program wrote them.
 */
export { openCollection } from './collection.ts';
export { readDefinitions, unfinishedPasses } from './definition.ts';
export { fieldValues, mapElements, mapField } from './field-paths.ts';
export { sortedType, storedTypes } from './field-types.ts';
export { findCollections, placeOf, prefixOfApplication, recordJson } from './inspect.ts';
export { checkStorable, keyParts, keyText } from './layout.ts';
export { listCollections } from './listing.ts';
export { Themis, typed } from './method.ts';
export type {
  Collection,
  CollectionCalls,
  CollectionIndex,
  CollectionOptions,
  CollectionWatchOptions,
  ComputedFields,
  IndexDefinition,
  IndexProgress,
  KeyFields,
  Migration,
  MigrationProgress,
  PageOptions,
  PartsOf,
  QueryBounds,
  QueryOptions,
  QueryPage,
  RecordEntry,
  RecordOperation,
  RecordQueries,
  RecordWriteOptions,
  StandardSchema,
  WithComputed,
  WithoutComputed,
} from './types.ts';
export {
  type ExportedDefinition,
  UntypedCollection,
  type UntypedQuery,
  type UntypedRecord,
} from './untyped-collection.ts';
