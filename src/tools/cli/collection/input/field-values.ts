/**
 * Finds the values of a field as an index does. A name with a dot is a path, unless the record has
 * a field of that name. An array or a set stands for each of its elements.
 */
import { hasFields } from '../../../../modules/common/index.js';

export type ImportedFields = Readonly<Record<string, unknown>>;

/** A copy in which `change` has replaced each value at the field. It gets a list as a whole. */
export function mapField(
  record: ImportedFields,
  field: string,
  change: (value: unknown) => unknown,
): ImportedFields {
  const steps = Object.hasOwn(record, field) ? [field] : field.split('.');
  const changed = (parent: unknown, depth: number): unknown => {
    const step = steps[depth];
    if (step === undefined) return change(parent);
    return mapElements(parent, (one) => {
      if (!hasFields(one) || !Object.hasOwn(one, step)) return one;
      return { ...one, [step]: changed(one[step], depth + 1) };
    });
  };
  return changed(record, 0) as ImportedFields;
}

export function mapElements(value: unknown, change: (element: unknown) => unknown): unknown {
  if (Array.isArray(value)) return value.map((one) => change(one));
  return value instanceof Set ? new Set(Array.from(value, (one) => change(one))) : change(value);
}

/** Leaves out null and undefined. */
export function fieldValues(record: ImportedFields, field: string): unknown[] {
  const values: unknown[] = [];
  mapField(record, field, (value) => mapElements(value, (one) => values.push(one)));
  return values.filter((value) => value !== null && value !== undefined);
}
