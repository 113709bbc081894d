/**
 * Reads that outlast the version at which they began: cursors, streams and large values. Each pins
 * its version, or retries at a newer one.
 */
import { isThemisError } from '../../runtime/base/index.js';
import { type ByteRange, chunksOfKey, namingKey } from '../../storage/blob/index.js';
import {
  BlobReference,
  type HasExpired,
  type KeyRange,
  type StoreCursor,
  type StoredValue,
} from '../../storage/state/index.js';
import { HoldingCursor, notFound, WaitingCursor } from '../contract/index.js';

import type { StoreDeps } from './store-deps.js';

type VersionReadsDeps = Pick<
  StoreDeps,
  'log' | 'state' | 'reader' | 'liveSnapshots' | 'blobs' | 'metrics'
>;

export class VersionReads {
  readonly #deps: VersionReadsDeps;

  constructor(deps: VersionReadsDeps) {
    this.#deps = deps;
  }

  /**
   * A cursor whose large values stay readable until it is closed. If the range has no write after
   * `unchangedSince`, the state need not have applied more than that.
   */
  iterate(
    range: KeyRange,
    version: number,
    hasExpired?: HasExpired,
    unchangedSince = version,
  ): StoreCursor {
    if (!this.#deps.blobs.inUse) return this.cursor(range, version, hasExpired, unchangedSince);
    // A large value is read when the cursor returns it, and must not be deleted before.
    const release = this.hold(version);
    try {
      return new HoldingCursor(this.cursor(range, version, hasExpired, unchangedSince), release);
    } catch (error) {
      release();
      throw error;
    }
  }

  /** Throws THEMIS_KEY_NOT_FOUND. */
  async *stream(
    key: Uint8Array,
    range: ByteRange,
    version: number,
  ): AsyncGenerator<Buffer, void, undefined> {
    const { reader, blobs } = this.#deps;
    const release = this.hold(version);
    try {
      const value = await reader.get(key, version);
      if (value === undefined) throw notFound(key);
      if (value instanceof BlobReference) yield* chunksOfKey(key, blobs.readStream(value, range));
      else yield value.subarray(range.start, range.end);
    } catch (error) {
      throw this.#counted(error);
    } finally {
      release();
    }
  }

  /**
   * Reads a large value. If it was replaced and deleted before its bytes were read, returns the
   * key's current value.
   */
  async readLarge(
    key: Uint8Array,
    version: number,
    reference: BlobReference,
  ): Promise<Buffer | undefined> {
    const { blobs, reader, liveSnapshots, log } = this.#deps;
    let value: StoredValue | undefined = reference;
    while (value instanceof BlobReference) {
      try {
        return await blobs.read(value);
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_BLOB_LOST')) throw this.#counted(error);
        const now = liveSnapshots.holds(version) ? version : log.committedIndex;
        const { blob } = value;
        value = await reader.get(key, now);
        if (value instanceof BlobReference && value.blob === blob) {
          throw this.#counted(namingKey(key, error));
        }
      }
    }
    return value;
  }

  /** Pins a version; the returned function releases it and is idempotent. */
  hold(version: number): () => void {
    try {
      this.#deps.liveSnapshots.acquire(version);
    } catch (error) {
      throw this.#counted(error);
    }
    let isHeld = true;
    return () => {
      if (isHeld) this.#deps.liveSnapshots.release(version);
      isHeld = false;
    };
  }

  cursor(range: KeyRange, version: number, hasExpired?: HasExpired, needed = version): StoreCursor {
    const { state, reader, liveSnapshots, metrics } = this.#deps;
    try {
      if (state.appliedIndex >= needed) return reader.iterate(range, version, hasExpired);
      liveSnapshots.acquire(version);
    } catch (error) {
      throw this.#counted(error);
    }
    const opened = state.tryToApply(needed).then((isApplied) => {
      if (isApplied) return reader.iterate(range, version, hasExpired);
      return reader.iteratePending(range, version, hasExpired);
    });
    const released = opened.finally(() => liveSnapshots.release(version));
    return new WaitingCursor(released, metrics.countFailure);
  }

  #counted(error: unknown): unknown {
    this.#deps.metrics.countFailure(error);
    return error;
  }
}
