/**
 * One budget for buffers of the same kind. Each may grow to the whole budget while there is room.
 * When they exceed it together, those with more than their part of the recent use are cut.
 */
import { limits } from '../../../runtime/config/index.js';

export interface SharedBuffer {
  /** The memory that it has now. */
  readonly bytes: number;
  /** Sets its limit, and frees what exceeds it as soon as it can. */
  resize(bytesMax: number): void;
}

export interface Share {
  /** Recent use, in any unit; its owner adds to it. */
  use: number;
  bytesMax: number;
}

/** The part of the use that still counts at the next division. */
const decay = 7 / 8;
/** A buffer may exceed its part by this factor, so that noise in the use resizes nothing. */
const slack = 1.25;
/** A limit is raised by this factor at least, because a full cache is emptied by it. */
const growthMin = 1.5;

export class MemoryShares {
  readonly #bytesMax: number;
  readonly #shares = new Map<SharedBuffer, Share>();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  add(buffer: SharedBuffer): Share {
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
