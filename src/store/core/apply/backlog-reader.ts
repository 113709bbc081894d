/**
 * Reads while the state still applies the log's backlog after a start: pending writes first, then
 * the backlog, then the state. When the backlog is applied, reads go straight to the state.
 *
 * A value of the backlog is read from its batch in the log, whose checksums are verified again.
 * Asynchronous reads do that in a compute thread; `getSync` blocks the caller, as it does for
 * LevelDB's files.
 */

import { bufferOf, type KeyRange } from '../../../runtime/base/index.ts';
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
  VersionedReader,
  type VersionedReaderDeps,
} from '../../../storage/state/index.ts';
import { LogReader } from '../../../storage/wal/index.ts';
import type { LogFiles, LogLocation } from '../log/log-service.ts';
import { noSpaceForState } from './state-client.ts';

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
    const records = batches.getOrInsertComputed(batch, () => new Map());
    records.getOrInsert(index, []).push(search);
  }
  return batches;
}

export interface LogBacklog {
  readonly data: BacklogData;
  /** False once the state has applied all of it. */
  readonly isNeeded: () => boolean;
  /** Reads the log on the calling thread. */
  readonly findSync: (key: Uint8Array) => KeyOperation;
  /** Reads the log in another thread. */
  readonly find: (key: Uint8Array) => Promise<KeyOperation>;
  /** Called with the error of a failed read of the log. */
  readonly failed: (error: unknown) => void;
}

/** Invariant: once the backlog is applied, it is never read again. */
export class BacklogReader extends VersionedReader {
  readonly #pending: PendingIndex;
  readonly #log: LogBacklog;
  #index: Backlog | null;

  constructor(deps: VersionedReaderDeps, backlog: LogBacklog) {
    super(deps);
    this.#pending = deps.pending;
    this.#log = backlog;
    this.#index = new Backlog(backlog.data);
  }

  override getSync(key: Uint8Array, version: number): StoredValue | undefined {
    if (this.#mayContain(key, version)) {
      const found = this.#findSync(key);
      if (found.kind !== 'absent') return this.#valueAfter(key, found);
    }
    return super.getSync(key, version);
  }

  override getNear(key: Uint8Array, version: number, hasExpired: HasExpired) {
    return this.#backlog() === null ? super.getNear(key, version, hasExpired) : far;
  }

  override getString(key: Uint8Array, version: number) {
    return this.#backlog() === null ? super.getString(key, version) : this.get(key, version);
  }

  override get(key: Uint8Array, version: number, hasExpired?: HasExpired): ValueOrPromise {
    if (!this.#mayContain(key, version)) return super.get(key, version, hasExpired);
    // The caller may reuse the key's buffer before the read ends.
    return this.#getThroughBacklog(Uint8Array.from(key), version, hasExpired);
  }

  override getMany(...asked: Parameters<VersionedReader['getMany']>) {
    if (this.#backlog() === null) return super.getMany(...asked);
    const [keys, version, hasExpired] = asked;
    return Promise.all(keys.map((key) => this.get(key, version, hasExpired)));
  }

  /** Throws THEMIS_DISK_FULL while there is a backlog, which is not sorted. */
  override iteratePending(range: KeyRange, version: number, hasExpired?: HasExpired): StoreCursor {
    if (this.#backlog() !== null) throw noSpaceForState();
    return super.iteratePending(range, version, hasExpired);
  }

  override get hasAllPending(): boolean {
    return this.#backlog() === null && super.hasAllPending;
  }

  #backlog(): Backlog | null {
    if (this.#index !== null && !this.#log.isNeeded()) this.#index = null;
    return this.#index;
  }

  /** Whether the backlog must be searched before the state: no pending write has the key. */
  #mayContain(key: Uint8Array, version: number): boolean {
    const backlog = this.#backlog();
    return backlog !== null && this.#pending.find(key, version) < 0 && backlog.mayContain(key);
  }

  #findSync(key: Uint8Array): KeyOperation {
    try {
      return this.#log.findSync(key);
    } catch (error) {
      this.#log.failed(error);
      throw error;
    }
  }

  async #getThroughBacklog(key: Uint8Array, version: number, hasExpired?: HasExpired) {
    const found = await this.#log.find(key).catch((error: unknown) => {
      this.#log.failed(error);
      throw error;
    });
    if (found.kind === 'absent') return super.get(key, version, hasExpired);
    return this.#valueAfter(key, found, hasExpired);
  }

  /** The value of a key after this operation. */
  #valueAfter(
    key: Uint8Array,
    found: KeyOperation,
    hasExpired = this.hasExpired,
  ): StoredValue | undefined {
    if (found.kind !== 'put') return undefined;
    if (hasExpired(found.expiresMs, key)) return undefined;
    // Between threads a Buffer becomes a Uint8Array.
    const bytes = bufferOf(found.value);
    return found.isBlob ? new BlobReference(bytes) : bytes;
  }
}
