/** Copies a caller's value for code that may read it after the call. */
import { types } from 'node:util';
import { isBytes } from '../../runtime/base/index.ts';
import { hasFields } from './cbor.ts';

/** Deeper than a stored value may be. */
const depthMax = 128;

/**
 * A deep copy of all that can be stored. Unlike `structuredClone`, it keeps Buffers, and shares the
 * instances of other classes, which a schema may still convert.
 */
export function copyOfData<T>(value: T): T {
  return copied(value, []) as T;
}

function copied(value: unknown, parents: object[]): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (parents.length > depthMax || parents.includes(value)) return value;
  parents.push(value);
  const copy = copiedObject(value, parents);
  parents.pop();
  return copy;
}

function copiedObject(value: object, parents: object[]): unknown {
  if (Array.isArray(value)) return value.map((one) => copied(one, parents));
  if (hasFields(value)) {
    const copy = { ...value };
    for (const field of Object.keys(copy)) copy[field] = copied(copy[field], parents);
    return copy;
  }
  if (isBytes(value)) return Uint8Array.prototype.slice.call(value);
  const copy = copiedBuiltIn(value, parents);
  // A schema may test for the class of the caller's realm.
  return copy === null ? value : Object.setPrototypeOf(copy, Object.getPrototypeOf(value));
}

/** Null also for a subclass, which may have state of its own. */
function copiedBuiltIn(value: object, parents: object[]): object | null {
  if (!hasFields(Object.getPrototypeOf(value))) return null;
  if (types.isDate(value)) return new Date(value.getTime());
  if (types.isSet(value)) return new Set(copied([...value], parents) as unknown[]);
  return types.isMap(value) ? new Map(copied([...value], parents) as [unknown, unknown][]) : null;
}
