/**
 * The nested fields of a record that a schema strips, because a later release has added them.
 * An update keeps such a field if its function returns the stored value. The function may move,
 * add and remove the elements of an array, so a field is recognized by its value, not by its index.
 */
import { inspect, isDeepStrictEqual } from 'node:util';
import { copyOfData, hasFields } from '../common/index.js';
import { ownField } from './field-paths.js';
import type { Fields } from './layout.js';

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
  const paths = new Set(ofStored.map(pathName));
  const values = new Set(ofStored.map(nameWithValue));
  const given = strippedFields(input, output, []).filter((one) => paths.has(pathName(one)));
  // The rule of top-level fields refuses a changed value, so it has to see those fields whole.
  const tops = new Set(given.map(({ path }) => path[0]));
  for (const one of given) if (!values.has(nameWithValue(one))) tops.delete(one.path[0]);
  const isSetAside = ({ path }: NestedField) => tops.has(path[0]);
  return { stored: ofStored.filter(isSetAside), kept: given.filter(isSetAside) };
}

function pathName({ path }: NestedField): string {
  return JSON.stringify(path.map((step) => (typeof step === 'number' ? null : step)));
}

function nameWithValue(field: NestedField): string {
  return pathName(field) + inspect(field.value, inFull);
}

function strippedFields(input: unknown, output: unknown, path: NestedField['path']): NestedField[] {
  if (Array.isArray(input) && Array.isArray(output) && input.length === output.length) {
    // A schema that sorts or converts the elements leaves it open which one has which field.
    if (!input.every((one, at) => agreeInCommonFields(one, output[at]))) return [];
    return input.flatMap((one, at) => strippedFields(one, output[at], [...path, at]));
  }
  if (!hasFields(input) || !hasFields(output)) return [];
  return Object.entries(input).flatMap(([field, value]) => {
    const result = ownField(output, field);
    if (result !== undefined) return strippedFields(value, result, [...path, field]);
    return path.length > 0 && value !== undefined ? { path: [...path, field], value } : [];
  });
}

function agreeInCommonFields(input: unknown, output: unknown): boolean {
  if (Array.isArray(input) && Array.isArray(output))
    return input.every((one, at) => agreeInCommonFields(one, output[at]));
  if (!hasFields(input) || !hasFields(output)) return isDeepStrictEqual(input, output);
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
  for (const { path, value } of fields) {
    const parent = path.slice(0, -1).reduce<unknown>((one, step) => Object(one)[step], copy);
    edit(Object(parent), path.at(-1) as string, value);
  }
  return copy;
}
