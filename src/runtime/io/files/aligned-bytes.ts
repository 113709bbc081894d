/** Memory that O_DIRECT accepts, without an addon. */

/** The part of ES2024 that is used here; the types of ES2023 do not declare it. */
type GrowableMemory = new (
  byteLength: number,
  options: { readonly maxByteLength: number },
) => SharedArrayBuffer;

/**
 * Zeroed bytes at the start of a page, as files opened with `sync: 'direct'` need, shared by all
 * threads and outside V8's heap. V8 maps a buffer that may grow in whole pages of its own; others
 * lie wherever the allocator puts them. A page takes memory once it is used.
 */
export function alignedBytes(length: number): Uint8Array<SharedArrayBuffer> {
  const memory = new (SharedArrayBuffer as GrowableMemory)(length, { maxByteLength: length });
  return new Uint8Array(memory, 0, length);
}
