/**
 * Compaction of one device: copies the fragments of a volume that is mostly garbage to the current
 * one, from the last to the first, and shortens its file at each step. So a full disk needs room
 * for one step only, and each step frees some.
 *
 *   candidate -> [ copy, sync, read back, verify -> index switched -> cut ] ... -> freed
 *
 * Invariants:
 * - A place leaves the index only for a copy that was read back from the disk and verified.
 * - Only ranges without indexed fragments are cut or freed.
 * - A damaged fragment is reported and never copied; its volume is held until repair has rebuilt
 *   the fragment elsewhere and it is removed here.
 */
import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { AppendQueue, CopyResult } from './append-queue.ts';
import type { DeviceCall } from './device-call.ts';
import type { DeviceFault } from './device-fault.ts';
import { type FragmentName, fragmentFootprint } from './fragment.ts';
import type { FragmentIndex, IndexedFragment } from './fragment-index.ts';
import { listedFragment, listedFragments, listLength, listRowWords } from './fragment-list.ts';
import type { DeviceRoom } from './free-space.ts';
import { volumeDataOffset } from './volume.ts';
import type { Volume, VolumeBook } from './volume-book.ts';

export interface CompactionDeps {
  readonly device: number;
  readonly call: DeviceCall;
  readonly book: VolumeBook;
  readonly index: FragmentIndex;
  readonly queue: AppendQueue;
  /**
   * Volumes to copy now: none, those that are mostly garbage, or, on a full device, every one that
   * frees space.
   */
  readonly copies: () => 'none' | 'some' | 'all';
  /** False when the device is closed or failed. */
  readonly mayFree: () => boolean;
  readonly damaged: (name: FragmentName, why: string) => void;
  readonly faulted: (fault: DeviceFault) => void;
  /** Space was freed; `room` is the new measurement. */
  readonly freed: (room: DeviceRoom) => void;
}

export class Compaction {
  readonly #deps: CompactionDeps;
  #run: Promise<void> | null = null;

  constructor(deps: CompactionDeps) {
    this.#deps = deps;
  }

  /** Starts compacting if it is idle and a volume is worth it. */
  wake(): void {
    if (this.#run !== null || this.#candidate() === null) return;
    this.#run = this.#work();
  }

  async idle(): Promise<void> {
    while (this.#run !== null) await this.#run;
  }

  /** Frees all garbage, however little. False if some stays, as beside a damaged fragment. */
  async purge(): Promise<boolean> {
    const { book, call, faulted, mayFree } = this.#deps;
    // A running step may still copy fragments that were removed after it began.
    await this.idle();
    if (!mayFree()) return false;
    // A failed write may have left a part of a fragment after the end of a volume.
    for (const volume of book.condemnGarbage()) {
      if (volume.compaction !== 'none' || volume.end === volume.fileBytes) continue;
      if (book.volume(volume.number) !== volume) continue;
      volume.compaction = 'busy';
      const cut = await call.run('cut-volume', { volume: volume.number, end: volume.end });
      volume.compaction = 'none';
      if (cut.kind === 'fault') {
        faulted(cut.fault);
        return false;
      }
      book.cut(volume, volume.end);
    }
    this.wake();
    await this.idle();
    return !book.hasCondemned && mayFree();
  }

  #candidate(): Volume | null {
    if (!this.#deps.mayFree()) return null;
    return this.#deps.book.candidate(this.#deps.copies());
  }

  async #work(): Promise<void> {
    // Fragments removed in the same tick need not be copied.
    await Promise.resolve();
    for (let volume = this.#candidate(); volume !== null; volume = this.#candidate()) {
      volume.compaction = 'busy';
      if (!volume.isSealed) await this.#seal(volume);
      if (volume.isSealed && volume.fragments > 0) await this.#empty(volume);
      // Blocked until one of its fragments is removed, or there is room again.
      volume.compaction = 'blocked';
      if (volume.isSealed && volume.fragments === 0) await this.#free(volume);
    }
    this.#run = null;
  }

  /** Seals through the queue, after pending appends. A queue that refuses leaves it unsealed. */
  #seal(volume: Volume): Promise<void> {
    return new Promise((resolve) => {
      this.#deps.queue.push({ kind: 'seal', volume, bytes: 0, done: resolve });
    });
  }

