/**
 * Finds the values of an index's fields in a record. A name with a dot is a path, unless the record
 * has a field of that name. An array or a set stands for each of its elements.
 */
import { hasFields } from '../common/index.ts';

type FieldRecord = Readonly<Record<string, unknown>>;
type ValueChange = (value: unknown) => unknown;

/** A record that lacks a field named `constructor` must not inherit it. */
export function ownField(record: FieldRecord, field: string): unknown {
  return Object.hasOwn(record, field) ? record[field] : undefined;
}

export function isList(value: unknown): value is readonly unknown[] | ReadonlySet<unknown> {
  return Array.isArray(value) || value instanceof Set;
}

export function isPath(field: string): boolean {
  return field.includes('.');
}

/** The values of a field or a path such as `lines.sku`, without null and undefined. */
export function fieldValues(record: FieldRecord, field: string): unknown[] {
  const values: unknown[] = [];
  const collect = (value: unknown) => {
    if (value !== null && value !== undefined) values.push(value);
    return value;
  };
  mapField(record, field, (value) => mapElements(value, collect));
  return values;
}

/** A step that other databases apply to an array: `mails.0`, `mails[0]`, `mails.*` or `mails[]`. */
const elementStep = /^(?:-?\d+|[*$]|)$/;
/** The marks of other databases around a name: `-placed`, `&mail`, `*tags` or `placed desc`. */
const marks = /^[-+&*\s]+|\s+(?:asc|desc)?$/gi;

/**
 * For a field that has no `fieldValues`: whether it still names a value of the record, with a mark,
 * by a position in an array, a key of a map or a length, or through nested arrays. No index follows
 * such a path.
 */
export function isBeyondPaths(record: FieldRecord, field: string): boolean {
  if (!/\W/.test(field)) return false;
  const steps = field.replace(marks, '').replaceAll(']', '').split(/[.[]/);
  return steps[0] !== field && namesValue(record, steps);
}

function namesValue(value: unknown, steps: readonly string[]): boolean {
  if (value === null || value === undefined) return false;
  const [step, ...rest] = steps;
  if (isList(value)) {
    const isOfElement = step !== undefined && elementStep.test(step);
    return [...value].some((one) => namesValue(one, isOfElement ? rest : steps));
  }
  if (step === undefined) return true;
  if (hasFields(value)) return namesValue(ownField(value, step), rest);
  return value instanceof Map ? namesValue(value.get(step), rest) : step === 'length';
}

/** Replaces each value of a field, and copies only what changes. `change` gets a list as a whole. */
export function mapField(record: FieldRecord, field: string, change: ValueChange): FieldRecord {
  const steps = Object.hasOwn(record, field) ? [field] : field.split('.');
  const mapped = (parent: unknown, depth: number): unknown => {
    const step = steps[depth];
    if (step === undefined) return change(parent);
    return mapElements(parent, (one) => {
      if (!hasFields(one) || !Object.hasOwn(one, step)) return one;
      const value = mapped(one[step], depth + 1);
      return value === one[step] ? one : { ...one, [step]: value };
    });
  };
  return mapped(record, 0) as FieldRecord;
}

export function mapElements(value: unknown, change: ValueChange): unknown {
  if (!isList(value)) return change(value);
  const old = [...value];
  const elements = old.map((one) => change(one));
  if (elements.every((one, at) => one === old[at])) return value;
  return Array.isArray(value) ? elements : new Set(elements);
}
