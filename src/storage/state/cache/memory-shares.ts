/** One budget of memory for several caches, or for several rings. */
import { assert } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';

export interface SharedBuffer {
  /** Its current size. */
  readonly bytes: number;
  /** Sets its limit, and frees what exceeds it as soon as it can. */
  resize(bytesMax: number): void;
}

export interface Share {
  /** Recent use, in any unit; its owner adds to it. */
  use: number;
  bytesMax: number;
}

/** The fraction of the recorded use that carries over to the next division. */
const decay = 7 / 8;
/** A buffer may exceed its part by this factor, so that noise in the use resizes nothing. */
const slack = 1.25;
/** A limit is raised only by this factor or more, because resizing empties a full cache. */
const growthMin = 1.5;

/**
 * Divides one memory budget among buffers of the same kind. Each may grow to the whole budget while
 * there is room. When they exceed it together, each buffer is shrunk to its share of the recent
 * use.
 *
 * Invariant: each buffer has one share, and was last resized to that share's `bytesMax`.
 */
export class MemoryShares {
  readonly #bytesMax: number;
  readonly #shares = new Map<SharedBuffer, Share>();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add(buffer: SharedBuffer): Share {
    assert(!this.#shares.has(buffer), 'a buffer has one share');
    const share = { use: 0, bytesMax: this.#bytesMax };
    this.#shares.set(buffer, share);
    buffer.resize(share.bytesMax);
    return share;
  }

  delete(buffer: SharedBuffer): void {
    this.#shares.delete(buffer);
  }

  divide(): void {
    let [bytes, use] = [0, 0];
    for (const [buffer, share] of this.#shares) {
      bytes += buffer.bytes;
      use += share.use;
    }
    if (use === 0) return;
    for (const [buffer, share] of this.#shares) {
      const part = Math.max(limits.memoryShareBytesMin, (this.#bytesMax * share.use) / use);
      const isAbove = Math.min(buffer.bytes, share.bytesMax) > part * slack;
      const isCut = isAbove && bytes > this.#bytesMax;
      share.use *= decay;
      if (!isCut && part < share.bytesMax * growthMin) continue;
      share.bytesMax = Math.floor(part);
      buffer.resize(share.bytesMax);
    }
  }
}
