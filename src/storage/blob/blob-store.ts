/**
 * Writes, reads and deletes large values on devices. The main thread keeps the state; other threads
 * encode, write and read the bytes.
 *
 *   write -> draft -> its manifest goes through the log -> settle -> read -> remove
 *
 * Fragments are durable before the log names them. A crash in between leaves unnamed fragments,
 * which `findGarbage` lists, and never a name without data.
 */

import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { FragmentName } from '../device/index.ts';
import { costOfCopy, type LargeValueCache } from '../state/index.ts';
import { startGeneration } from './blob-generation.ts';
import { type BlobExtent, BlobPins } from './blob-pins.ts';
import type { BlobDevices } from './blob-ports.ts';
import { type ByteRange, partsOfRange, readInChunks } from './blob-read-stream.ts';
import { BlobReader, type ReaderDeps } from './blob-reader.ts';
import type { BlobWriteStream } from './blob-write-stream.ts';
import type { BlobDraft } from './blob-writer.ts';
import { BlobWrites, closedError, type WritesDeps } from './blob-writes.ts';
import { decodeManifest, type Manifest } from './manifest.ts';
import type { DurableCode } from './redundancy.ts';
import { type SizedExtent, sizedExtent } from './replaced-values.ts';
import { bytesOf, type StripeRange } from './stripe-layout.ts';

/** `memoryBytes` must hold two of the largest stripes. */
export interface BlobStoreDeps
  extends Omit<ReaderDeps, 'devices' | 'damaged'>,
    Omit<WritesDeps, 'names' | 'incomplete'> {
  readonly devices: BlobDevices;
  readonly cache?: LargeValueCache;
  readonly redundancyOf: (key: Uint8Array) => DurableCode;
  /**
   * The highest blob that the state or the log names; 0 for none. Called before the first write.
   */
  readonly knownBlobMax: () => Promise<number>;
}

/** Reports that trigger repair. */
export interface BlobStoreListener {
  /** A read found an unusable fragment. */
  damaged(name: FragmentName): void;
  /** A value was committed without these fragments, because devices failed or were too slow. */
  incomplete(missing: readonly FragmentName[]): void;
}

export class BlobStore {
  readonly pins: BlobPins;
  listener: BlobStoreListener | null = null;
  readonly #deps: BlobStoreDeps;
  readonly #writes: BlobWrites;
  readonly #reader: BlobReader;
  readonly #downloads = { freeBytes: limits.downloadPoolBytes };
  /** Blobs below it are of earlier generations. */
  #firstBlob = Number.POSITIVE_INFINITY;
  #isClosed = false;

