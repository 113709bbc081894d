/** The typed arrays that records keep. A Uint8Array is bytes. */

/** The little-endian tags of RFC 8746. */
export const typedArrayTags = {
  Uint8ClampedArray: 68,
  Uint16Array: 69,
  Uint32Array: 70,
  BigUint64Array: 71,
  Int8Array: 72,
  Int16Array: 77,
  Int32Array: 78,
  BigInt64Array: 79,
  Float16Array: 84,
  Float32Array: 85,
  Float64Array: 86,
} as const;

export type TypedArrayClass = keyof typeof typedArrayTags;
export const typedArrayClasses = Object.keys(typedArrayTags) as TypedArrayClass[];

/** Undefined for any other value. */
export function typedArrayClass(value: object): TypedArrayClass | undefined {
  const tag = ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag);
  return typedArrayClasses.find((name) => name === tag);
}
