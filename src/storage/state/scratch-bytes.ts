/**
 * Scratch bytes for calls of the store, reusable as soon as the call returns.
 *
 * Short views over one shared buffer are cached by length, so that applying a million records does
 * not allocate a million views.
 */
const keptBytesMax = 2_048;

export class ScratchBytes {
  readonly #memory = new Uint8Array(keptBytesMax);
  readonly #views: (Uint8Array | undefined)[] = new Array(keptBytesMax + 1).fill(undefined);

  /** A view of `length` bytes with arbitrary contents; it may alias earlier views. */
  take(length: number): Uint8Array {
    if (length > keptBytesMax) return new Uint8Array(length);
    const kept = this.#views[length];
    if (kept !== undefined) return kept;
    const view = this.#memory.subarray(0, length);
    this.#views[length] = view;
    return view;
  }
}
