/**
 * Makes a range of a store equal to that of a source. Both are scanned side by side in key order,
 * and only differences are written, so an interrupted or earlier copy is reused.
 */

import { createHash } from 'node:crypto';
import { compareBytes, isBytes, type KeyRange } from '../../runtime/base/index.js';
import { chunksOfKey, lengthOf } from '../../storage/blob/index.js';
import { asInternal, BlobReference, isReserved } from '../../storage/state/index.js';
import type { DataStore } from '../contract/index.js';
import { StreamSource } from '../writes/index.js';
import { BatchWriter, type WriteBatch } from './batch-writer.js';
import { type CopiedValues, identityOf } from './copied-values.js';
import { type BackupEntry, EntryReader, type PageSize, wholeValues } from './entry-reader.js';
import type { MirrorProgress } from './pace.js';
import { dataOf, dataRange, type RestoreSource, readsWhole, unlessLost } from './restore-source.js';

export type MirrorCounts = { -readonly [Name in keyof MirrorProgress]: number };

export interface MirrorOptions {
  readonly source: RestoreSource;
  readonly range: KeyRange;
  readonly target: DataStore;
  /** Read large values into memory, since the target may store them inline. */
  readonly readsWhole: boolean;
  /** Set for a copy into a folder. With null, large values are compared byte by byte. */
  readonly copy: { readonly copied: CopiedValues; readonly digest: EntryDigest } | null;
  /** Running totals, which the mirror increments. */
  readonly counts: MirrorCounts;
  /** Resolves when this many more bytes may be read; rejects to abort. */
  readonly pace: (bytes: number) => Promise<void>;
  readonly onProgress: (progress: MirrorProgress) => void;
  /** With null, the differences are only counted. */
  readonly writeBatch: WriteBatch | null;
  /** The id of the restore, which fences its large writes: see StreamSource. */
  readonly restoreOwner?: string;
}

export class Mirror {
  readonly #options: MirrorOptions;
  readonly #writer: BatchWriter;
  #lastKey: Uint8Array | null = null;

  constructor(options: MirrorOptions) {
    this.#options = options;
    this.#writer = new BatchWriter(options.target, options.writeBatch ?? (async () => undefined));
  }

  /** After `run` has failed: the target equals the source up to this key. Null if that is unknown. */
  get equalUpTo(): Uint8Array | null {
    return this.#writer.hasFailed ? null : this.#lastKey;
  }

  /** Writes the differences, and resolves once they are durable. */
  async run(): Promise<void> {
    const { source, target, range, copy } = this.#options;
    const to = new EntryReader(dataOf(target.iterate(asInternal(range))), async () => undefined);
    try {
      const cursor = dataOf(source.iterate(range));
      const from = new EntryReader(
        this.#options.readsWhole ? wholeValues(cursor, (value) => source.readLarge(value)) : cursor,
        (entries, size) => this.#read(entries, size),
      );
      await this.#merge(from, to).finally(() => from.close());
    } finally {
      await this.#writer.settle();
      await to.close();
    }
    this.#writer.throwFailure();
    copy?.copied.save();
  }

  async #merge(from: EntryReader, to: EntryReader): Promise<void> {
    let here = await from.next();
    let there = await to.next();
    while (here !== null || there !== null) {
      const order = here === null ? 1 : there === null ? -1 : compareBytes(here[0], there[0]);
      let room: Promise<void> | null = null;
      if (here !== null && order <= 0) {
        const isSame = order === 0 && there !== null && (await this.#isSame(here, there));
        if (!isSame) room = this.#put(here);
      } else if (there !== null) room = this.#delete(there[0]);
      if (room !== null) await room;
      this.#lastKey = (order <= 0 ? here : there)?.[0] ?? null;
      if (order <= 0) here = from.take() ?? (await from.next());
      if (order >= 0) there = to.take() ?? (await to.next());
    }
  }

