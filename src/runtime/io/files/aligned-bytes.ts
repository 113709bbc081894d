/** Memory that O_DIRECT accepts, without an addon. */

/**
 * Zeroed bytes at the start of a page, as files opened with `sync: 'direct'` need, shared by all
 * threads and outside V8's heap. V8 maps a buffer that may grow in whole pages of its own; others
 * lie wherever the allocator puts them. A page takes memory once it is used.
 */
export function alignedBytes(length: number): Uint8Array<SharedArrayBuffer> {
  const memory = new SharedArrayBuffer(length, { maxByteLength: length });
  return new Uint8Array(memory, 0, length);
}
