/** One budget of memory for several caches, or for several rings. */
import { assert } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';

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
  /** The largest size so far. The current size says nothing of the need after a cut. */
  peakBytes: number;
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
 * use. A buffer that has never filled its share leaves the rest to the others.
 *
 * Invariant: each buffer has one share, and was last resized to that share's `bytesMax`.
 */
export class MemoryShares {
  #bytesMax: number;
  readonly #shares = new Map<SharedBuffer, Share>();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add(buffer: SharedBuffer): Share {
    assert(!this.#shares.has(buffer), 'a buffer has one share');
    const share = { use: 0, bytesMax: this.#bytesMax, peakBytes: 0 };
    this.#shares.set(buffer, share);
    buffer.resize(share.bytesMax);
    return share;
  }

  delete(buffer: SharedBuffer): void {
    this.#shares.delete(buffer);
  }

  divide(bytesMax = this.#bytesMax): void {
    this.#bytesMax = bytesMax;
    let [bytes, use] = [0, 0];
    for (const [buffer, share] of this.#shares) {
      share.peakBytes = Math.max(share.peakBytes, buffer.bytes);
      bytes += buffer.bytes;
      use += share.use;
    }
    if (use === 0) return;
    const byUse = (share: Share): number => (bytesMax * share.use) / use;
    let [leftBytes, largeUse] = [bytesMax, Number.MIN_VALUE];
    for (const share of this.#shares.values()) {
      if (share.peakBytes < byUse(share)) leftBytes -= share.peakBytes;
      else largeUse += share.use;
    }
    for (const [buffer, share] of this.#shares) {
      const isSmall = share.peakBytes < byUse(share);
      const due = isSmall ? byUse(share) : leftBytes * (share.use / largeUse);
      const part = Math.max(limits.memoryShareBytesMin, due);
      const isAbove = Math.min(buffer.bytes, share.bytesMax) > part * slack;
      const isCut = isAbove && bytes > bytesMax;
      share.use *= decay;
      if (!isCut && part < share.bytesMax * growthMin) continue;
      share.bytesMax = Math.floor(part);
      buffer.resize(share.bytesMax);
    }
  }
}