  /** Counts and digests each entry of the source once. */
  async #read(entries: readonly BackupEntry[], size: PageSize): Promise<void> {
    const { copy, counts, onProgress, pace } = this.#options;
    for (const [key, value, expiresMs = 0] of copy === null ? [] : entries) {
      copy?.digest.add(key, value instanceof BlobReference ? identityOf(value) : value, expiresMs);
    }
    counts.entries += size.entries;
    counts.bytes += size.bytes;
    onProgress(counts);
    await pace(size.bytes);
  }

  /**
   * Compares a source entry with the target's. The same bytes may be inline in one and a large
   * value in the other. An unreadable target value counts as different.
   */
  async #isSame([, here, ends]: BackupEntry, [, there, endsThere]: BackupEntry): Promise<boolean> {
    const { copy, source, target, pace } = this.#options;
    if (ends !== endsThere) return false;
    if (!(there instanceof BlobReference)) return isBytes(here) && here.equals(there);
    const isLarge = here instanceof BlobReference;
    if (isLarge && copy !== null) {
      await pace(0);
      return isCopyOf(here, there, { target, copied: copy.copied });
    }
    if (lengthOf(there.manifest) !== (isLarge ? lengthOf(here.manifest) : here.length))
      return false;
    if (!isLarge) return (await unlessLost(target.whole(there)))?.equals(here) === true;
    const stored = await unlessLost(hashOf(target.blobs.readStream(there, {})));
    return stored !== null && stored === (await hashOf(this.#counted(source.readLarge(here))));
  }

  #put([key, value, expiresMs]: BackupEntry): Promise<void> | null {
    if (!isReserved(key)) this.#options.counts.written++;
    if (this.#options.writeBatch === null) return null;
    if (value instanceof BlobReference) return this.#putLarge(key, value, expiresMs);
    return this.#writer.add({ type: 'put', key, value, expiresMs });
  }

  async #putLarge(key: Uint8Array, value: BlobReference, expiresMs?: number): Promise<void> {
    const { source, target, copy, restoreOwner } = this.#options;
    const chunks = this.#counted(chunksOfKey(key, source.readLarge(value)));
    await target.putStream(key, new StreamSource(chunks, {}, restoreOwner), expiresMs);
    if (copy === null) return;
    const blob = (await target.stat(key))?.large?.blob;
    if (blob !== undefined) copy.copied.add(blob, identityOf(value));
    copy.copied.save();
  }

  async *#counted(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    const { counts, pace, onProgress } = this.#options;
    for await (const chunk of chunks) {
      counts.bytes += chunk.length;
      await pace(chunk.length);
      yield chunk;
      onProgress(counts);
    }
  }

  #delete(key: Uint8Array): Promise<void> | null {
    if (!isReserved(key)) this.#options.counts.deleted++;
    return this.#writer.add({ type: 'del', key });
  }
}

/** Whether `own` was copied from `original`, and is still readable. */
export async function isCopyOf(
  original: BlobReference,
  own: BackupEntry[1] | undefined,
  { target, copied }: { readonly target: DataStore; readonly copied: CopiedValues },
): Promise<boolean> {
  if (!(own instanceof BlobReference) || copied.sourceOf(own) !== identityOf(original))
    return false;
  return readsWhole(target.blobs.readStream(own, {}));
}

async function hashOf(chunks: AsyncIterable<Buffer>): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of chunks) hash.update(chunk);
  return hash.digest('hex');
}

/** Reads a copy back; the digest equals that of the mirror if every byte is right. */
export async function digestOf(
  { target, copied, pace }: Pick<MirrorOptions, 'target' | 'pace'> & { copied: CopiedValues },
  onProgress: (entries: number, bytes: number) => void,
): Promise<string> {
  const digest = new EntryDigest();
  let [entries, bytes] = [0, 0];
  const reader = new EntryReader(dataOf(target.iterate(dataRange)), async (read, size) => {
    for (const [key, value, expiresMs = 0] of read) {
      const isLarge = value instanceof BlobReference;
      const bytes = isLarge ? (copied.sourceOf(value) ?? (await target.whole(value))) : value;
      digest.add(key, bytes, expiresMs);
    }
    entries += size.entries;
    bytes += size.bytes;
    onProgress(entries, bytes);
    await pace(size.bytes);
  });
  await reader.readAll();
  return digest.end();
}

export class EntryDigest {
  readonly #hash = createHash('sha256');
  readonly #lengths = Buffer.alloc(16);

  /** For a large value, `value` is its identity as a string. `expiresMs` is 0 without a TTL. */
  add(key: Uint8Array, value: Uint8Array | string, expiresMs: number): void {
    this.#lengths.writeUInt32LE(key.length, 0);
    this.#lengths.writeInt32LE(typeof value === 'string' ? -1 : value.length, 4);
    this.#lengths.writeDoubleLE(expiresMs, 8);
    this.#hash.update(this.#lengths).update(key).update(value);
  }

  end(): string {
    return this.#hash.digest('hex');
  }
}