  /** Copies the volume's live fragments, as far as they are intact and the device accepts them. */
  async #empty(volume: Volume): Promise<void> {
    const { device, index } = this.#deps;
    const rows = index.rowsOf(device, volume.number);
    let left = listLength(rows);
    assert(left === volume.fragments, 'compaction knows every fragment of its volume');
    let isWhole = await this.#cut(volume, endOf(rows, left));
    while (left > 0) {
      const { first, bytes } = stepBefore(rows, left);
      const step = rows.slice(first * listRowWords, left * listRowWords);
      const copied = await this.#copy(volume, step, bytes);
      if (copied === 'refused') return;
      left = first;
      // A damaged fragment stays in place until it is rebuilt.
      isWhole = isWhole && copied === 'whole' && (await this.#cut(volume, endOf(rows, left)));
    }
  }

  /** Frees the space after `end`; false when that failed. */
  async #cut(volume: Volume, end: number): Promise<boolean> {
    const { book, call, faulted, freed } = this.#deps;
    if (end === volume.end) return true;
    const cut = await call.run('cut-volume', { volume: volume.number, end });
    if (cut.kind === 'fault') {
      faulted(cut.fault);
      return false;
    }
    book.cut(volume, end);
    freed(cut.value);
    return true;
  }

  async #copy(
    volume: Volume,
    rows: Uint32Array,
    bytes: number,
  ): Promise<'whole' | 'damaged' | 'refused'> {
    const { queue } = this.#deps;
    const result = await new Promise<CopyResult | null>((resolve) => {
      queue.push({ kind: 'copy', from: volume.number, rows, bytes, done: resolve });
    });
    if (result === null) return 'refused';
    this.#switch(volume.number, result);
    for (const { row, why } of result.damages) {
      const fragment = listedFragment(rows, row);
      // A fragment that was removed during the read is not reported.
      const isIndexed = this.#placesIn(volume.number, fragment).some(
        ({ offset }) => offset === fragment.offset,
      );
      if (isIndexed) this.#deps.damaged(fragment, why);
    }
    return result.damages.length === 0 ? 'whole' : 'damaged';
  }

  /** Points the index at the copies, unless the originals were removed meanwhile. */
  #switch(from: number, { volume: to, rows }: CopyResult): void {
    const { device, index, book } = this.#deps;
    for (const copy of listedFragments(rows)) {
      const [original] = this.#placesIn(from, copy);
      if (original === undefined) continue;
      const { offset, bytes, digest } = copy;
      index.add(copy, { device, volume: to, offset, bytes, digest });
      book.added(to, copy.bytes);
      index.remove(copy, original);
      book.removed(from, original.bytes);
    }
  }

  #placesIn(volume: number, name: FragmentName): IndexedFragment[] {
    const { device, index } = this.#deps;
    return index.places(name).filter((place) => place.device === device && place.volume === volume);
  }

  async #free(volume: Volume): Promise<void> {
    const { book, call, faulted, freed } = this.#deps;
    const result = await call.run('free-volume', { volume: volume.number });
    if (result.kind === 'fault') {
      faulted(result.fault);
      return;
    }
    book.drop(volume);
    freed(result.value);
  }
}

/** The fragments before row `end` that one step copies. */
function stepBefore(
  rows: Uint32Array,
  end: number,
): { readonly first: number; readonly bytes: number } {
  let first = end;
  let bytes = 0;
  while (first > 0) {
    const footprint = fragmentFootprint(listedFragment(rows, first - 1).bytes);
    if (first < end && bytes + footprint > limits.compactionStepBytes) break;
    bytes += footprint;
    first -= 1;
  }
  return { first, bytes };
}

/** The end offset of the first `count` fragments of a volume. */
function endOf(rows: Uint32Array, count: number): number {
  if (count === 0) return volumeDataOffset;
  const { offset, bytes } = listedFragment(rows, count - 1);
  return offset + fragmentFootprint(bytes);
}
