/**
 * The runs of a log, which tell it from the logs of its copies (docs/internals/RUNS.md). A run is
 * the entries that one open of the store has logged. The first run has the id 0 and no record. The
 * later ones are stored under `runsKey`, oldest first, each as three little-endian doubles:
 *
 *   offset  size  field
 *        0     8  id: that of the run before, plus a random step
 *        8     8  start: its first log index
 *       16     8  floor: the least version floor of its entries
 *
 * Ids, starts and floors never fall from one run to the next. On nodes, the first record starts at
 * 0. The id 0 then stands for any run, since positions and backups of 0.5.0 name none.
 */
import { unpooled, viewOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { RandomStream } from '../../../runtime/io/index.ts';
import { runsKey, versionFloorKey } from './reserved-keys.ts';
import { clockVersion, eraOf, floorOf } from './version-floor.ts';

const fields = { id: 0, start: 8, floor: 16 };
const runBytes = 24;
/** Copies begin their runs with the same id once in so many times. */
const idStepMax = 2 ** 24;

export class Runs {
  readonly record: Uint8Array;
  /** Is added to every id, so that an accepted loss ends all earlier names. */
  readonly era: number;
  /** The floor of the store, which all its shards have. Runs raise it in each shard by itself. */
  readonly storeFloor: number;
  /** The record under `versionFloorKey`. */
  readonly #floorRecord: Uint8Array | undefined;
  readonly #view: DataView;
  /** The number of the newest run; the first one has 0. */
  readonly #last: number;

  constructor(record: Uint8Array = new Uint8Array(0), floorRecord?: Uint8Array) {
    this.record = record;
    this.#floorRecord = floorRecord;
    this.#view = viewOf(record);
    this.#last = Math.floor(record.length / runBytes);
    this.storeFloor = floorOf(floorRecord);
    this.era = eraOf(floorRecord);
  }

  /** `get` reads a record of one shard. */
  static async read(get: (key: Uint8Array) => Promise<Uint8Array | undefined>): Promise<Runs> {
    const [record, floorRecord] = await Promise.all([get(runsKey), get(versionFloorKey)]);
    return new Runs(record && unpooled(record), floorRecord && unpooled(floorRecord));
  }

  /** Together with `index`, it names the state after that entry. */
  idAt(index: number): number {
    return this.era + this.#field(this.#runAt(index), 'id');
  }

  /** Whether that state is in the past of this log, provided that the log has reached `index`. */
  has(id: number, index: number): boolean {
    if (id === this.era && this.#endOf(0) === 0) return true;
    return this.idAt(index) === id;
  }

  /** The version of an entry is its index plus this floor. */
  floorAt(index: number): number {
    return this.#floorOf(this.#runAt(index));
  }

  /** Null for a version that no entry of this log can have. */
  indexOf(version: number): number | null {
    for (let run = this.#last; run >= 0; run--) {
      const index = version - this.#floorOf(run);
      if (index >= this.#field(run, 'start')) return index < this.#endOf(run) ? index : null;
    }
    return null;
  }

  /** Adds a run. With `wallMs` its versions begin at the clock, and so above those of any copy. */
  withRun(start: number, random: RandomStream, wallMs: number | null): Runs {
    const id = this.#field(this.#last, 'id') + 1 + random.below(idStepMax);
    const first = wallMs === null ? 0 : clockVersion(this.#floorRecord, wallMs);
    const floor = Math.max(this.#field(this.#last, 'floor'), first - start);
    const kept = this.newest(limits.runsMax - 1);
    const record = Buffer.concat([kept], kept.length + runBytes);
    for (const [at, value] of [id, start, floor].entries()) {
      record.writeDoubleLE(value, kept.length + 8 * at);
    }
    return new Runs(record, this.#floorRecord);
  }

  /** The last `count` runs, for `continuedBy`. */
  tail(count: number): Uint8Array {
    return this.record.subarray(-count * runBytes);
  }

  /** The record of a later state of this log, which ends with that tail. */
  continuedBy(tail: Runs): Uint8Array {
    if (tail.#last === 0) return this.record;
    const kept = this.#runAt(tail.#field(1, 'start') - 1);
    return Buffer.concat([this.record.subarray(0, kept * runBytes), tail.record]);
  }

  /** The record for a shard that is split off. Its whole log has the newest run and its floor. */
  get recordOfSplit(): Buffer {
    return Buffer.from(this.record.subarray(-runBytes)).fill(0, fields.start, fields.floor);
  }

  /**
   * The record of at most `count` runs. The oldest one takes over the indexes of the dropped ones,
   * with the floor 0: no later run has given such a version for another entry.
   */
  newest(count: number): Uint8Array {
    if (this.#last <= count) return this.record;
    const record = Buffer.from(this.record.subarray((this.#last - count) * runBytes));
    record.writeDoubleLE(this.#field(1, 'start'), fields.start);
    record.writeDoubleLE(0, fields.floor);
    return record;
  }

  #runAt(index: number): number {
    let [low, high] = [0, this.#last];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#field(middle, 'start') <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  #endOf(run: number): number {
    return run === this.#last ? Number.POSITIVE_INFINITY : this.#field(run + 1, 'start');
  }

  #floorOf(run: number): number {
    return Math.max(this.storeFloor, this.#field(run, 'floor'));
  }

  #field(run: number, name: keyof typeof fields): number {
    return run === 0 ? 0 : this.#view.getFloat64((run - 1) * runBytes + fields[name], true);
  }
}
