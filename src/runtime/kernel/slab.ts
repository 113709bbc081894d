/**
 * Memory for coding: shared by all threads, page-aligned, outside V8's heap, and used in place by
 * the addon and by TypeScript.
 *
 * A slab goes to another thread as its `memory`, from which `Slab.over` makes that thread's Slab.
 * The addon registers a slab on first use in each thread, until `close`.
 */
import { isBytes, ThemisError } from '../base/index.ts';
import { limits } from '../config/index.ts';
import { alignedBytes } from '../io/index.ts';

/** The form in which a slab is posted to another thread. */
export interface SlabMemory {
  readonly memory: Uint8Array<SharedArrayBuffer>;
  readonly byteLength: number;
}

export function refuse(message: string): never {
  throw new ThemisError('THEMIS_KERNEL_ARGUMENT', message);
}

export class Slab {
  readonly memory: Uint8Array<SharedArrayBuffer>;
  /** Bytes that the owner may use. */
  readonly byteLength: number;
  readonly #closeListeners: (() => void)[] = [];
  #bytes: Uint8Array;
  #closed = false;

  private constructor(memory: Uint8Array<SharedArrayBuffer>, byteLength: number) {
    this.memory = memory;
    this.byteLength = byteLength;
    this.#bytes = memory.subarray(0, byteLength);
  }

  /** New zeroed memory of 1 to slabBytesMax bytes, or THEMIS_KERNEL_ARGUMENT. */
  static allocate(byteLength: number): Slab {
    if (!Number.isSafeInteger(byteLength) || byteLength < 1 || byteLength > limits.slabBytesMax) {
      refuse(`A slab has 1 to ${limits.slabBytesMax} bytes, not ${String(byteLength)}.`);
    }
    return new Slab(alignedBytes(byteLength), byteLength);
  }

  /** The slab that another thread posted: its own Slab, which is closed separately. */
  static over({ memory, byteLength }: SlabMemory): Slab {
    if (!isBytes(memory) || !(memory.buffer instanceof SharedArrayBuffer)) {
      refuse('memory is not the memory of a slab.');
    }
    const { length } = memory;
    if (!Number.isSafeInteger(byteLength) || byteLength < 1 || byteLength > length) {
      refuse(`byteLength ${String(byteLength)} is not that of a slab in this memory.`);
    }
    return new Slab(memory, byteLength);
  }

  /** All bytes that the owner may use; none once the slab is closed. */
  get bytes(): Uint8Array {
    return this.#bytes;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Registers a listener that the first `close` calls. */
  onClose(listener: () => void): void {
    this.#closeListeners.push(listener);
  }

  /**
   * Detaches the kernels in this thread; later calls with this slab are refused. The memory is
   * freed when no thread refers to it. Idempotent.
   */
  close(): void {
    this.#closed = true;
    this.#bytes = new Uint8Array(0);
    for (const listener of this.#closeListeners.splice(0)) listener();
  }
}
