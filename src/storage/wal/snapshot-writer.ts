/**
 * Writes a snapshot: aside as `.partial`, synced, verified by reading all of it back, renamed,
 * its folder synced. A crash before the rename leaves a `.partial`, which the next open removes;
 * after it, a whole snapshot.
 */
import { assert, compareBytes, ThemisError, viewOf, writeU64 } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type FileHandle,
  type FileSystem,
  stateSpaceOf,
  writeWhole,
} from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { hashEntries, indexEntries } from './snapshot-chunk.ts';
import {
  chunkHeaderBytes,
  chunksStart,
  encodeFooter,
  encodeHeader,
  entryHeaderBytes,
  type SnapshotHeader,
  type SnapshotManifest,
  sealChunk,
  sealOf,
  snapshotBlockBytes,
  snapshotCorrupt,
} from './snapshot-file.ts';
import { verifySnapshot } from './snapshot-reader.ts';
import { StateHash } from './state-hash.ts';

export const partialSuffix = '.partial';

export interface SnapshotOptions extends SnapshotHeader {
  /** Bytes of entries after which a chunk ends; tests make it small. */
  readonly chunkBytes?: number;
}

/**
 * Invariants: keys come in ascending order; a chunk is at most `chunkBytes` of entries, or one
 * entry; memory is one chunk. After an error of any method only `abort` may follow.
 */
export class SnapshotWriter {
  readonly #fs: FileSystem;
  readonly #kernel: Kernel;
  readonly #path: string;
  readonly #header: SnapshotHeader;
  readonly #headerBlock: Uint8Array;
  readonly #chunkBytes: number;
  readonly #hash = new StateHash();
  #file: FileHandle | null;
  #chunk: Uint8Array;
  #view: DataView;
  /** Bytes of entries in the current chunk, and their count. */
  #used = 0;
  #chunkEntries = 0;
  #lastKey: Uint8Array | null = null;
  #position = chunksStart;
  #chain: number;
  #chunks = 0;
  #entries = 0;

