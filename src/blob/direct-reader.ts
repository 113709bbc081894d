/**
 * The short way for reads of whole stripes: the addon reads fragments into the value's own memory,
 * verifies them there, and computes data fragments that are known to be nowhere; several values in
 * one task, with no message to a thread and no copy in between. What it cannot give (a fragment is
 * damaged or was moved, a device is slow) is left to the long way, which judges and reads around.
 *
 * Invariants: a value that is returned was verified whole; a value that was given up is never
 * returned, as a task may still write to its memory; at most `tasksMax` of libuv's threads are
 * taken, however devices hang.
 */
import { isThemisError, must } from '../base/index.js';
import { limits } from '../config/index.js';
import { queueMicrotask, type TimerHandle, type Timers } from '../io/index.js';
import {
  type FragmentReads,
  fragmentRowNumbers,
  LostShards,
  writeFragmentRow,
  writeRebuild,
} from '../kernel/index.js';
import type { BlobDevices } from './blob-ports.js';
import type { Manifest } from './manifest.js';
import { fragmentLength, type StripeRange, stripeLength } from './stripe-layout.js';

export interface DirectReaderDeps {
  readonly reads: FragmentReads;
  readonly devices: Pick<BlobDevices, 'locate' | 'readPlace'>;
  readonly clusterId: Uint8Array;
  readonly timers: Timers;
}

/** A value, or stripes of it, that somebody waits for. */
interface Value {
  readonly manifest: Manifest;
  readonly length: number;
  /** `length`, and what the last fragments hold beyond it. */
  readonly paddedLength: number;
  readonly resolve: (value: Buffer | null) => void;
  /** Taken with the first stripe: memory that is young when it is dropped costs little. */
  target: Buffer | null;
  /** Stripes that were not read yet; 0 as well when it was given up. */
  missing: number;
}

/** A stripe of it. */
interface DirectPart {
  readonly value: Value;
  readonly range: StripeRange;
  /** Where in the value's memory. */
  readonly at: number;
}

/** A fragment, and where it lies. */
interface DirectPlace {
  readonly number: number;
  readonly path: string;
  /** Of the path. */
  readonly volume: number;
  readonly offset: number;
}

/** What one task reads. */
interface DirectBatch {
  readonly parts: DirectPart[];
  /** Behind the last row of each part. */
  readonly ends: number[];
  /** The volume of each row. */
  readonly paths: string[];
  /** Numbers for the addon. */
  readonly rebuilds: number[];
  /** Of each part its value's memory, and behind it room for parity where that is read. */
  readonly targets: Buffer[];
  bytes: number;
}

/** Fragments that one task reads. */
const rowsMax = 1_024;

/** Tasks at once. libuv has four threads for all that a process does with files. */
export const tasksMax = 2;

export class DirectReader {
  readonly #deps: DirectReaderDeps;
  readonly #lost = new LostShards();
  /** Numbers of volumes by path, least recently used first. */
  readonly #volumes = new Map<string, number>();
  /** Described here, and copied by the call. */
  readonly #rows = new Float64Array(rowsMax * fragmentRowNumbers);
  #waiting: DirectPart[] = [];
  #running = 0;
  /** Tasks that are late. While there are some, everything goes the long way. */
  #late = 0;
  #isScheduled = false;

  constructor(deps: DirectReaderDeps) {
    this.#deps = deps;
  }

  /** The stripes, which adjoin, in memory of their own; null when they must go the long way. */
  read(manifest: Manifest, ranges: readonly StripeRange[]): Promise<Buffer | null> {
    const isFull = this.#waiting.length + ranges.length > limits.blobReadsWaitingMax;
    if (this.#late > 0 || isFull || ranges.length === 0 || !areWhole(manifest, ranges)) {
      return Promise.resolve(null);
    }
    return new Promise((resolve) => {
      const length = ranges.reduce((sum, { from, to }) => sum + to - from, 0);
      const missing = ranges.length;
      const paddedLength = length + paddingOf(manifest, must(ranges.at(-1), 'there are some'));
      const value = { manifest, length, paddedLength, resolve, target: null, missing };
      let at = 0;
      for (const range of ranges) {
        this.#waiting.push({ value, range, at });
        at += range.to - range.from;
      }
      this.#schedule();
    });
  }

