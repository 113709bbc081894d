/**
 * Scratch bytes for an argument, reusable as soon as the call returns.
 *
 * Short views over one shared buffer are cached by length, so that applying a million records does
 * not allocate a million views. Longer ones share a second buffer: V8 lets tens of MiB of dead
 * buffers pile up in each thread.
 */

const scratchBytesMax = 2_048;
const longScratchBytesMax = 256 * 1_024;

export class ScratchBytes {
  readonly #memory = new Uint8Array(scratchBytesMax);
  readonly #views: (Uint8Array | undefined)[] = new Array(scratchBytesMax + 1).fill(undefined);
  #long: Uint8Array | null = null;

  /** A view of `length` bytes with arbitrary contents; it may alias earlier views. */
  take(length: number): Uint8Array {
    if (length > longScratchBytesMax) return new Uint8Array(length);
    if (length > scratchBytesMax) {
      this.#long ??= new Uint8Array(longScratchBytesMax);
      return this.#long.subarray(0, length);
    }
    const kept = this.#views[length];
    if (kept !== undefined) return kept;
    const view = this.#memory.subarray(0, length);
    this.#views[length] = view;
    return view;
  }
}
