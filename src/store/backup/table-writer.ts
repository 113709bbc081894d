/**
 * Writes the sorted differences of a copy straight into the tables of its state, so that each byte
 * reaches the disk once. The event loop packs one chunk while a thread compresses the one before.
 *
 * The log lacks these entries. So the copy's store must drop its history afterwards, or a rebuild
 * from that log would silently lose them, and it must be reopened, since its caches lack them too.
 *
 * These entries still go through the log, because the applier keeps more than their record:
 *
 *   large values, and their replacements   the registry of blobs
 *   the first entry with a TTL             the format in the meta record
 *   reserved keys                          they share tables with the meta record
 */
import { harmless, isThemisError, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { BlobReference, isReserved, LoadedRecords } from '../../storage/state/index.ts';
import type { DirectTables } from '../contract/index.ts';
import type { WriteBatch } from './batch-writer.ts';
import type { BackupEntry } from './entry-reader.ts';

export interface TableWriterDeps {
  readonly tables: DirectTables;
  readonly writeBatch: WriteBatch;
  /** Throws THEMIS_DISK_FULL where the log would refuse a put. */
  readonly requireSpace: () => void;
}

/** Keys must ascend. A caller awaits each promise that it gets before its next call. */
export class TableWriter {
  readonly #deps: TableWriterDeps;
  readonly #records: LoadedRecords;
  #loading: Promise<unknown> = Promise.resolve();
  #hasLoggedExpiry = false;

  constructor(deps: TableWriterDeps) {
    this.#deps = deps;
    this.#records = new LoadedRecords(deps.tables.version);
  }

  /** Whether it can write this entry, or replace or delete it. */
  takes([key, value]: BackupEntry): boolean {
    if (value instanceof BlobReference || isReserved(key)) return false;
    return value.length <= this.#deps.tables.inlineBytesMax;
  }

  put(key: Uint8Array, value: Uint8Array, expiresMs?: number): Promise<void> | null {
    if (expiresMs !== undefined && !this.#hasLoggedExpiry) {
      this.#hasLoggedExpiry = true;
      return this.#deps.writeBatch([{ type: 'put', key, value, expiresMs }]);
    }
    this.#records.put(key, value, expiresMs);
    return this.#sendIfFull();
  }

  delete(key: Uint8Array): Promise<void> | null {
    this.#records.delete(key);
    return this.#sendIfFull();
  }

  /** Resolves when all entries are durable. */
  async finish(): Promise<void> {
    await this.#send({ isLast: true });
    await this.#loading;
  }

  #sendIfFull(): Promise<void> | null {
    const isFull = this.#records.packed.length >= limits.tableChunkBytes;
    return isFull ? this.#send({ isLast: false }) : null;
  }

  async #send({ isLast }: { readonly isLast: boolean }): Promise<void> {
    const { requireSpace } = this.#deps;
    const { packed } = this.#records;
    await this.#loading;
    if (packed.length > 0) requireSpace();
    this.#loading = this.#load(packed.bytes, isLast);
    this.#loading.catch(harmless('the next chunk awaits it'));
    packed.clear();
  }

  /** A rebuild closes the state, and drops the loaded tables: the log does not have their entries. */
  async #load(records: Uint8Array, isLast: boolean): Promise<void> {
    try {
      await this.#deps.tables.load(records, isLast);
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_CLOSED')) throw error;
      throw new ThemisError('THEMIS_UNAVAILABLE', 'The copy was damaged, and has been rebuilt.');
    }
  }
}
