/**
 * The nested fields of a record that a schema strips, because a later release has added them.
 * An update keeps such a field if its function returns the stored value. The function may move an
 * object, also to another list, so a field is recognized by its name and value, not by its path.
 */
import { inspect, types } from 'node:util';
import { copyOfData, hasFields, isSameData } from '../common/index.ts';
import { ownField } from './field-paths.ts';
import type { Fields } from './layout.ts';

export interface NestedField {
  readonly path: readonly (string | number)[];
  readonly value: unknown;
}

const inFull = {
  depth: null,
  maxArrayLength: null,
  maxStringLength: null,
  breakLength: Number.POSITIVE_INFINITY,
  sorted: true,
};

/** `base` is the schema's result for `stored`, and `output` its result for `input`. */
export function unknownFields(
  stored: Fields,
  base: Fields | null,
  input: Fields,
  output: Fields,
): { stored: NestedField[]; kept: NestedField[] } {
  const ofStored = strippedFields(stored, base, []);
  const names = new Set(ofStored.map(({ path }) => path.at(-1)));
  const values = new Set(ofStored.map(nameWithValue));
  const given = strippedFields(input, output, []).filter(({ path }) => names.has(path.at(-1)));
  // The rule of top-level fields refuses a changed value, so it has to see those fields whole.
  const tops = new Set(given.map(({ path }) => path[0]));
  for (const one of given) if (!values.has(nameWithValue(one))) tops.delete(one.path[0]);
  const isSetAside = ({ path }: NestedField) => tops.has(path[0]);
  return { stored: ofStored.filter(isSetAside), kept: given.filter(isSetAside) };
}

function nameWithValue({ path, value }: NestedField): string {
  return inspect([path.at(-1), value], inFull);
}

/** The elements of an array or a set, or the values of a map; a number in a path counts these. */
function elementsOf(value: unknown): readonly unknown[] | null {
  if (Array.isArray(value)) return value;
  return types.isMap(value) || types.isSet(value) ? [...value.values()] : null;
}

function strippedFields(input: unknown, output: unknown, path: NestedField['path']): NestedField[] {
  const [given, results] = [elementsOf(input), elementsOf(output)];
  if (given !== null && given.length === results?.length) {
    // A schema that sorts or converts the elements leaves it open which one has which field.
    if (!agreeInCommonFields(given, results)) return [];
    return given.flatMap((one, at) => strippedFields(one, results[at], [...path, at]));
  }
  if (!hasFields(input) || !hasFields(output)) return [];
  return Object.entries(input).flatMap(([field, value]) => {
    const result = ownField(output, field);
    if (result !== undefined) return strippedFields(value, result, [...path, field]);
    return path.length > 0 && value !== undefined ? { path: [...path, field], value } : [];
  });
}

function agreeInCommonFields(input: unknown, output: unknown): boolean {
  const [given, results] = [elementsOf(input), elementsOf(output)];
  if (given !== null && results !== null)
    return given.every((one, at) => agreeInCommonFields(one, results[at]));
  if (!hasFields(input) || !hasFields(output)) return isSameData(input, output);
  return Object.entries(input).every(([field, value]) => {
    const result = ownField(output, field);
    return value === undefined || result === undefined || agreeInCommonFields(value, result);
  });
}

export function withoutFields(record: Fields, fields: readonly NestedField[]): Fields {
  return edited(record, fields, (parent, name) => Reflect.deleteProperty(parent, name));
}

export function withFields(record: Fields, fields: readonly NestedField[]): Fields {
  return edited(record, fields, (parent, name, value) => Reflect.set(parent, name, value));
}

function edited(
  record: Fields,
  fields: readonly NestedField[],
  edit: (parent: object, name: string | number, value: unknown) => void,
): Fields {
  if (fields.length === 0) return record;
  const copy = copyOfData(record);
  const lists = new Map<unknown, unknown>();
  const childOf = (one: unknown, step: string | number): unknown => {
    if (!lists.has(one)) lists.set(one, elementsOf(one) ?? one);
    return Object(lists.get(one))[step];
  };
  for (const { path, value } of fields) {
    const parent = path.slice(0, -1).reduce(childOf, copy);
    edit(Object(parent), path.at(-1) as string, value);
  }
  return copy;
}
