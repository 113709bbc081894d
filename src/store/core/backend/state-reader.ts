/**
 * Reads while the state still applies the log's backlog after a start: pending writes first, then
 * the backlog, then the state. When the backlog is applied, reads go straight to the state.
 *
 * A value of the backlog is read from its batch in the log, whose checksums are verified again.
 * Asynchronous reads do that in a compute thread; `getSync` blocks the caller, as it does for
 * LevelDB's files.
 */

import type { KeyRange } from '../../../runtime/base/index.js';
import { bufferOf } from '../../../runtime/base/index.js';
import {
  Backlog,
  type BacklogData,
  type BacklogPosition,
  BlobReference,
  far,
  type HasExpired,
  type KeyOperation,
  operationOn,
  type PendingIndex,
  type StoreCursor,
  type StoredValue,
  type ValueOrPromise,
  type VersionedReader,
} from '../../../storage/state/index.js';
import { LogReader } from '../../../storage/wal/index.js';
import type { LogFiles } from './log-service.js';
import { noSpaceForState } from './state-client.js';

/** The location of a log; plain data. */
export interface LogLocation {
  readonly directory: string;
  readonly segmentBytes: number;
  /** Log position after the last record of the backlog. */
  readonly limit: number;
}

/** Keys to find in the part of the log that the state has not applied. */
export interface LogQuery {
  readonly log: LogLocation;
  readonly backlog: BacklogData;
  readonly keys: readonly Uint8Array[];
}

interface KeySearch {
  readonly key: Uint8Array;
  readonly places: Iterator<BacklogPosition>;
  found: KeyOperation;
}

/**
 * Finds the newest operation on each key. A batch of the log is read once for all keys whose newest
 * record is in it; only a collision of hashes leaves a key for a further round.
 */
export function findInLog({ log, backlog, keys }: LogQuery, deps: LogFiles): KeyOperation[] {
  const index = new Backlog(backlog);
  const searches = keys.map((key): KeySearch => {
    return { key, places: index.places(key), found: { kind: 'absent' } };
  });
  let open = searches;
  while (open.length > 0) {
    const batches = nextPlaces(open);
    for (const [batch, records] of batches) {
      const reader = new LogReader({ ...deps, ...log }, batch);
      try {
        reader.next(log.limit, (record) => {
          for (const search of records.get(record.index) ?? []) {
            search.found = operationOn(search.key, record);
          }
        });
      } finally {
        reader.close();
      }
    }
    const read = [...batches.values()].flatMap((records) => [...records.values()].flat());
    open = read.filter(({ found }) => found.kind === 'absent');
  }
  return searches.map(({ found }) => found);
}

/** Groups the searches by their next log position to read: by batch, then by record index. */
function nextPlaces(searches: readonly KeySearch[]): Map<number, Map<number, KeySearch[]>> {
  const batches = new Map<number, Map<number, KeySearch[]>>();
  for (const search of searches) {
    const place = search.places.next();
    if (place.done === true) continue;
    const { batch, index } = place.value;
    const records = batches.get(batch) ?? new Map<number, KeySearch[]>();
    batches.set(batch, records);
    records.set(index, [...(records.get(index) ?? []), search]);
  }
  return batches;
}

export interface StateReaderOptions {
  readonly reader: VersionedReader;
  readonly pending: PendingIndex;
  readonly backlog: BacklogData | null;
  /** Reads the log on the calling thread. */
  readonly findSync: (key: Uint8Array) => KeyOperation;
  /** Reads the log in another thread. */
  readonly find: (key: Uint8Array) => Promise<KeyOperation>;
  /** Called with the error of a failed read of the log. */
  readonly failed: (error: unknown) => void;
  /** Filters out entries that the state has but its shard does not own. Default: no filter. */
  readonly shown?: (cursor: StoreCursor, version: number) => StoreCursor;
}

/** Invariant: once the backlog is applied, it is never read again. */
export class StateReader {
  readonly #options: StateReaderOptions;
  readonly #reader: VersionedReader;
  #backlog: Backlog | null;

  constructor(options: StateReaderOptions) {
    this.#options = options;
    this.#reader = options.reader;
    this.#backlog = options.backlog === null ? null : new Backlog(options.backlog);
  }

