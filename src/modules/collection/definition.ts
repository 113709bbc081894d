/** The definition of a collection, as a program gives it and as the store keeps it. */
import { randomUUID } from 'node:crypto';
import type { Themis, Transaction } from '../../api/database/index.ts';
import { shown } from '../../api/level/index.ts';
import { bufferOf, invalid, must, ThemisError, unpooled } from '../../runtime/base/index.ts';
import type { QueryCondition } from '../../storage/state/index.ts';
import { checkName, optionsAmong } from '../common/index.ts';
import { isPath } from './field-paths.ts';
import {
  asBuffers,
  type CollectionLayout,
  definitionsPrefix,
  type IndexShape,
  lacksMigration,
  nullOrderOf,
  storedNameOf,
} from './layout.ts';
import type { Revisions } from './record-shape.ts';

/** Collections give their encodings with each call, whichever the database has. */
export type ByteDatabase = Themis<Buffer, Buffer>;
export type ByteTransaction = Transaction<Buffer, Buffer>;
export type CollectionReader = ByteDatabase | ByteTransaction;

export interface StoredIndex extends IndexShape {
  /** Tells the index from an earlier one of its name. It is random, and seals the index's cursors. A successor's begins with the earlier id and `$`. */
  readonly id: string;
  /** Writes keep an index from `building` on, queries need `ready`, and neither uses `dropping`. */
  readonly state: 'building' | 'ready' | 'dropping';
}

/** The migrations and computed fields of the newest program that has opened the collection. */
export interface StoredShape extends Revisions {
  /** Every record has at least this revision. Below `revision`, a migration is unfinished. */
  readonly migrated: number;
  /** The defaults of each migration after `oldest`, as CBOR in base64. */
  readonly defaults: readonly string[];
  readonly computed: readonly string[];
  /** A hash of the source of each computed field (formulas.ts). Up to 0.6.0 there were none. */
  readonly formulas?: Readonly<Record<string, string>> | undefined;
  /** Describes the migrations up to `oldest`, by number. Absent if none were recorded. */
  readonly signatures?: Readonly<Record<number, string>> | undefined;
}

export interface StoredDefinition {
  readonly format: number;
  /**
   * Tells the collection from an earlier one of its name. Only its creation sets this. The
   * previous release sets neither this nor `secret`, and drops both when it changes the definition.
   */
  readonly id?: string | undefined;
  /** Seals the cursors in the order of the key. */
  readonly secret?: string | undefined;
  readonly key: readonly string[];
  readonly indexes: readonly StoredIndex[];
  /** Absent without migrations and computed fields. */
  readonly shape?: StoredShape | undefined;
  /**
   * The types that the fields of the key and the indexes have had (field-types.ts). Absent if an
   * earlier release has written the definition; the next writer that opens it scans the records.
   */
  readonly types?: Readonly<Record<string, readonly string[]>> | undefined;
  /** Present while the collection is being dropped. Tells that drop from a later one. */
  readonly dropId?: string | undefined;
}

const newestFormat = 4;
const temporalTypes = ['instant', 'plainDate', 'duration'];
const firstShape: StoredShape = { revision: 0, oldest: 0, migrated: 0, defaults: [], computed: [] };
export const indexesMax = 64;

/**
 * The oldest format that can describe a collection: 2 has paths, nulls and shapes, 3 a drop that
 * is under way, and 4 Temporal's values in keys or entries. Every write reads the definition, and
 * refuses a format that it does not know.
 */
function formatFor({ indexes, shape, types, dropId }: Omit<StoredDefinition, 'format'>): number {
  const sorted = Object.values(types ?? {}).flat();
  if (sorted.some((type) => temporalTypes.includes(type))) return 4;
  if (dropId !== undefined) return 3;
  if (shape !== undefined) return 2;
  return indexes.some((index) => nullOrderOf(index) !== undefined || index.hasPaths) ? 2 : 1;
}

/** Throws THEMIS_CONFIG_INVALID. */
export function checkedFields(fields: unknown, what: string): readonly string[] {
  const isList = Array.isArray(fields) && fields.every((field) => typeof field === 'string');
  if (isList && fields.length > 0 && new Set(fields).size === fields.length) return [...fields];
  throw invalid(`${what} is ${shown(fields)}; give an array of different fields, such as ['id'].`);
}