  /** Starts `<path>.partial`; throws the system's errors. A leftover of that name is removed. */
  constructor(fs: FileSystem, path: string, kernel: Kernel, options: SnapshotOptions) {
    const { chunkBytes = limits.snapshotChunkBytes, ...header } = options;
    this.#fs = fs;
    this.#kernel = kernel;
    this.#path = path;
    this.#header = header;
    this.#chunkBytes = chunkBytes;
    this.#chunk = new Uint8Array(chunkHeaderBytes + chunkBytes);
    this.#view = viewOf(this.#chunk);
    this.#headerBlock = encodeHeader(kernel, header);
    this.#chain = sealOf(this.#headerBlock);
    if (fs.stat(this.#partial) !== null) fs.unlink(this.#partial);
    // Must come last: a writer whose constructor threw cannot be aborted.
    this.#file = fs.open(this.#partial, { access: 'read-write', create: true });
  }

  get #partial(): string {
    return this.#path + partialSuffix;
  }

  /**
   * Adds one entry; copies key and value. Keys must ascend. Throws THEMIS_KEY_TOO_LARGE,
   * THEMIS_VALUE_TOO_LARGE, and the system's errors.
   */
  add(key: Uint8Array, value: Uint8Array, version: number, kind: number): void {
    this.#checkEntry(key, value);
    const bytes = entryHeaderBytes + key.length + value.length;
    if (this.#used > 0 && this.#used + bytes > this.#chunkBytes) this.#flush();
    this.#reserve(bytes);
    const at = chunkHeaderBytes + this.#used;
    this.#view.setUint32(at, key.length, true);
    this.#view.setUint32(at + 4, value.length, true);
    writeU64(this.#view, at + 8, version);
    this.#view.setUint8(at + entryHeaderBytes - 1, kind);
    const keyAt = at + entryHeaderBytes;
    this.#chunk.set(key, keyAt);
    this.#chunk.set(value, keyAt + key.length);
    this.#lastKey = this.#chunk.subarray(keyAt, keyAt + key.length);
    this.#used += bytes;
    this.#chunkEntries++;
  }

  /**
   * Ends the snapshot and makes it durable under its name. Throws THEMIS_SNAPSHOT_CORRUPT when the
   * bytes read back differ from those written, and the system's errors.
   */
  finish(): SnapshotManifest {
    if (this.#used > 0) this.#flush();
    const counts = {
      chain: this.#chain,
      chunks: this.#chunks,
      entries: this.#entries,
      fileBytes: this.#position + snapshotBlockBytes,
      stateHash: this.#hash.value,
    };
    const header = this.#headerBlock;
    const footer = encodeFooter(this.#kernel, { headerCrc: sealOf(header), ...counts });
    const file = this.#opened();
    writeWhole(file, header, header.length, 0);
    writeWhole(file, header, header.length, snapshotBlockBytes);
    writeWhole(file, footer, footer.length, this.#position);
    file.sync();
    this.#close();
    const found = verifySnapshot(this.#fs, this.#partial, this.#kernel);
    const same = found.chain === counts.chain && found.stateHash === counts.stateHash;
    if (!same) throw snapshotCorrupt(this.#partial, 'it reads back differently');
    this.#fs.rename(this.#partial, this.#path);
    this.#fs.syncDirectory(this.#path.slice(0, this.#path.lastIndexOf('/')) || '/');
    return { ...this.#header, ...counts };
  }

  /** Closes and removes the partial file. Does nothing after `finish`. */
  abort(): void {
    this.#close();
    if (this.#fs.stat(this.#partial) !== null) this.#fs.unlink(this.#partial);
  }

  #checkEntry(key: Uint8Array, value: Uint8Array): void {
    if (key.length > limits.keyBytesMax) {
      throw new ThemisError(
        'THEMIS_KEY_TOO_LARGE',
        `A key of ${key.length} bytes cannot be stored; the limit is ${limits.keyBytesMax}.`,
      );
    }
    if (value.length > limits.valueBytesMax) {
      throw new ThemisError(
        'THEMIS_VALUE_TOO_LARGE',
        `A value of ${value.length} bytes cannot be stored; the limit is ${limits.valueBytesMax}.`,
      );
    }
    const ascends = this.#lastKey === null || compareBytes(this.#lastKey, key) < 0;
    assert(ascends, 'keys of a snapshot ascend');
  }

  /** Makes room for one entry; the buffer grows only for an entry that is larger than a chunk. */
  #reserve(bytes: number): void {
    if (chunkHeaderBytes + this.#used + bytes <= this.#chunk.length) return;
    this.#chunk = new Uint8Array(chunkHeaderBytes + bytes);
    this.#view = viewOf(this.#chunk);
  }

  #flush(): void {
    const length = this.#used;
    assert(length <= this.#chunkBytes || this.#chunkEntries === 1, 'a chunk is bounded');
    const bytes = chunkHeaderBytes + length;
    const payload = this.#chunk.subarray(chunkHeaderBytes, bytes);
    const index = indexEntries(payload, this.#chunkEntries);
    assert(index !== null, 'a chunk holds the entries that were added');
    hashEntries(this.#kernel, payload, index, this.#hash);
    const header = { sequence: this.#chunks, entries: this.#chunkEntries, length };
    this.#chain = sealChunk(this.#kernel, this.#chunk, header, this.#chain);
    this.#checkSpace();
    writeWhole(this.#opened(), this.#chunk, bytes, this.#position);
    this.#position += bytes;
    this.#chunks++;
    this.#entries += this.#chunkEntries;
    // Copy the key: the chunk's buffer is about to be overwritten.
    this.#lastKey = this.#lastKey?.slice() ?? null;
    this.#used = 0;
    this.#chunkEntries = 0;
  }

  /** A snapshot is about as large as the state, whose compactions need space, too. */
  #checkSpace(): void {
    const space = this.#fs.space(this.#partial);
    if (space.freeBytes >= Math.min(stateSpaceOf(space) / 2, this.#position)) return;
    const message = `There is no space for the snapshot ${this.#path}; free some on its disk.`;
    throw new ThemisError('THEMIS_DISK_FULL', message);
  }

  #opened(): FileHandle {
    if (this.#file !== null) return this.#file;
    throw new ThemisError('THEMIS_CLOSED', `The snapshot ${this.#path} is finished or aborted.`);
  }

  #close(): void {
    const file = this.#file;
    this.#file = null;
    file?.close();
  }
}
