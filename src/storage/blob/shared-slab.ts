/**
 * Memory shared with compute threads, divided into slots and allocated on first use. Transferring
 * buffers between threads would save a copy but cost more: V8 frees memory from another thread only
 * in full collections, about every 64 MiB.
 */
import type { RandomStream } from '../../runtime/io/index.js';
import { Slab } from '../../runtime/kernel/index.js';
import { SlabAllocator, type Withdraw } from './slab-allocator.js';
import type { PostedSlab } from './task-context.js';

export class SharedSlab {
  readonly #random: RandomStream;
  readonly #allocator: SlabAllocator;
  #slab: Slab | null = null;
  #posted: PostedSlab | null = null;

  constructor(random: RandomStream, byteLength: number) {
    this.#random = random;
    this.#allocator = new SlabAllocator(byteLength);
  }

  get bytes(): Uint8Array {
    return this.#allocated().bytes;
  }

  /** Reference that a task receives instead of the bytes. */
  get posted(): PostedSlab {
    const { memory, byteLength } = this.#allocated();
    this.#posted ??= { id: this.#random.u32(), memory, byteLength };
    return this.#posted;
  }

  /** Offset of a slot, or -1 while there is no room. */
  take(bytes: number): number {
    return this.#allocator.take(bytes);
  }

  /** Calls back with the offset of a slot, in the order of the requests. */
  request(bytes: number, granted: (offset: number) => void): Withdraw {
    return this.#allocator.request(bytes, granted);
  }

  /** Offset of a slot, once there is room. */
  slot(bytes: number): Promise<number> {
    return new Promise((resolve) => {
      this.request(bytes, resolve);
    });
  }

  free(offset: number): void {
    this.#allocator.free(offset);
  }

  close(): void {
    this.#slab?.close();
    this.#slab = null;
    this.#posted = null;
  }

  #allocated(): Slab {
    this.#slab ??= Slab.allocate(this.#allocator.byteLength);
    return this.#slab;
  }
}
