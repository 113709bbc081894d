/**
 * Makes a target store equal to a snapshot of a source. Both are scanned side by side in key order,
 * and only differences are written, so an interrupted or earlier copy is reused.
 */

import { compareBytes, KiB } from '../base/index.js';
import { limits } from '../config/index.js';
import { type PublicStore, StreamSource, type WriteOperation } from '../shard/index.js';
import { BlobReference, userRange } from '../state/index.js';
import { type CopiedValues, identityOf } from './copied-values.js';
import { EntryDigest } from './entry-digest.js';
import { type BackupEntry, EntryReader, WholeCursor } from './entry-reader.js';

export interface MirrorProgress {
  /** Entries of the source that were read, and their bytes; large values count when copied. */
  readonly entries: number;
  readonly bytes: number;
  /** Entries that were written, and those that the source does not have any more. */
  readonly written: number;
  readonly deleted: number;
}

export interface MirrorOptions {
  readonly source: PublicStore;
  /** Of a snapshot that stays open meanwhile. */
  readonly version: number;
  readonly target: PublicStore;
  /** A cluster may store inline what is a large value in the source. */
  readonly isCluster: boolean;
  readonly copied: CopiedValues;
  /** Resolves when this many more bytes may be read; rejects to abort. */
  readonly pace: (bytes: number) => Promise<void>;
  readonly onProgress: (progress: MirrorProgress) => void;
}

/** Size at which a batch is written. */
const batchBytes = 256 * KiB;
/** Batches that are written concurrently. */
const batchesAtOnce = 16;

export class Mirror {
  readonly #options: MirrorOptions;
  readonly #digest = new EntryDigest();
  readonly #writes = new Set<Promise<void>>();
  #failure: unknown = null;
  #batch: WriteOperation[] = [];
  #batchBytes = 0;
  #entries = 0;
  #bytes = 0;
  #written = 0;
  #deleted = 0;

  constructor(options: MirrorOptions) {
    this.#options = options;
  }

  get progress(): MirrorProgress {
    return {
      entries: this.#entries,
      bytes: this.#bytes,
      written: this.#written,
      deleted: this.#deleted,
    };
  }

  /** Writes the differences. Resolves with the digest of the source once they are durable. */
  async run(): Promise<string> {
    const { source, target, version, isCluster, copied } = this.#options;
    const cursor = source.iterate(userRange({}), version);
    const from = new EntryReader(
      isCluster ? new WholeCursor(source, cursor) : cursor,
      (entries, bytes) => this.#read(entries, bytes),
    );
    const to = new EntryReader(target.iterate({}), async () => undefined);
    try {
      await this.#merge(from, to);
    } finally {
      await from.close();
      await to.close();
      await Promise.all(this.#writes);
    }
    this.#throwFailure();
    copied.save();
    return this.#digest.end();
  }

  async #merge(from: EntryReader, to: EntryReader): Promise<void> {
    let here = await from.next();
    let there = await to.next();
    while (here !== null || there !== null) {
      const order = here === null ? 1 : there === null ? -1 : compareBytes(here[0], there[0]);
      if (here !== null && order <= 0) {
        const isSame = order === 0 && there !== null && (await this.#isSame(here, there));
        if (!isSame) await this.#put(here);
      } else if (there !== null) await this.#delete(there[0]);
      if (order <= 0) here = await from.next();
      if (order >= 0) there = await to.next();
    }
    this.#writeBatch();
  }

  /** Counts and digests each entry of the source once. */
  async #read(entries: readonly BackupEntry[], bytes: number): Promise<void> {
    for (const [key, value, expiresMs = 0] of entries) {
      const bytes = value instanceof BlobReference ? identityOf(value) : value;
      this.#digest.add(key, bytes, expiresMs);
    }
    this.#entries += entries.length;
    this.#bytes += bytes;
    this.#options.onProgress(this.progress);
    await this.#options.pace(bytes);
  }

  /** A value that a cluster stores whole may be a large value in the copy. */
  async #isSame([, here, ends]: BackupEntry, [, there, endsThere]: BackupEntry): Promise<boolean> {
    const { copied, target } = this.#options;
    if (ends !== endsThere) return false;
    if (here instanceof BlobReference) {
      return there instanceof BlobReference && copied.sourceOf(there) === identityOf(here);
    }
    return here.equals(there instanceof BlobReference ? await target.whole(there) : there);
  }

  async #put([key, value, expiresMs]: BackupEntry): Promise<void> {
    this.#written++;
    if (value instanceof BlobReference) await this.#putLarge(key, value, expiresMs);
    else await this.#add({ type: 'put', key, value, expiresMs }, key.length + value.length);
  }

  async #putLarge(key: Uint8Array, value: BlobReference, expiresMs?: number): Promise<void> {
    const { source, target, copied } = this.#options;
    const chunks = source.blobs.readStream(value, {});
    await target.putStream(key, new StreamSource(this.#counted(chunks)), expiresMs);
    const blob = (await target.stat(key))?.large?.blob;
    if (blob !== undefined) copied.add(blob, identityOf(value));
    copied.save();
  }

  async *#counted(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      this.#bytes += chunk.length;
      await this.#options.pace(chunk.length);
      yield chunk;
      this.#options.onProgress(this.progress);
    }
  }

  #delete(key: Uint8Array): Promise<void> {
    this.#deleted++;
    return this.#add({ type: 'del', key }, key.length);
  }

  async #add(operation: WriteOperation, bytes: number): Promise<void> {
    this.#batch.push(operation);
    this.#batchBytes += bytes;
    if (this.#batchBytes < batchBytes && this.#batch.length < limits.applyOperationsMax) return;
    this.#writeBatch();
    while (this.#writes.size >= batchesAtOnce) await Promise.race(this.#writes);
    this.#throwFailure();
  }

  #writeBatch(): void {
    if (this.#batch.length === 0) return;
    const written = this.#commit(this.#batch).catch((error: unknown) => {
      this.#failure ??= error;
    });
    this.#batch = [];
    this.#batchBytes = 0;
    this.#writes.add(written);
    written.finally(() => this.#writes.delete(written));
  }

  /** Batches are only for speed and need no atomicity, so shards may take their keys one by one. */
  async #commit(batch: readonly WriteOperation[]): Promise<void> {
    const { target, isCluster } = this.#options;
    if (isCluster) await Promise.all(batch.map((operation) => target.write([operation])));
    else await target.write(batch);
  }

  #throwFailure(): void {
    if (this.#failure !== null) throw this.#failure;
  }
}

/** Reads a copy back; the digest equals that of `Mirror.run` if every byte is right. */
export async function digestOf(
  { target, copied, pace }: Pick<MirrorOptions, 'target' | 'copied' | 'pace'>,
  onProgress: (entries: number, bytes: number) => void,
): Promise<string> {
  const digest = new EntryDigest();
  let [entries, bytes] = [0, 0];
  const reader = new EntryReader(target.iterate({}), async (read, readBytes) => {
    for (const [key, value, expiresMs = 0] of read) {
      const isLarge = value instanceof BlobReference;
      const bytes = isLarge ? (copied.sourceOf(value) ?? (await target.whole(value))) : value;
      digest.add(key, bytes, expiresMs);
    }
    entries += read.length;
    bytes += readBytes;
    onProgress(entries, bytes);
    await pace(readBytes);
  });
  try {
    while ((await reader.next()) !== null);
  } finally {
    await reader.close();
  }
  return digest.end();
}
