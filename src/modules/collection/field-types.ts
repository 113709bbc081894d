/**
 * The types of the fields in a collection's key and indexes. Types sort apart, so '7' beside 7
 * would be a second record, and a date that has become a string would leave its range.
 *
 * The definition lists the types that each field has had. A write that adds a type writes the
 * definition in its own commit, so of two first writes one conflicts, and an abort leaves no type.
 * A field accepts its stored types and those that the program declares; without either, any type.
 */
import {
  decodeTuple,
  type KeyPartType,
  keyPartTypes,
  objectPartType,
  type PartType,
  partType,
  shown,
  typeMismatch,
} from '../../api/level/index.ts';
import { invalid } from '../../runtime/base/index.ts';
import { optionsAmong } from '../common/index.ts';
import {
  type CollectionReader,
  definitionIn,
  lastDefinition,
  type StoredDefinition,
  sortedFields,
} from './definition.ts';
import { fieldValues, isList, isPath, ownField } from './field-paths.ts';
import { asBuffers, type CollectionLayout, type Fields, invalidRecord } from './layout.ts';
import { type GivenBounds, isSamePart, rangeNames, type Sorting } from './ranges.ts';
import type { QueryOptions } from './types.ts';

/** Rejects with THEMIS_CONFIG_INVALID. */
export type TypeCheck = (reader: CollectionReader, options: QueryOptions) => Promise<void>;

interface FieldRule {
  readonly field: string;
  readonly stored: readonly string[];
  readonly accepted: readonly string[];
  /** Only unfinished builds have the field, so records may have types that `stored` lacks. */
  readonly isOpen: boolean;
}

/** Among the stored types of a field: a record may have several entries because of it. */
const arrayMark = 'array';
/** A definition belongs to the layout that has parsed it. */
const cachedRules = new WeakMap<StoredDefinition, ReadonlyMap<string, FieldRule>>();

/** Takes the option `types`. Throws THEMIS_CONFIG_INVALID. */
export function checkedTypes(
  given: unknown,
  fields: readonly string[],
): Map<string, KeyPartType[]> {
  const entries = Object.entries(optionsAmong(given as object | undefined, [...new Set(fields)]));
  return new Map(
    entries.map(([field, types]: [string, unknown]) => {
      if (
        Array.isArray(types) &&
        types.length > 0 &&
        types.every((one) => keyPartTypes.includes(one))
      )
        return [field, [...types]];
      const wanted = `an array with some of ${keyPartTypes.join(', ')}`;
      throw invalid(`The types of ${field} are ${shown(types)}; give ${wanted}.`);
    }),
  );
}

/** Empty for a definition without types. */
function rulesOf(layout: CollectionLayout, definition: StoredDefinition) {
  const cached = cachedRules.get(definition);
  if (cached !== undefined) return cached;
  const { key, indexes, types } = definition;
  const settled = sortedFields({ key, indexes: indexes.filter(({ state }) => state === 'ready') });
  const rules = new Map<string, FieldRule>();
  for (const field of types === undefined ? [] : sortedFields(definition)) {
    const declared = layout.declaredTypes.get(field) ?? [];
    const accepted = [...new Set([...storedTypes(definition, field), ...declared])];
    const stored = marksOf(definition, field);
    rules.set(field, { field, stored, accepted, isOpen: !settled.includes(field) });
  }
  cachedRules.set(definition, rules);
  return rules;
}

function marksOf({ types = {} }: StoredDefinition, field: string): readonly string[] {
  return (ownField(types, field) as string[] | undefined) ?? [];
}

export function storedTypes(definition: StoredDefinition, field: string): string[] {
  return marksOf(definition, field).filter((type) => type !== arrayMark);
}

export function mayHaveArray(definition: StoredDefinition, field: string): boolean {
  return definition.types === undefined || marksOf(definition, field).includes(arrayMark);
}

/** Null for an empty value, and for one that cannot be sorted. */
export function sortedType(value: unknown): PartType | null {
  if (value === undefined || value === null) return null;
  return typeof value === 'object' ? objectPartType(value) : partType(value);
}

/**
 * The definition with the types of a record; the same object if it has them all. `widens` accepts
 * every type. Throws THEMIS_RECORD_INVALID.
 */