  /** Sends what waits the long way, and closes the files. */
  close(): void {
    for (const { value } of this.#waiting.splice(0)) giveUp(value);
    for (const volume of this.#volumes.values()) this.#deps.reads.close(volume);
    this.#volumes.clear();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // What else this turn of the event loop brings goes into the same tasks.
    queueMicrotask(() => {
      this.#isScheduled = false;
      while (this.#running < tasksMax && this.#waiting.length > 0) this.#start();
    });
  }

  /** Sends the next stripes to a task; what cannot go there takes the long way. */
  #start(): void {
    const batch: DirectBatch = {
      parts: [],
      ends: [],
      paths: [],
      rebuilds: [],
      targets: [],
      bytes: 0,
    };
    let taken = 0;
    for (const part of this.#waiting) {
      const isFull = batch.paths.length + part.value.manifest.data > rowsMax;
      if (isFull || batch.bytes >= limits.blobDirectBatchBytes) break;
      taken += 1;
      if (part.value.missing > 0 && !this.#plan(part, batch)) giveUp(part.value);
    }
    this.#waiting.splice(0, taken);
    if (batch.parts.length > 0) this.#run(batch);
  }

  /** Adds a stripe to a task; false when too little of it is left. */
  #plan(part: DirectPart, batch: DirectBatch): boolean {
    const { value, range, at } = part;
    const { manifest } = value;
    const { data, parity } = manifest;
    const { stripe } = range;
    const length = stripeLength(manifest, stripe);
    const bytes = fragmentLength(manifest, length);
    const places = this.#places(manifest, stripe, Math.ceil(length / bytes));
    if (places === null) return false;
    // Memory of its own: the pool of small buffers would keep it alive with others.
    value.target ??= Buffer.allocUnsafeSlow(value.paddedLength);
    const target = batch.targets.push(value.target) - 1;
    const firstRow = batch.paths.length;
    let parities = 0; // Fragments of parity, which have a place of their own.
    for (const place of places) {
      const isParity = place.number >= data;
      const where = isParity ? bytes * parities++ : at + place.number * bytes;
      this.#addRow(batch, manifest, stripe, place, bytes, isParity ? target + 1 : target, where);
    }
    if (parities > 0) {
      batch.targets.push(Buffer.allocUnsafeSlow(bytes * parities));
      const present = places.reduce((mask, { number }) => mask | (1n << BigInt(number)), 0n);
      const product = this.#lost.product(data, parity, present);
      writeRebuild(batch.rebuilds, product, firstRow, target, (shard) => at + shard * bytes);
    }
    batch.parts.push(part);
    batch.ends.push(batch.paths.length);
    batch.bytes += length;
    return true;
  }

  /**
   * Where to read a stripe whose first `count` data fragments hold bytes of the value: these, or
   * when some are nowhere `data` others, parity last; null when there are not so many.
   */
  #places({ blob, data, parity }: Manifest, stripe: number, count: number): DirectPlace[] | null {
    const { devices } = this.#deps;
    const places: DirectPlace[] = [];
    const add = (number: number): void => {
      const place = devices.locate(blob, stripe, number);
      if (place === null) return;
      const { path, offset } = devices.readPlace(place);
      const volume = this.#volumeOf(path);
      if (volume !== null) places.push({ number, path, volume, offset });
    };
    for (let number = 0; number < count; number++) add(number);
    if (places.length === count) return places;
    for (let number = count; number < data + parity && places.length < data; number++) add(number);
    return places.length === data ? places : null;
  }

  #addRow(
    batch: DirectBatch,
    { blob, blockBytes, data, parity, digests }: Manifest,
    stripe: number,
    { number, path, volume, offset }: DirectPlace,
    bytes: number,
    target: number,
    at: number,
  ): void {
    writeFragmentRow(this.#rows, batch.paths.length, {
      volume,
      offset,
      target,
      at,
      bytes,
      blockBytes,
      blob,
      stripe,
      number,
      digest: must(digests[stripe * (data + parity) + number], 'a digest for each fragment'),
    });
    batch.paths.push(path);
  }

  #run(batch: DirectBatch): void {
    const { reads, clusterId, timers } = this.#deps;
    const rows = this.#rows.subarray(0, batch.paths.length * fragmentRowNumbers);
    const rebuilds = Float64Array.from(batch.rebuilds);
    let isLate = false;
    const late = (): void => {
      isLate = true;
      this.#late += 1;
      for (const { value } of batch.parts) giveUp(value);
      for (const { value } of this.#waiting.splice(0)) giveUp(value);
    };
    // After a turn more: the event loop itself may have been late, and the answer be there.
    const check = (): void => {
      timer = timers.after(1, late);
    };
    let timer: TimerHandle = timers.after(limits.blobDirectMs, check);
    this.#running += 1;
    reads.read(rows, rebuilds, clusterId, batch.targets, (failed) => {
      timer.cancel();
      this.#running -= 1;
      if (isLate) this.#late -= 1;
      this.#settle(batch, failed);
      this.#schedule();
    });
    // Not before: the task may need more files than are kept open, and has them now.
    for (const [oldest] of this.#volumes) {
      if (this.#volumes.size <= limits.directVolumesMax) break;
      this.#forget(oldest);
    }
  }

  #settle({ parts, ends, paths }: DirectBatch, failed: readonly number[]): void {
    for (const row of failed) {
      // A file that was open may not be the one that has the name now.
      this.#forget(must(paths[row], 'a path for each row'));
      giveUp(must(parts[ends.findIndex((end) => row < end)], 'a row is one of a part').value);
    }
    for (const { value } of parts) {
      if (value.missing === 0) continue;
      value.missing -= 1;
      if (value.missing === 0) value.resolve(value.target?.subarray(0, value.length) ?? null);
    }
  }

  /** Null while the stores of this process have as many files open as the addon can tell apart. */
  #volumeOf(path: string): number | null {
    const volume = this.#volumes.get(path) ?? this.#open(path);
    if (volume === null) return null;
    this.#volumes.delete(path);
    this.#volumes.set(path, volume);
    return volume;
  }

  #open(path: string): number | null {
    try {
      return this.#deps.reads.open(path);
    } catch (error) {
      if (isThemisError(error, 'THEMIS_KERNEL_ARGUMENT')) return null;
      throw error;
    }
  }

  #forget(path: string): void {
    const volume = this.#volumes.get(path);
    if (volume === undefined) return;
    this.#volumes.delete(path);
    this.#deps.reads.close(volume);
  }
}

/** Bytes that the data fragments of a stripe hold beyond it. */
function paddingOf(manifest: Manifest, { stripe }: StripeRange): number {
  const length = stripeLength(manifest, stripe);
  return manifest.data * fragmentLength(manifest, length) - length;
}

function giveUp(value: Value): void {
  if (value.missing === 0) return;
  value.missing = 0;
  value.resolve(null);
}

/** Parts of stripes have a place that is not theirs in the value's memory. */
function areWhole(manifest: Manifest, ranges: readonly StripeRange[]): boolean {
  return ranges.every(
    ({ stripe, from, to }) => from === 0 && to === stripeLength(manifest, stripe),
  );
}
