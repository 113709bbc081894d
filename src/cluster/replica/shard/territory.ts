/**
 * Which slots a shard has given away, and by which entry of its log. It is a record of the
 * shard's state under `territoryKey`, so every leader has it before it serves.
 *
 *   offset  size  field
 *        0     4  format, 1
 *        4     4  generation of the shard (metadata/slot-map.ts)
 *        8  16*n  runs of slots: first (4), last (4), index of the entry (8)
 *
 * Integers are little-endian. A shard that came from a split has no run at first, and the version
 * of this record is its origin. With its own first split it adds a run of the slot `limits.slots`,
 * which no key has, whose index is the origin.
 */
import { readU64, ThemisError, viewOf, writeU64 } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';

export interface LostSlots {
  readonly first: number;
  readonly last: number;
  /** The log index from which the shard no longer owns these slots. */
  readonly index: number;
}

const format = 1;
const headerBytes = 8;
const runBytes = 16;

export class Territory {
  static readonly whole = new Territory(0, [], null);
  readonly generation: number;
  readonly lost: readonly LostSlots[];
  /** The version at which the shard took over its keys; null unless it came from a split. */
  readonly origin: number | null;

  private constructor(generation: number, lost: readonly LostSlots[], origin: number | null) {
    this.origin = origin;
    this.generation = generation;
    this.lost = lost;
  }

  /**
   * `version` is the log index that wrote the record. Throws THEMIS_STATE_CORRUPT or
   * THEMIS_FORMAT_NEWER.
   */
  static decode(bytes: Uint8Array, version: number): Territory {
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
    const all = Array.from({ length: runs }, (_, at): LostSlots => {
      const from = headerBytes + at * runBytes;
      const [first, last] = [view.getUint32(from, true), view.getUint32(from + 4, true)];
      return { first, last, index: readU64(view, from + 8) };
    });
    const lost = all.filter(({ first }) => first < limits.slots);
    const origin = runs === 0 ? version : all.find(({ first }) => first === limits.slots)?.index;
    return new Territory(view.getUint32(4, true), lost, origin ?? null);
  }

  /** The next generation, without these slots from this entry on. */
  without(slots: readonly number[], generation: number, index: number): Territory {
    const runs: LostSlots[] = [];
    for (const slot of slots) {
      const run = runs.at(-1);
      if (run?.last === slot - 1) runs[runs.length - 1] = { ...run, last: slot };
      else runs.push({ first: slot, last: slot, index });
    }
    const lost = [...this.lost, ...runs];
    return new Territory(generation, lost, lost.length === 0 ? index : this.origin);
  }

  encode(): Uint8Array {
    const runs = [...this.lost];
    if (runs.length > 0 && this.origin !== null) {
      runs.push({ first: limits.slots, last: limits.slots, index: this.origin });
    }
    const bytes = new Uint8Array(headerBytes + runs.length * runBytes);
    const view = viewOf(bytes);
    view.setUint32(0, format, true);
    view.setUint32(4, this.generation, true);
    for (const [at, { first, last, index }] of runs.entries()) {
      const from = headerBytes + at * runBytes;
      view.setUint32(from, first, true);
      view.setUint32(from + 4, last, true);
      writeU64(view, from + 8, index);
    }
    return bytes;
  }

  /** Whether the slot had moved away at this version. The state may still store its keys. */
  hides(slot: number, version: number): boolean {
    return this.lost.some(({ first, last, index }) => {
      return slot >= first && slot <= last && version >= index;
    });
  }
}