/** Throws THEMIS_CONFIG_INVALID. */
export function checkedIndexes(indexes: unknown): IndexShape[] {
  const given = optionsAmong(indexes as object | undefined, Object.keys(indexes ?? {}));
  return Object.entries(given).map(([name, index]: [string, unknown]) => {
    checkName(name, 'an index');
    const full = (Array.isArray(index) ? { fields: index } : index) as Partial<IndexShape>;
    const {
      fields: listed,
      unique = false,
      nulls,
    } = optionsAmong(full, ['fields', 'unique', 'nulls']);
    if (typeof unique !== 'boolean')
      throw invalid(`unique is ${shown(unique)}; give true or false.`);
    if (nulls !== undefined && nulls !== 'first' && nulls !== 'last')
      throw invalid(`nulls is ${shown(nulls)}; give 'first' or 'last'.`);
    const fields = checkedFields(listed, `The index ${name}`);
    const keepsEmpty = (nulls === undefined && fields.length > 1) || undefined;
    return { name, fields, unique, nulls, keepsEmpty, hasPaths: fields.some(isPath) || undefined };
  });
}

export function definitionChanged({ name }: CollectionLayout, what: string): ThemisError {
  return new ThemisError('THEMIS_COLLECTION_CHANGED', `The collection ${name} ${what}.`);
}

/** Throws THEMIS_FORMAT_NEWER. */
export function parsedDefinition(bytes: Buffer): StoredDefinition {
  const definition: StoredDefinition = JSON.parse(bytes.toString());
  if (definition.format <= newestFormat)
    return { ...definition, indexes: definition.indexes.map(namedIndex) };
  const message = `A collection has format ${definition.format}; upgrade Themis to use it.`;
  throw new ThemisError('THEMIS_FORMAT_NEWER', message);
}

/**
 * An index that keeps empty fields is stored with `nulls`, so that a program of 0.6.0 writes its
 * entries, too. That program would misread them. So in a cluster the stored name ends with `$`, and
 * leaves the plain name to an index of 0.6.0. While both exist, this release calls that `name@0.6`.
 */
function storedIndex({ storedName, ...index }: StoredIndex): StoredIndex {
  return { ...index, name: storedName ?? index.name, nulls: nullOrderOf(index) };
}

function namedIndex(index: StoredIndex, _: number, all: readonly StoredIndex[]): StoredIndex {
  const { name: storedName, keepsEmpty } = index;
  if (keepsEmpty)
    return { ...index, name: storedName.replace('$', ''), storedName, nulls: undefined };
  const hasSuccessor = all.some(
    ({ name, state }) => name === `${storedName}$` && state !== 'dropping',
  );
  return hasSuccessor ? { ...index, name: `${storedName}@0.6`, storedName } : index;
}

export function isSuperseded({ storedName, keepsEmpty }: StoredIndex): boolean {
  return storedName !== undefined && keepsEmpty === undefined;
}

/** The index of a name, and the one that it supersedes. */
export function indexesNamed({ indexes }: StoredDefinition, name: string): StoredIndex[] {
  return indexes.filter((index) => index.name === name || storedNameOf(index) === name);
}

export function newDefinition(key: readonly string[]): Omit<StoredDefinition, 'format'> {
  return { id: randomUUID(), key, indexes: [], types: {} };
}

/** The fields of the key and of the indexes that writes keep. */
export function sortedFields({
  key,
  indexes,
}: Pick<StoredDefinition, 'key' | 'indexes'>): string[] {
  const ofIndexes = indexes.flatMap(({ fields, state }) => (state === 'dropping' ? [] : fields));
  return [...new Set([...key, ...ofIndexes])];
}

/**
 * Every write and every query of an index reads the definition, which seldom changes. `id` is that
 * of the layout's first read.
 */
const lastRead = new WeakMap<
  CollectionLayout,
  QueryCondition & { readonly definition: StoredDefinition; readonly id: string | undefined }
>();

/** Only for a layout whose collection is open. */
export function lastDefinition(layout: CollectionLayout): StoredDefinition {
  return must(lastRead.get(layout), 'the opening has read the definition').definition;
}

export function lastDefinitionBytes(layout: CollectionLayout): Buffer {
  return bufferOf(must(lastRead.get(layout), 'the opening has read the definition').value);
}

export function shapeIn({ shape }: Pick<StoredDefinition, 'shape'>): StoredShape {
  return shape ?? firstShape;
}

/** Whether all entries are computed from records in a shape that the program understands. */
function isIndexedShape({ shape }: CollectionLayout, definition: StoredDefinition): boolean {
  const { oldest, migrated } = shapeIn(definition);
  return oldest <= shape.revision && shape.revision <= migrated;
}

/** Throws THEMIS_COLLECTION_CHANGED. */
export function checkIndexedShape(layout: CollectionLayout, definition: StoredDefinition): void {
  if (isIndexedShape(layout, definition)) return;
  const { oldest, migrated } = shapeIn(definition);
  if (oldest > layout.shape.revision) throw lacksMigration(layout, oldest);
  const advice = 'take snapshots after db.collection has resolved';
  throw definitionChanged(
    layout,
    `had indexes without migration ${migrated + 1} at that time; ${advice}`,
  );
}