export function withTypesOf(
  layout: CollectionLayout,
  definition: StoredDefinition,
  record: Fields,
  widens: boolean,
): StoredDefinition {
  for (const rule of rulesOf(layout, definition).values()) {
    const type = newTypeIn(record, rule);
    if (type === null) continue;
    const { field, stored, accepted, isOpen } = rule;
    if (!widens && !isOpen && !accepts(rule, type)) {
      const why = `has the type ${type} in ${field}, which has the type ${accepted.join(' or ')} in ${layout.name}.`;
      throw invalidRecord(`${why} ${unionAdvice(rule, type)}`, [field]);
    }
    const types = { ...definition.types, [field]: [...stored, type] };
    return withTypesOf(layout, { ...definition, types }, record, widens);
  }
  return definition;
}

function newTypeIn(record: Fields, { field, stored }: FieldRule): string | null {
  const value = ownField(record, field);
  const own = sortedType(value);
  if (own !== null) return stored.includes(own) ? null : own;
  if ((value === undefined || value === null) && !isPath(field)) return null;
  const values = fieldValues(record, field);
  if ((isList(value) || values.length > 1) && !stored.includes(arrayMark)) return arrayMark;
  for (const one of values) {
    const type = sortedType(one);
    if (type !== null && !stored.includes(type)) return type;
  }
  return null;
}

function accepts({ accepted }: FieldRule, type: string): boolean {
  return accepted.length === 0 || type === arrayMark || accepted.includes(type);
}

function unionAdvice({ field, accepted }: FieldRule, type: string): string {
  const option = `types: ${JSON.stringify({ [field]: [...accepted, type] })}`;
  return `Different types never match; convert the value, or open the collection with ${option}.`;
}

/** The type of a key or bound for a field. */
type GivenType = readonly [field: string, type: PartType];

/** Throws THEMIS_CONFIG_INVALID. */
function checkGiven(layout: CollectionLayout, definition: StoredDefinition, given: GivenType[]) {
  for (const [field, type] of given) {
    const rule = rulesOf(layout, definition).get(field);
    if (rule === undefined || accepts(rule, type)) continue;
    throw invalid(
      `The field ${field} of ${layout.name} has the type ${rule.accepted.join(' or ')}, and a ` +
        `key or bound for it has the type ${type}. ${unionAdvice(rule, type)}`,
    );
  }
}

function partsOfKey({ records }: CollectionLayout, key: Buffer): unknown[] {
  return decodeTuple(key.toString('latin1', records.length));
}

/** For a key without a record. Throws THEMIS_CONFIG_INVALID. */
export function checkKeyTypes(layout: CollectionLayout, definition: StoredDefinition, key: Buffer) {
  const parts = partsOfKey(layout, key);
  const given = layout.key.map((field, at): GivenType => [field, partType(parts[at])]);
  checkGiven(layout, definition, given);
}

/** `typeCheckOf` for a key without a record. */
export function typeCheckOfKey(layout: CollectionLayout, key: Buffer): TypeCheck | null {
  return typeCheckOf(layout, { fields: layout.key }, { prefix: partsOfKey(layout, key) });
}

/**
 * Takes valid bounds. Null if the definition as it was last read has their types. Otherwise the
 * check reads the definition again, since another process may have added a type.
 */
export function typeCheckOf(
  layout: CollectionLayout,
  { fields }: Pick<Sorting, 'fields'>,
  { prefix, gt, gte, lt, lte, startsWith }: GivenBounds,
): TypeCheck | null {
  const rules = rulesOf(layout, lastDefinition(layout));
  const unknown: GivenType[] = [];
  const add = (part: unknown, at: number): void => {
    const [field, type] = [fields[at] as string, partType(part)];
    if (type !== 'null' && rules.get(field)?.accepted.includes(type) === false)
      unknown.push([field, type]);
  };
  for (const parts of [prefix, gt, gte, lt, lte]) parts?.forEach(add);
  if (startsWith !== undefined) add(startsWith, prefix?.length ?? 0);
  if (unknown.length === 0) return null;
  return async (reader, { signal }) => {
    // A plain get may be answered by a replica that lags.
    const [bytes] = await reader.getMany([layout.definitionKey], { ...asBuffers, signal });
    checkGiven(layout, definitionIn(layout, bytes), unknown);
  };
}

/** Throws THEMIS_CONFIG_INVALID if a clear would delete a key only because of a bound's type. */
export function checkCleared(layout: CollectionLayout, bounds: GivenBounds, key: Buffer): void {
  for (const name of rangeNames) {
    const parts = bounds[name];
    if (parts === undefined) continue;
    const stored = partsOfKey(layout, key);
    const at = parts.findIndex((part, at) => !isSamePart(part, stored[at]));
    if (at < 0 || partType(parts[at]) === partType(stored[at])) continue;
    throw typeMismatch(`The field ${layout.key[at]} of ${layout.name}`, parts[at], stored[at]);
  }
}
