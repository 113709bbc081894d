/**
 * collection: typed records with indexes that change in the same commit.
 * Invariants: every write reads the stored definition in its transaction, so each index that is
 * ready has exactly the entries of the records, whichever release of a program wrote them.
 */
export { openCollection } from './collection.js';
export { readDefinitions, unfinishedPasses } from './definition.js';
export { fieldValues, mapElements, mapField } from './field-paths.js';
export { sortedType, storedTypes } from './field-types.js';
export { findCollections, placeOf, prefixOfApplication, recordJson } from './inspect.js';
export { checkStorable, keyParts, keyText } from './layout.js';
export { listCollections } from './listing.js';
export { Themis, typed } from './method.js';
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
  KeyPartType,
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
} from './types.js';
export {
  type ExportedDefinition,
  UntypedCollection,
  type UntypedQuery,
  type UntypedRecord,
} from './untyped-collection.js';