export function hasIndexIn(
  { indexes }: StoredDefinition,
  { id }: StoredIndex,
  state: StoredIndex['state'],
): boolean {
  return indexes.some((one) => one.id === id && one.state === state);
}

/** An index that has gained its records with an empty field needs other bounds. */
export function isReadyIn({ indexes }: StoredDefinition, { id, keepsEmpty }: StoredIndex): boolean {
  return indexes.some(
    (one) => one.id === id && one.state === 'ready' && one.keepsEmpty === keepsEmpty,
  );
}

/** A condition under which the index is ready: that the definition is still as it was last read. */
export function readyCondition(
  layout: CollectionLayout,
  index: StoredIndex,
): QueryCondition | null {
  const last = lastRead.get(layout);
  if (last === undefined || !isIndexedShape(layout, last.definition)) return null;
  return isReadyIn(last.definition, index) ? last : null;
}

/** Throws THEMIS_COLLECTION_CHANGED unless this is the layout's collection, with its key. */
export function definitionIn(
  layout: CollectionLayout,
  bytes: Buffer | undefined,
): StoredDefinition {
  if (bytes === undefined) throw definitionChanged(layout, 'was deleted; call db.collection again');
  const last = lastRead.get(layout);
  if (last !== undefined && bytes.equals(last.value)) return last.definition;
  const definition = parsedDefinition(bytes);
  if (definition.dropId !== undefined) {
    const advice = `db.collection or "themis collection drop ${layout.name}" finishes that`;
    throw definitionChanged(layout, `is being dropped; ${advice}`);
  }
  const { id } = last ?? definition;
  if (definition.id !== undefined && definition.id !== id)
    throw definitionChanged(layout, 'was dropped and created again; call db.collection again');
  const [stored, given] = [definition, layout].map(({ key }) => JSON.stringify(key));
  if (stored !== given) {
    const advice = 'for another key, copy the records into a collection of another name';
    throw definitionChanged(layout, `has the key ${stored}, not ${given}; ${advice}`);
  }
  lastRead.set(layout, { key: layout.definitionKey, value: unpooled(bytes), definition, id });
  return definition;
}

export async function readDefinition(
  from: CollectionReader,
  layout: CollectionLayout,
): Promise<StoredDefinition> {
  return definitionIn(layout, await from.get(layout.definitionKey, asBuffers));
}

export function putDefinition(
  tx: ByteTransaction,
  layout: CollectionLayout,
  given: Omit<StoredDefinition, 'format'>,
): Promise<void> {
  const { secret = randomUUID() } = given;
  return tx.put(layout.definitionKey, encodedDefinition({ ...given, secret }), asBuffers);
}

export function encodedDefinition(given: Omit<StoredDefinition, 'format'>): Buffer {
  const { id, secret, key, dropId } = given;
  const indexes = given.indexes.map(storedIndex);
  const { revision, computed } = shapeIn(given);
  const shape = revision > 0 || computed.length > 0 ? given.shape : undefined;
  const types = typesAmong(given, sortedFields(given));
  const format = formatFor({ key, indexes, shape, types, dropId });
  const definition: StoredDefinition = { format, id, secret, key, indexes, shape, types, dropId };
  return Buffer.from(JSON.stringify(definition));
}

export function typesAmong(
  { types }: Pick<StoredDefinition, 'types'>,
  fields: readonly string[],
): StoredDefinition['types'] {
  return types && Object.fromEntries(Object.entries(types).filter(([one]) => fields.includes(one)));
}

/** The passes that are running or were interrupted, as words. */
export function unfinishedPasses(definition: StoredDefinition): string[] {
  if (definition.dropId !== undefined) return ['drop of the collection'];
  const { revision, migrated } = shapeIn(definition);
  const ofIndexes = definition.indexes.flatMap(({ name, state }) =>
    state === 'ready' ? [] : `${state === 'building' ? 'build' : 'drop'} of the index ${name}`,
  );
  return migrated < revision ? [`migration ${revision}`, ...ofIndexes] : ofIndexes;
}

/** The definitions of the collections of a store, or of its sublevel with this prefix, by name. */
export async function readDefinitions(
  db: Themis,
  sublevel = '',
): Promise<Map<string, StoredDefinition>> {
  const prefix = sublevel + definitionsPrefix;
  const range = { prefix, keyEncoding: 'utf8', valueEncoding: 'buffer' };
  const entries = await db.iterator<string, Buffer>(range).all();
  return new Map(
    entries.map(([key, value]) => [key.slice(prefix.length), parsedDefinition(value)]),
  );
}
