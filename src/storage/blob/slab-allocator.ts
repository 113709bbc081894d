/**
 * Allocates whole pages of the slab, first fit.
 *
 * Invariants: allocations are disjoint; free extents are never adjacent; requests are served in
 * order, so a large one does not starve behind small ones.
 */
import { alignUp, assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

interface Extent {
  offset: number;
  bytes: number;
}

interface SlabWaiter {
  readonly bytes: number;
  readonly granted: (offset: number) => void;
}

/** Cancels a waiting request; does nothing once it is granted. */
export type Withdraw = () => void;

export class SlabAllocator {
  /** Free extents by offset. */
  readonly #free: Extent[];
  readonly #taken = new Map<number, number>();
  #waiting: SlabWaiter[] = [];
  readonly byteLength: number;

  constructor(byteLength: number) {
    assert(byteLength > 0 && byteLength % limits.blockBytes === 0, 'a slab is whole pages');
    this.byteLength = byteLength;
    this.#free = [{ offset: 0, bytes: byteLength }];
  }

  /**
   * Calls `granted` with the offset of `bytes` contiguous bytes, synchronously if there is room and
   * no earlier request waits.
   */
  request(bytes: number, granted: (offset: number) => void): Withdraw {
    const whole = alignUp(bytes, limits.blockBytes);
    assert(whole > 0 && whole <= this.byteLength, 'a request fits in the slab');
    const offset = this.take(bytes);
    if (offset >= 0) {
      granted(offset);
      return () => undefined;
    }
    const waiter = { bytes: whole, granted };
    this.#waiting.push(waiter);
    return () => this.#withdraw(waiter);
  }

  /** Offset of `bytes` contiguous bytes, or -1 when there is no room or others wait. */
  take(bytes: number): number {
    return this.#waiting.length === 0 ? this.#take(alignUp(bytes, limits.blockBytes)) : -1;
  }

  /** Also grants waiting requests that fit now. */
  free(offset: number): void {
    const bytes = this.#taken.get(offset);
    assert(bytes !== undefined, 'a freed slot was allocated');
    this.#taken.delete(offset);
    this.#giveBack({ offset, bytes });
    this.#serve();
  }

  #withdraw(waiter: SlabWaiter): void {
    this.#waiting = this.#waiting.filter((one) => one !== waiter);
    this.#serve();
  }

  #serve(): void {
    for (;;) {
      const first = this.#waiting[0];
      if (first === undefined) return;
      const offset = this.#take(first.bytes);
      if (offset < 0) return;
      this.#waiting.shift();
      first.granted(offset);
    }
  }

  #take(bytes: number): number {
    const at = this.#free.findIndex((extent) => extent.bytes >= bytes);
    const extent = this.#free[at];
    if (extent === undefined) return -1;
    const { offset } = extent;
    if (extent.bytes === bytes) {
      this.#free.splice(at, 1);
    } else {
      extent.offset += bytes;
      extent.bytes -= bytes;
    }
    assert(offset + bytes <= this.byteLength && !this.#taken.has(offset), 'slots are disjoint');
    this.#taken.set(offset, bytes);
    return offset;
  }

  #giveBack(freed: Extent): void {
    let at = this.#free.findIndex((extent) => extent.offset > freed.offset);
    if (at < 0) at = this.#free.length;
    const before = this.#free[at - 1];
    const after = this.#free[at];
    const [from, to] = [
      before ? before.offset + before.bytes : 0,
      after?.offset ?? this.byteLength,
    ];
    assert(from <= freed.offset && freed.offset + freed.bytes <= to, 'a freed slot was not free');
    if (after !== undefined && freed.offset + freed.bytes === after.offset) {
      freed.bytes += after.bytes;
      this.#free.splice(at, 1);
    }
    const joinsBefore = before !== undefined && before.offset + before.bytes === freed.offset;
    if (joinsBefore) before.bytes += freed.bytes;
    else this.#free.splice(at, 0, freed);
  }
}