  /** Everything up to `index` is in the state. */
  applied(index: number): void {
    if (this.#backlog !== null && index >= this.#backlog.lastIndex) this.#backlog = null;
  }

  getSync(key: Uint8Array, version: number): StoredValue | undefined {
    const backlog = this.#backlogFor(key, version);
    if (backlog?.mayHold(key) === true) {
      const found = this.#findSync(key);
      if (found.kind !== 'absent') return this.#valueAfter(key, found);
    }
    return this.#reader.getSync(key, version);
  }

  /** See VersionedReader. */
  getNear(
    key: Uint8Array,
    version: number,
    hasExpired: HasExpired,
  ): StoredValue | undefined | typeof far {
    return this.#backlog === null ? this.#reader.getNear(key, version, hasExpired) : far;
  }

  /** See VersionedReader. */
  getString(key: Uint8Array, version: number): ValueOrPromise | string | Promise<string> {
    return this.#backlog === null ? this.#reader.getString(key, version) : this.get(key, version);
  }

  get(key: Uint8Array, version: number, hasExpired?: HasExpired): ValueOrPromise {
    const backlog = this.#backlogFor(key, version);
    if (backlog?.mayHold(key) !== true) return this.#reader.get(key, version, hasExpired);
    return this.#getThroughBacklog(key, version, hasExpired);
  }

  getMany(
    keys: readonly Uint8Array[],
    version: number,
    hasExpired?: HasExpired,
  ): Promise<(StoredValue | undefined)[]> {
    if (this.#backlog === null) return this.#reader.getMany(keys, version, hasExpired);
    return Promise.all(keys.map((key) => this.get(key, version, hasExpired)));
  }

  /** See VersionedReader. */
  get wallMs(): number {
    return this.#reader.wallMs;
  }

  /** See VersionedReader. */
  expiredBy(wallMs: number): HasExpired {
    return this.#reader.expiredBy(wallMs);
  }

  /** See VersionedReader. */
  set foundExpired(listener: VersionedReader['foundExpired']) {
    this.#reader.foundExpired = listener;
  }

  /** See VersionedReader. The backlog must be applied. */
  newestVersions(keys: readonly Uint8Array[], hasExpired?: HasExpired): Promise<number[]> {
    return this.#reader.newestVersions(keys, hasExpired);
  }

  iterate(range: KeyRange, version: number, hasExpired?: HasExpired): StoreCursor {
    const cursor = this.#reader.iterate(range, version, hasExpired);
    return this.#options.shown?.(cursor, version) ?? cursor;
  }

  /** See VersionedReader. Throws THEMIS_DISK_FULL while there is a backlog, which is not sorted. */
  iteratePending(range: KeyRange, version: number, hasExpired?: HasExpired): StoreCursor {
    if (this.#backlog !== null) throw noSpaceForState();
    const cursor = this.#reader.iteratePending(range, version, hasExpired);
    return this.#options.shown?.(cursor, version) ?? cursor;
  }

  /** The backlog, if it must be searched before the state and no pending write has the key. */
  #backlogFor(key: Uint8Array, version: number): Backlog | null {
    if (this.#backlog === null || this.#options.pending.find(key, version) >= 0) return null;
    return this.#backlog;
  }

  #findSync(key: Uint8Array): KeyOperation {
    try {
      return this.#options.findSync(key);
    } catch (error) {
      this.#options.failed(error);
      throw error;
    }
  }

  async #find(key: Uint8Array): Promise<KeyOperation> {
    try {
      return await this.#options.find(key);
    } catch (error) {
      this.#options.failed(error);
      throw error;
    }
  }

  async #getThroughBacklog(key: Uint8Array, version: number, hasExpired?: HasExpired) {
    // The caller may reuse the key's buffer before the read ends.
    const own = Uint8Array.from(key);
    const found = await this.#find(own);
    if (found.kind === 'absent') return this.#reader.get(own, version, hasExpired);
    return this.#valueAfter(own, found, hasExpired);
  }

  /** The value of a key after this operation. */
  #valueAfter(
    key: Uint8Array,
    found: KeyOperation,
    hasExpired = this.#reader.hasExpired,
  ): StoredValue | undefined {
    if (found.kind !== 'put') return undefined;
    if (hasExpired(found.expiresMs, key)) return undefined;
    // Between threads a Buffer becomes a Uint8Array.
    const bytes = bufferOf(found.value);
    return found.isBlob ? new BlobReference(bytes) : bytes;
  }
}
