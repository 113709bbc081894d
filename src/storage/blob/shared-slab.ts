/**
 * Memory shared with compute threads, divided into slots and allocated on first use. Transferring
 * buffers between threads would save a copy but cost more: V8 frees memory from another thread only
 * in full collections, about every 64 MiB.
 */
import type { RandomStream } from '../../runtime/io/index.ts';
import { Slab } from '../../runtime/kernel/index.ts';
import { SlabAllocator } from './slab-allocator.ts';
import type { PostedSlab } from './task-context.ts';

export class SharedSlab extends SlabAllocator {
  readonly #random: RandomStream;
  #slab: Slab | null = null;
  #posted: PostedSlab | null = null;

  constructor(random: RandomStream, byteLength: number) {
    super(byteLength);
    this.#random = random;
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

  /** Runs `work` with the offset of a slot once there is room, and frees the slot after it. */
  async withSlot<T>(bytes: number, work: (offset: number) => Promise<T>): Promise<T> {
    const offset = await new Promise<number>((resolve) => this.request(bytes, resolve));
    try {
      return await work(offset);
    } finally {
      this.free(offset);
    }
  }

  close(): void {
    this.#slab?.close();
    this.#slab = null;
    this.#posted = null;
  }

  #allocated(): Slab {
    this.#slab ??= Slab.allocate(this.byteLength);
    return this.#slab;
  }
}
