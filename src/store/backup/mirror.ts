/**
 * Makes a range of a store equal to that of a source. Both are scanned side by side in key order,
 * and only differences are written, so an interrupted or earlier copy is reused.
 */

import { createHash } from 'node:crypto';
import { compareBytes, harmless, isBytes, type KeyRange } from '../../runtime/base/index.ts';
import { chunksOfKey, lengthOf } from '../../storage/blob/index.ts';
import {
  asInternal,
  BlobReference,
  type EntryDigest,
  isReserved,
} from '../../storage/state/index.ts';
import type { DataStore } from '../contract/index.ts';
import { StreamSource } from '../writes/index.ts';
import { BatchWriter, type WriteBatch } from './batch-writer.ts';
import { type CheckListeners, checkEntries } from './checked-entries.ts';
import { type CopiedValues, identityOf } from './copied-values.ts';
import {
  type BackupEntry,
  EntryReader,
  type PageSize,
  prefetching,
  wholeValues,
} from './entry-reader.ts';
import type { MirrorProgress } from './pace.ts';
import { dataOf, dataRange, type RestoreSource, readsWhole, unlessLost } from './restore-source.ts';
import type { TableWriter } from './table-writer.ts';

export type MirrorCounts = { -readonly [Name in keyof MirrorProgress]: number };

export type Removal = 'replaced' | 'deleted';

export interface MirrorOptions {
  readonly source: RestoreSource;
  readonly range: KeyRange;
  readonly target: DataStore;
  /** Large values up to this length are read into memory, since the target may store them inline. */
  readonly wholeBytesMax: number;
  /** Set for a copy into a folder. With null, large values are compared byte by byte. */
  readonly copy: { readonly copied: CopiedValues; readonly digest: EntryDigest } | null;
  /** Called before an entry of the target is replaced or deleted. The mirror awaits a promise. */
  readonly beforeRemoval?: (entry: BackupEntry, how: Removal) => Promise<void> | null;
  /** Running totals, which the mirror increments. */
  readonly counts: MirrorCounts;
  /** Resolves when this many more bytes may be read; rejects to abort. */
  readonly pace: (bytes: number) => Promise<void>;
  readonly onProgress: (progress: MirrorProgress) => void;
  /** With null, the differences are only counted. */
  readonly writeBatch: WriteBatch | null;
  /** Writes the entries that it takes, in place of `writeBatch`. */
  readonly tables?: TableWriter | undefined;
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
    const { source, target, range, tables, wholeBytesMax } = this.#options;
    const to = new EntryReader(dataOf(target.iterate(asInternal(range))), async () => undefined);
    try {
      const cursor = prefetching(dataOf(source.iterate(range)));
      const from = new EntryReader(
        wholeValues(cursor, wholeBytesMax, (value) => source.readLarge(value)),
        (entries, size) => this.#read(entries, size),
      );
      await this.#merge(from, to).finally(() => from.close());
    } catch (error) {
      await tables?.finish().catch(harmless('it only spares the next call some work'));
      throw error;
    } finally {
      await this.#writer.settle();
      await to.close();
    }
    await tables?.finish();
    this.#writer.throwFailure();
  }

  async #merge(from: EntryReader, to: EntryReader): Promise<void> {
    let here = await from.next();
    let there = await to.next();
    while (here !== null || there !== null) {
      const order = here === null ? 1 : there === null ? -1 : compareBytes(here[0], there[0]);
      const [own, old] = [order <= 0 ? here : null, order >= 0 ? there : null];
      if (own === null || old === null || !(await this.#isSame(own, old))) {
        const noted = old && this.#options.beforeRemoval?.(old, own ? 'replaced' : 'deleted');
        if (noted) await noted;
        const room = own === null ? old && this.#delete(old) : this.#put(own, old);
        if (room !== null) await room;
      }
      this.#lastKey = (order <= 0 ? here : there)?.[0] ?? null;
      if (order <= 0) here = from.take() ?? (await from.next());
      if (order >= 0) there = to.take() ?? (await to.next());
    }
  }

  /** Counts and digests each entry of the source once. */
  async #read(entries: readonly BackupEntry[], size: PageSize): Promise<void> {
    const { copy, counts, onProgress, pace } = this.#options;
    for (const [key, value, expiresMs = 0] of copy === null ? [] : entries) {
      const bytes = value instanceof BlobReference ? identityOf(value) : value;
      copy?.digest.add(key, digested(bytes), expiresMs);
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
      const isCopy = await isCopyOf(here, there, { target, copied: copy.copied });
      if (isCopy) copy.copied.confirm(there);
      return isCopy;
    }
    if (lengthOf(there.manifest) !== (isLarge ? lengthOf(here.manifest) : here.length))
      return false;
    if (!isLarge) return (await unlessLost(target.whole(there)))?.equals(here) === true;
    const stored = await unlessLost(hashOf(target.blobs.readStream(there, {})));
    return stored !== null && stored === (await hashOf(this.#counted(source.readLarge(here))));
  }

  #put(entry: BackupEntry, replaced: BackupEntry | null): Promise<void> | null {
    const [key, value, expiresMs] = entry;
    const { tables } = this.#options;
    if (!isReserved(key)) this.#options.counts.written++;
    if (this.#options.writeBatch === null) return null;
    if (value instanceof BlobReference) return this.#putLarge(key, value, expiresMs);
    if (tables?.takes(entry) && (replaced === null || tables.takes(replaced))) {
      return tables.put(key, value, expiresMs);
    }
    return this.#writer.add({ type: 'put', key, value, expiresMs });
  }

  async #putLarge(key: Uint8Array, value: BlobReference, expiresMs?: number): Promise<void> {
    const { source, target, copy, restoreOwner } = this.#options;
    const chunks = this.#counted(chunksOfKey(key, source.readLarge(value)));
    await target.putStream(key, new StreamSource(chunks, {}, restoreOwner), { expiresMs });
    if (copy === null) return;
    const blob = (await target.stat(key))?.large?.blob;
    if (blob !== undefined) copy.copied.add(blob, identityOf(value));
    await copy.copied.save();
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

  #delete(entry: BackupEntry): Promise<void> | null {
    const [key] = entry;
    const { tables } = this.#options;
    if (!isReserved(key)) this.#options.counts.deleted++;
    return tables?.takes(entry) ? tables.delete(key) : this.#writer.add({ type: 'del', key });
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

/** A value counts in a digest as the source has it: a large one by its identity, others by bytes. */
function digested(value: Uint8Array | string): Uint8Array {
  return typeof value === 'string' ? Buffer.from(value) : value;
}

/** Reads a copy back; `digest` then equals that of the mirror if every byte is right. */
export async function readBack(
  { target, copied }: { readonly target: DataStore; readonly copied: CopiedValues },
  digest: EntryDigest,
  onRead: (size: PageSize) => Promise<void>,
): Promise<void> {
  const tables = await target.files?.directTables();
  const iterate = (range: KeyRange) => dataOf(target.iterate(range));
  const listeners: CheckListeners = {
    onChecked: (checked) => {
      digest.addPart(checked.entries, checked.digest);
      return onRead(checked);
    },
    onPage: async (entries, size) => {
      for (const [key, value, expiresMs = 0] of entries) {
        const isLarge = value instanceof BlobReference;
        const bytes = isLarge ? (copied.sourceOf(value) ?? (await target.whole(value))) : value;
        digest.add(key, digested(bytes), expiresMs);
      }
      await onRead(size);
    },
  };
  await checkEntries({ tables, range: dataRange, iterate, nowMs: 0 }, listeners);
}
