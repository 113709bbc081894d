/**
 * The fast path for whole stripes: the addon reads fragments straight into the result buffer,
 * verifies them there and reconstructs data fragments that are known to be missing. One task serves
 * several values, without a message to a thread or a copy. A damaged or moved fragment, or a slow
 * device, makes the read fall back to BlobReader.
 *
 * Invariants: a returned value was verified completely; the buffer of a read that fell back is
 * never returned, since a task may still write to it; at most `tasksMax` of libuv's threads are in
 * use, even if devices hang.
 */
import { must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { type TimerHandle, type Timers, unlessRefused } from '../../runtime/io/index.ts';
import {
  type FragmentReads,
  fragmentRowNumbers,
  LostShards,
  writeFragmentRow,
  writeRebuild,
} from '../../runtime/kernel/index.ts';
import type { BlobDevices } from './blob-ports.ts';
import type { Manifest } from './manifest.ts';
import { fragmentLength, type StripeRange, stripeLength } from './stripe-layout.ts';
import { coalesced } from './task-batcher.ts';

export interface DirectReaderDeps {
  readonly reads: FragmentReads;
  readonly devices: Pick<BlobDevices, 'locate' | 'readPlace'>;
  readonly clusterId: Uint8Array;
  readonly timers: Timers;
}

/** A pending read of adjacent stripes. */
interface Value {
  readonly manifest: Manifest;
  readonly length: number;
  /** `length` plus the padding of the last fragments. */
  readonly paddedLength: number;
  readonly resolve: (value: Buffer | null) => void;
  /** Allocated at the first stripe: a young-generation buffer is cheap to collect. */
  target: Buffer | null;
  /** Stripes still to read; also 0 after a fallback. */
  missing: number;
}

/** One stripe of a pending read. */
interface DirectPart {
  readonly value: Value;
  readonly range: StripeRange;
  /** Offset in the value's buffer. */
  readonly at: number;
}

interface DirectLocation {
  readonly number: number;
  readonly path: string;
  /** The addon's handle for the volume file. */
  readonly volume: number;
  readonly offset: number;
}

interface DirectBatch {
  readonly parts: DirectPart[];
  /** Exclusive end of the rows of each part. */
  readonly ends: number[];
  /** The volume of each row. */
  readonly paths: string[];
  /** See `writeRebuild`. */
  readonly rebuilds: number[];
  /** For each part, its value's buffer, followed by a parity buffer if parity is read. */
  readonly targets: Buffer[];
  bytes: number;
}

/** Maximum fragments per task. */
const rowsMax = 1_024;

/** Concurrent tasks. libuv has four threads for all file operations of the process. */
export const tasksMax = 2;

export class DirectReader {
  readonly #deps: DirectReaderDeps;
  readonly #lost = new LostShards();
  /** Numbers of volumes by path, least recently used first. */
  readonly #volumes = new Map<string, number>();
  /** Reused, since the addon copies it. */
  readonly #rows = new Float64Array(rowsMax * fragmentRowNumbers);
  #waiting: DirectPart[] = [];
  #running = 0;
  /** Overdue tasks. While there are any, all reads fall back. */
  #late = 0;
  /** Reads of the same tick share tasks. */
  readonly #schedule = coalesced(() => {
    while (this.#running < tasksMax && this.#waiting.length > 0) this.#start();
  });

  constructor(deps: DirectReaderDeps) {
    this.#deps = deps;
  }

  /** Returns the adjacent stripes in a new buffer, or null if the read must fall back. */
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

  /** Queued reads fall back. */
  close(): void {
    for (const { value } of this.#waiting.splice(0)) fallBack(value);
    for (const volume of this.#volumes.values()) this.#deps.reads.close(volume);
    this.#volumes.clear();
  }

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
      if (part.value.missing > 0 && !this.#plan(part, batch)) fallBack(part.value);
    }
    this.#waiting.splice(0, taken);
    if (batch.parts.length > 0) this.#run(batch);
  }

  /** Adds a stripe to a task; false if it has too few fragments. */
  #plan(part: DirectPart, batch: DirectBatch): boolean {
    const { value, range, at } = part;
    const { manifest } = value;
    const { blob, blockBytes, data, parity, digests } = manifest;
    const { stripe } = range;
    const length = stripeLength(manifest, stripe);
    const bytes = fragmentLength(manifest, length);
    const places = this.#places(manifest, stripe, Math.ceil(length / bytes));
    if (places === null) return false;
    // Unpooled: a slice of the pool would keep other buffers alive.
    value.target ??= Buffer.allocUnsafeSlow(value.paddedLength);
    const target = batch.targets.push(value.target) - 1;
    const firstRow = batch.paths.length;
    let parities = 0; // Parity goes to a buffer of its own.
    for (const { number, path, volume, offset } of places) {
      const isParity = number >= data;
      writeFragmentRow(this.#rows, batch.paths.length, {
        volume,
        offset,
        target: isParity ? target + 1 : target,
        at: isParity ? bytes * parities++ : at + number * bytes,
        bytes,
        blockBytes,
        blob,
        stripe,
        number,
        digest: must(digests[stripe * (data + parity) + number], 'a digest for each fragment'),
      });
      batch.paths.push(path);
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
   * The first `count` data fragments, which hold the value's bytes; if one is missing, any `data`
   * fragments, parity last. Null if there are too few.
   */
  #places(
    { blob, data, parity }: Manifest,
    stripe: number,
    count: number,
  ): DirectLocation[] | null {
    const { devices } = this.#deps;
    const places: DirectLocation[] = [];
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

  #run(batch: DirectBatch): void {
    const { reads, clusterId, timers } = this.#deps;
    const rows = this.#rows.subarray(0, batch.paths.length * fragmentRowNumbers);
    const rebuilds = Float64Array.from(batch.rebuilds);
    let isLate = false;
    const late = (): void => {
      isLate = true;
      this.#late += 1;
      for (const { value } of batch.parts) fallBack(value);
      for (const { value } of this.#waiting.splice(0)) fallBack(value);
    };
    // Waits one more tick: the event loop itself may have been late, with the result pending.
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
    // Evict only after the call: the task may need more files than the cache holds.
    for (const [oldest] of this.#volumes) {
      if (this.#volumes.size <= limits.directVolumesMax) break;
      this.#closeVolume(oldest);
    }
  }

  #settle({ parts, ends, paths }: DirectBatch, failed: readonly number[]): void {
    for (const row of failed) {
      // The path may name another file by now.
      this.#closeVolume(must(paths[row], 'a path for each row'));
      fallBack(must(parts[ends.findIndex((end) => row < end)], 'a row is one of a part').value);
    }
    for (const { value } of parts) {
      if (value.missing === 0) continue;
      value.missing -= 1;
      if (value.missing === 0) value.resolve(value.target?.subarray(0, value.length) ?? null);
    }
  }

  /** Null when the addon's table of open files, shared by the process, is full. */
  #volumeOf(path: string): number | null {
    const volume = this.#volumes.get(path) ?? this.#open(path);
    if (volume === null) return null;
    this.#volumes.delete(path);
    this.#volumes.set(path, volume);
    return volume;
  }

  #open(path: string): number | null {
    return unlessRefused(() => this.#deps.reads.open(path), 'THEMIS_KERNEL_ARGUMENT');
  }

  #closeVolume(path: string): void {
    const volume = this.#volumes.get(path);
    if (volume === undefined) return;
    this.#volumes.delete(path);
    this.#deps.reads.close(volume);
  }
}

/** Bytes of padding in the data fragments of a stripe. */
function paddingOf(manifest: Manifest, { stripe }: StripeRange): number {
  const length = stripeLength(manifest, stripe);
  return manifest.data * fragmentLength(manifest, length) - length;
}

function fallBack(value: Value): void {
  if (value.missing === 0) return;
  value.missing = 0;
  value.resolve(null);
}

/** A partial stripe would overwrite its neighbours in the buffer. */
function areWhole(manifest: Manifest, ranges: readonly StripeRange[]): boolean {
  return ranges.every(
    ({ stripe, from, to }) => from === 0 && to === stripeLength(manifest, stripe),
  );
}
