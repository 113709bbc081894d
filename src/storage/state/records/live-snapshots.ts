/**
 * The versions that open snapshots read at, in memory that the state thread shares.
 *
 *   offset  size  field
 *        0     4  count    versions that are held
 *        4     4  used     slots [0, used) may be taken; the rest are free
 *        8     4  released snapshots closed so far, wrapping: signals that pruning may pay
 *       12     4  history  history records in the store, at least (see applier.ts)
 *       16     8  slot 0   version + 1, or 0 when free
 *       24     8  slot 1 ...
 *
 * One thread acquires and releases; any thread reads. The state thread keeps the versions that a
 * live snapshot needs, which works because of an order: a snapshot is acquired at a version that is
 * not below any that was published as committed before. So a thread that reads "committed up to V"
 * and then this table finds every snapshot below V that will ever need a value that V replaces.
 */
import { assert, lowerBound, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';

const countWord = 0;
const usedWord = 1;
const releasedWord = 2;
const historyWord = 3;
const firstSlotLong = 2;

interface SnapshotCell {
  readonly slot: number;
  holders: number;
}

export class LiveSnapshots {
  readonly buffer: SharedArrayBuffer;
  readonly #words: Int32Array;
  readonly #longs: BigInt64Array;
  readonly #capacity: number;
  /** Private to the acquiring thread: free slots below `used`, and holders. */
  readonly #free: number[] = [];
  readonly #held = new Map<number, SnapshotCell>();
  #open = 0;
  #firstVersion = 0;

  /** Over a buffer that another thread created, or over a new one. */
  constructor(buffer?: SharedArrayBuffer, capacity: number = limits.liveSnapshotsMax) {
    this.buffer = buffer ?? new SharedArrayBuffer((firstSlotLong + capacity) * 8);
    this.#words = new Int32Array(this.buffer, 0, 4);
    this.#longs = new BigInt64Array(this.buffer);
    this.#capacity = this.#longs.length - firstSlotLong;
  }

  /** Distinct versions that are held. */
  get count(): number {
    return Atomics.load(this.#words, countWord);
  }

  /** Changes whenever a snapshot was closed. */
  get released(): number {
    return Atomics.load(this.#words, releasedWord);
  }

  /**
   * Keeps the history for this version until it is released as often as it was acquired. Throws
   * THEMIS_SNAPSHOT_LIMIT.
   */
  acquire(version: number): void {
    if (this.#open >= this.#capacity) {
      throw new ThemisError(
        'THEMIS_SNAPSHOT_LIMIT',
        `${this.#capacity} snapshots and iterators are open; close one first.`,
      );
    }
    this.#open++;
    const held = this.#held.get(version);
    if (held !== undefined) {
      held.holders++;
      return;
    }
    const used = Atomics.load(this.#words, usedWord);
    const slot = this.#free.pop() ?? used;
    this.#held.set(version, { slot, holders: 1 });
    Atomics.store(this.#longs, firstSlotLong + slot, BigInt(version) + 1n);
    if (slot === used) Atomics.store(this.#words, usedWord, used + 1);
    Atomics.add(this.#words, countWord, 1);
  }

  release(version: number): void {
    assert(this.#open > 0, 'a snapshot is released once');
    this.#open--;
    this.unshare(version);
  }

  /** Pins an already held version for a read, until `unshare`. Exempt from the snapshot limit. */
  share(version: number): void {
    must(this.#held.get(version), 'a snapshot that is shared is held').holders++;
  }

  unshare(version: number): void {
    const held = must(this.#held.get(version), 'a snapshot that is released is held');
    if (--held.holders > 0) return;
    this.#held.delete(version);
    this.#free.push(held.slot);
    Atomics.store(this.#longs, firstSlotLong + held.slot, 0n);
    Atomics.add(this.#words, releasedWord, 1);
    if (Atomics.sub(this.#words, countWord, 1) !== 1) return;
    this.#free.length = 0;
    Atomics.store(this.#words, usedWord, 0);
  }

  /** Only in the acquiring thread. */
  checkInvariants(): void {
    assert(this.count === this.#held.size, 'the state thread sees the number of pinned versions');
    const used = Atomics.load(this.#words, usedWord);
    assert(used === this.#held.size + this.#free.length, 'each used slot is pinned or free');
    let pins = 0;
    for (const [version, { slot, holders }] of this.#held) {
      const shown = Number(Atomics.load(this.#longs, firstSlotLong + slot)) - 1;
      assert(slot < used && shown === version, 'the state thread sees every pinned version');
      pins += holders;
    }
    assert(pins >= this.#open, 'every open snapshot has a pin');
  }

  /** True when the version was acquired here and not released. */
  holds(version: number): boolean {
    return this.#held.size > 0 && this.#held.has(version);
  }

  /** Called after a rebuild, which loses the values that were replaced before this version. */
  startAt(version: number): void {
    this.#firstVersion = Math.max(this.#firstVersion, version);
  }

  /**
   * Throws THEMIS_SNAPSHOT_EXPIRED when a reader at this version may need history that a rebuild
   * lost.
   */
  check(version: number): void {
    if (version >= this.#firstVersion) return;
    const message =
      'The state was damaged and rebuilt from a later snapshot; start the read again.';
    throw new ThemisError('THEMIS_SNAPSHOT_EXPIRED', message);
  }

  /** All live versions, ascending. Another thread may see one twice, if its slot changes. */
  versions(): Float64Array {
    if (this.count === 0) return nothing;
    const used = Atomics.load(this.#words, usedWord);
    const found = new Float64Array(used);
    let length = 0;
    for (let slot = 0; slot < used; slot++) {
      const value = Atomics.load(this.#longs, firstSlotLong + slot);
      if (value !== 0n) found[length++] = Number(value) - 1;
    }
    return found.subarray(0, length).sort();
  }

  /** Upper bound on the history records in the store. At 0, readers can skip the history. */
  get historyRecords(): number {
    return Atomics.load(this.#words, historyWord);
  }

  /** Called by the applying thread: before it adds records, and after it removed some. */
  setHistoryRecords(count: number): void {
    Atomics.store(this.#words, historyWord, count);
  }
}

const nothing = new Float64Array(0);

/** The first of the ascending versions that is not below `from`; infinity if there is none. */
export function firstVersionFrom(versions: Float64Array, from: number): number {
  const low = lowerBound(0, versions.length, (at) => (versions[at] as number) < from);
  return low < versions.length ? (versions[low] as number) : Number.POSITIVE_INFINITY;
}

/** True when one of the ascending versions is in [from, until). */
export function someVersionIn(versions: Float64Array, from: number, until: number): boolean {
  return firstVersionFrom(versions, from) < until;
}
