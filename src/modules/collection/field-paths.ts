/** Finds the values of an index's fields in a record. */
import { hasFields } from '../common/index.js';

/** A record that lacks a field named `constructor` must not inherit it. */
export function ownField(record: Readonly<Record<string, unknown>>, field: string): unknown {
  return Object.hasOwn(record, field) ? record[field] : undefined;
}

export function isList(value: unknown): value is readonly unknown[] | ReadonlySet<unknown> {
  return Array.isArray(value) || value instanceof Set;
}

export function isPath(field: string): boolean {
  return field.includes('.');
}

/** The values at a path such as `lines.sku`. An array or a set stands for each of its elements. */
export function valuesAtPath(record: unknown, path: string): unknown[] {
  let values = [record];
  for (const step of path.split('.')) {
    values = values.flatMap((parent) => {
      const value = hasFields(parent) ? ownField(parent, step) : undefined;
      return isList(value) ? [...value] : (value ?? []);
    });
  }
  return values;
}
