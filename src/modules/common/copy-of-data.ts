/** Copies a caller's value for code that may read it after the call, and compares such values. */
import { isDeepStrictEqual, types } from 'node:util';
import { temporalClass, temporalContent } from '../../runtime/base/index.ts';
import { hasFields } from './cbor.ts';

/** Deeper than a stored value may be. */
const depthMax = 128;

/**
 * A deep copy of all that can be stored. Unlike `structuredClone`, it keeps Buffers, and shares the
 * instances of other classes, which a schema may still convert.
 */
export function copyOfData<T>(value: T): T {
  return copied(value, [], false) as T;
}

/** `isDeepStrictEqual` alone takes any two values of one Temporal class for equal. */
export function isSameData(one: unknown, other: unknown): boolean {
  if (!isDeepStrictEqual(one, other)) return false;
  return one === other || isDeepStrictEqual(copied(one, [], true), copied(other, [], true));
}

/** `unwraps` replaces each value of Temporal by its content. */
function copied(value: unknown, parents: object[], unwraps: boolean): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (parents.length > depthMax || parents.includes(value)) return value;
  parents.push(value);
  const copy = copiedObject(value, parents, unwraps);
  parents.pop();
  return copy;
}

function copiedObject(value: object, parents: object[], unwraps: boolean): unknown {
  if (Array.isArray(value)) return value.map((one) => copied(one, parents, unwraps));
  if (hasFields(value)) {
    const copy = { ...value };
    for (const field of Object.keys(copy)) copy[field] = copied(copy[field], parents, unwraps);
    return copy;
  }
  if (unwraps && temporalClass(value) !== undefined) return temporalContent(value);
  if (types.isTypedArray(value)) return Uint8Array.prototype.slice.call(value);
  if (types.isAnyArrayBuffer(value)) return value.slice(0);
  const copy = copiedBuiltIn(value, parents, unwraps);
  // A schema may test for the class of the caller's realm.
  return copy === null ? value : Object.setPrototypeOf(copy, Object.getPrototypeOf(value));
}

/** Null also for a subclass, which may have state of its own. */
function copiedBuiltIn(value: object, parents: object[], unwraps: boolean): object | null {
  if (!hasFields(Object.getPrototypeOf(value))) return null;
  if (types.isDate(value)) return new Date(value.getTime());
  if (types.isSet(value)) return new Set(copied([...value], parents, unwraps) as unknown[]);
  return types.isMap(value)
    ? new Map(copied([...value], parents, unwraps) as [unknown, unknown][])
    : null;
}
