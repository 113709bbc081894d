/**
 * The collection into which an import stores. Invariant: neither the store nor the collection is
 * created before there is a record that the collection can take, or a whole export.
 */
import type { Themis } from '../../../api/database/index.ts';
import {
  checkStorable,
  type ExportedDefinition,
  UntypedCollection,
} from '../../../modules/collection/index.ts';
import { ThemisError, usageError } from '../../../runtime/base/index.ts';
import { expiryOf } from '../../../store/writes/index.ts';
import type { CliContext } from '../common/command.ts';
import { lacksStore } from '../common/with-store.ts';
import type { ImportedRecord } from './import-batches.ts';
import { checkWritable, noCollection } from './named-collection.ts';
import { SortedTypes } from './sorted-types.ts';

export interface OpenTarget {
  readonly kind: 'open';
  readonly collection: UntypedCollection;
  readonly sortedTypes: SortedTypes;
}

export interface PlannedTarget {
  readonly kind: 'planned';
  readonly definition: ExportedDefinition;
}

export type ImportTarget = OpenTarget | PlannedTarget;

export interface TargetAccess {
  readonly context: CliContext;
  /** Creates a missing store. */
  readonly openStore: () => Promise<Themis>;
}

/** The target of records that come without a definition. Throws THEMIS_KEY_NOT_FOUND. */
export async function findTarget({ context, openStore }: TargetAccess): Promise<ImportTarget> {
  const [name = ''] = context.words;
  const key = context.settings.list('keyFields');
  const collection = lacksStore(context)
    ? null
    : await UntypedCollection.find(await openStore(), name, context);
  if (collection === null && key.length > 0) return { kind: 'planned', definition: { key } };
  if (collection === null) throw noCollection(name, 'create it with --key-fields');
  checkKeyFields(context, collection.definition.key);
  checkWritable(context, collection);
  return { kind: 'open', collection, sortedTypes: new SortedTypes(collection) };
}

/** The target of an export. Throws THEMIS_USAGE. */
export function plannedTarget(context: CliContext, definition: ExportedDefinition): PlannedTarget {
  if (!Array.isArray(definition?.key)) throw usageError('the $collection of the export has no key');
  checkKeyFields(context, definition.key);
  return { kind: 'planned', definition };
}

/** Creates the collection, or adds the indexes that it lacks. */
export async function createTarget(
  { context, openStore }: TargetAccess,
  { definition }: PlannedTarget,
): Promise<OpenTarget> {
  const [store, name] = [await openStore(), String(context.words[0])];
  const collection = await UntypedCollection.ensure(store, name, definition, context);
  // The definition of `collection` lacks the indexes that were just added.
  const indexed = (await UntypedCollection.find(store, name, context)) ?? collection;
  return { kind: 'open', collection, sortedTypes: new SortedTypes(indexed) };
}

/** Throws for a record that a new collection would refuse. */
export function checkFirstRecord(
  { environment }: CliContext,
  { definition: { key } }: PlannedTarget,
  { record, expiresMs }: ImportedRecord,
): void {
  const lacking = key.find((field) => !Object.hasOwn(record, field) || record[field] === null);
  if (lacking !== undefined) {
    const fields = Object.keys(record).slice(0, 20).join(', ') || 'none';
    const why = `has no value in ${lacking}, a field of the key; its fields are ${fields}`;
    throw new ThemisError('THEMIS_RECORD_INVALID', `the record ${why}`);
  }
  checkStorable(key, record);
  expiryOf({ expiresMs }, environment.clock);
}

function checkKeyFields({ settings, words }: CliContext, key: readonly string[]): void {
  const given = settings.list('keyFields').join(', ');
  const stored = key.join(', ');
  if (given !== '' && given !== stored)
    throw usageError(`${words[0]} has the key ${stored}, not ${given}`);
}
