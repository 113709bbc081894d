/**
 * Which slots a shard has given away, and by which entry of its log. It is a record of the
 * shard's state under `territoryKey`, so every leader has it before it serves.
 *
 *   offset  size  field
 *        0     4  format, 1
 *        4     4  generation of the shard (metadata/shard-number.ts)
 *        8  16*n  runs of slots: first (4), last (4), index of the entry (8)
 *
 * Integers are little-endian.
 */
import { readU64, ThemisError, viewOf, writeU64 } from '../../base/index.js';

export interface LostRun {
  readonly first: number;
  readonly last: number;
  /** Versions from this entry on lack the slots. */
  readonly index: number;
}

const format = 1;
const headerBytes = 8;
const runBytes = 16;

export class Territory {
  static readonly whole = new Territory(0, []);
  readonly generation: number;
  readonly lost: readonly LostRun[];

  private constructor(generation: number, lost: readonly LostRun[]) {
    this.generation = generation;
    this.lost = lost;
  }

  /** Throws THEMIS_STATE_CORRUPT or THEMIS_FORMAT_NEWER. */
  static decode(bytes: Uint8Array): Territory {
    const view = viewOf(bytes);
    const runs = (bytes.length - headerBytes) / runBytes;
    const written = runs < 0 ? 0 : view.getUint32(0, true);
    if (written > format) {
      const message = `The record of a shard's slots has format ${written}; upgrade Themis to read it.`;
      throw new ThemisError('THEMIS_FORMAT_NEWER', message);
    }
    if (!Number.isInteger(runs) || written !== format) {
      const message = `The record of a shard's slots is malformed (${bytes.length} bytes).`;
      throw new ThemisError('THEMIS_STATE_CORRUPT', message);
    }
    const lost = Array.from({ length: runs }, (_, at): LostRun => {
      const from = headerBytes + at * runBytes;
      const [first, last] = [view.getUint32(from, true), view.getUint32(from + 4, true)];
      return { first, last, index: readU64(view, from + 8) };
    });
    return new Territory(view.getUint32(4, true), lost);
  }

  /** The next generation, without these slots from this entry on. */
  without(slots: readonly number[], generation: number, index: number): Territory {
    const runs: LostRun[] = [];
    for (const slot of slots) {
      const run = runs.at(-1);
      if (run?.last === slot - 1) runs[runs.length - 1] = { ...run, last: slot };
      else runs.push({ first: slot, last: slot, index });
    }
    return new Territory(generation, [...this.lost, ...runs]);
  }

  encode(): Uint8Array {
    const bytes = new Uint8Array(headerBytes + this.lost.length * runBytes);
    const view = viewOf(bytes);
    view.setUint32(0, format, true);
    view.setUint32(4, this.generation, true);
    for (const [at, { first, last, index }] of this.lost.entries()) {
      const from = headerBytes + at * runBytes;
      view.setUint32(from, first, true);
      view.setUint32(from + 4, last, true);
      writeU64(view, from + 8, index);
    }
    return bytes;
  }

  /** Whether a version lacks a slot that the state may still have. */
  hides(slot: number, version: number): boolean {
    return this.lost.some(({ first, last, index }) => {
      return slot >= first && slot <= last && version >= index;
    });
  }
}