  constructor(deps: BlobStoreDeps) {
    assert(deps.memoryBytes >= 2 * limits.blobSlotBytesMax, 'the slab holds two stripes');
    const damaged = (name: FragmentName): void => this.listener?.damaged(name);
    this.#deps = deps;
    this.#writes = new BlobWrites({
      ...deps,
      names: async () => {
        const names = await startGeneration(deps.devices, await deps.knownBlobMax());
        this.#firstBlob = names.first;
        return names;
      },
      incomplete: (missing) => this.listener?.incomplete(missing),
    });
    this.#reader = new BlobReader({ ...deps, damaged });
    this.pins = new BlobPins(({ blob, stripes, width }) => {
      deps.cache?.delete(blob);
      deps.devices.forgetBlob(blob, stripes, width);
    });
  }

  /** Values that are being written or read. */
  get active(): number {
    return this.#writes.active + this.#reader.active;
  }

  /** See BlobWrites. */
  get uncommitted(): number[] {
    return this.#writes.uncommitted;
  }

  /**
   * Resolves when enough fragments are durable. The caller then writes `draft.manifest` to the log
   * and calls `settle`. It may change the value once the call returns; `isStable` promises that it
   * will not, which saves a copy when the slab is full. A failed write leaves nothing. Errors:
   * THEMIS_VALUE_TOO_LARGE, THEMIS_DEVICES_TOO_FEW, THEMIS_DISK_FULL, THEMIS_DEADLINE_EXCEEDED,
   * THEMIS_CLOSED.
   */
  write(key: Uint8Array, value: Uint8Array, isStable = false): Promise<BlobDraft> {
    return this.#writes.write(this.#deps.redundancyOf(key), value, isStable);
  }

  /** Starts a value of unknown length. Errors: those of `write`. */
  openWriteStream(key: Uint8Array): Promise<BlobWriteStream> {
    return this.#writes.openStream(this.#deps.redundancyOf(key));
  }

  /**
   * `committed`: the log names the draft. `abandoned`: it never will, so its fragments are deleted.
   */
  settle(draft: BlobDraft, outcome: 'committed' | 'abandoned'): void {
    this.#writes.settle(draft.blob, outcome);
  }

  /**
   * Returns the value, or a range of it, in a new buffer. Errors: THEMIS_BLOB_LOST;
   * THEMIS_VALUE_TOO_LARGE for one that must be streamed; THEMIS_STATE_CORRUPT for a damaged
   * manifest; THEMIS_OVERLOADED.
   */
  async read(manifest: Uint8Array, range: ByteRange = {}): Promise<Buffer> {
    this.#checkOpen();
    const decoded = decodeManifest(this.#deps.kernel, manifest);
    return this.#readPinned(decoded, partsOfRange(decoded, range));
  }

  /** Like `read`, but blocks the event loop. */
  readSync(manifest: Uint8Array): Buffer {
    this.#checkOpen();
    const decoded = decodeManifest(this.#deps.kernel, manifest);
    return this.#reader.readSync(decoded);
  }

  /**
   * Yields a range of a value in chunks, and pins the blob until the iteration
   * ends. Errors: those of `read`, without its limit on the length.
   */
  async *readStream(
    manifest: Uint8Array,
    range: ByteRange = {},
  ): AsyncGenerator<Buffer, void, undefined> {
    this.#checkOpen();
    const decoded = decodeManifest(this.#deps.kernel, manifest);
    this.pins.pin(decoded.blob);
    try {
      const read = (stripe: StripeRange) => this.#readPinned(decoded, [stripe]);
      yield* readInChunks(partsOfRange(decoded, range), read, this.#downloads);
    } finally {
      this.pins.unpin(decoded.blob);
    }
  }

  extentOf({ manifest }: { readonly manifest: Uint8Array }): SizedExtent {
    return sizedExtent(decodeManifest(this.#deps.kernel, manifest));
  }

  /** Deletes blobs that no version needs; the log must already have that durably. */
  remove(blobs: readonly BlobExtent[]): void {
    for (const extent of blobs) this.pins.release(extent);
  }

  /**
   * Lists the unnamed blobs of earlier generations: replaced values, and those of crashed writes.
   * Call it after the log is applied, when no command can name them any more. `settle` and the
   * state report those of the current generation. Yields to the event loop between steps.
   */
  async findGarbage(isNamed: (blob: number) => boolean): Promise<SizedExtent[]> {
    const { devices } = this.#deps;
    const garbage = new Map<number, SizedExtent>();
    let cursor: number | null = 0;
    while (cursor !== null && !this.#isClosed) {
      cursor = devices.visit(cursor, limits.garbageStepEntries, (name, place) => {
        const { blob } = name;
        if (blob >= this.#firstBlob || isNamed(blob)) return;
        const { stripes = 0, width = 0, bytes = 0 } = garbage.get(blob) ?? {};
        garbage.set(blob, {
          blob,
          stripes: Math.max(stripes, name.stripe + 1),
          width: Math.max(width, name.number + 1),
          bytes: bytes + place.bytes,
        });
      });
      if (cursor !== null) await new Promise<void>((resolve) => this.#deps.defer(resolve));
    }
    return [...garbage.values()].sort((a, b) => a.blob - b.blob);
  }

  /** Rejects unfinished writes and queued reads, and waits for running ones. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await Promise.all([this.#reader.close(), this.#writes.close()]);
    this.#deps.cache?.resize(0);
  }

  async #readPinned(manifest: Manifest, ranges: readonly StripeRange[]): Promise<Buffer> {
    this.#checkOpen();
    const [{ blob }, { cache }, { budget }] = [manifest, this.#deps, this.#reader];
    const bytes = bytesOf(ranges);
    const cached = budget.isOverdrawn ? undefined : cache?.get(blob);
    if (cached !== undefined && ranges[0] !== undefined) {
      const start = ranges[0].stripe * manifest.stripeBytes + ranges[0].from;
      const copy = Buffer.allocUnsafeSlow(bytes);
      copy.set(cached.subarray(start, start + bytes));
      return budget.spend(costOfCopy(bytes), copy);
    }
    this.pins.pin(blob);
    try {
      const value = await this.#reader.read(manifest, ranges);
      // While it is pinned, so that its deletion follows.
      if (bytes === manifest.length && bytes <= limits.loopReadBytes) cache?.offer(blob, value);
      return value;
    } finally {
      this.pins.unpin(blob);
    }
  }

  #checkOpen(): void {
    if (this.#isClosed) throw closedError();
  }
}
