/**
 * Runs the clears of one shard, and finishes those that were interrupted.
 *
 * A clear logs a mark, and then deletes the keys of its range whose version is at most the mark's.
 * If that takes more than one command, a record of range and version (clear-record.ts) precedes
 * the first deletion, and is deleted after the last. Over several shards, one transaction writes
 * the records of all shards first (cluster/router/routed-clear.ts). So once a key is gone, every
 * shard with keys left has a record, and finishes by itself:
 *
 *   after a crash        an embedded store, before its open resolves; a node, once it leads
 *   without a caller     within `limits.clearTakeoverMs` of a failure, or of a client's exit
 *   before a split       the shard finishes before it hands slots over
 *
 * No later write is deleted, however late or often a clear is finished: each write has a version
 * above the mark, even if it restores an earlier value, and a deletion is checked in the tick of
 * its proposal (clear-entries.ts). Versions are comparable only within one log. So a record stays
 * with its shard, and no split, backup or archive copies it.
 *
 * A `limit` is recorded as the range from the first key to the last. A snapshot does not outlast
 * its process, so its version is recorded instead of the mark's: the store then spares the keys
 * that were written between the two.
 */

import { nameOf } from '../../../protocols/transaction/index.ts';
import { harmless, type KeyRange } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle } from '../../../runtime/io/index.ts';
import {
  clearKeys,
  clearsFlagKey,
  type KeyValueStore,
  pagesOf,
  type StoreCursor,
  toStoredKey,
  unlessDamaged,
} from '../../../storage/state/index.ts';
import { notLeader } from '../../contract/index.ts';
import {
  type ClearRecord,
  type ClearScope,
  clearRecordKey,
  decodeClearRecord,
  putClearRecord,
} from '../../writes/index.ts';
import type { Backend } from '../backend/backend.ts';
import type { EngineMetrics } from '../metrics/metric-catalog.ts';
import {
  type ClearedRange,
  type ClearedStore,
  clearEntries,
  deleteOlder,
  nextKeys,
  olderOf,
  recordedClear,
} from './clear-entries.ts';

export interface UnfinishedClearsDeps {
  readonly backend: Pick<Backend, 'events' | 'clock' | 'timers'>;
  readonly metrics: EngineMetrics;
  readonly store: ClearedStore & { getRecord(key: Uint8Array): Promise<Buffer | undefined> };
  /** Scans the committed keys that the shard owned at version `ownedAt`. */
  readonly cursor: (range: KeyRange, ownedAt: number) => StoreCursor;
  /** Absent in a plain store. */
  readonly replica?: ClearingReplica | undefined;
}

export interface ClearingReplica {
  readonly group: number;
  /** False while a node of the previous release may lead, whose splits ignore the records. */
  recordsClears(): boolean;
}

/**
 * A plain store has this key while it has records. A search for those would make every open wait
 * until the state has applied the log.
 */
const flag = { key: clearsFlagKey, value: new Uint8Array(0) };

export class UnfinishedClears {
  readonly #deps: UnfinishedClearsDeps;
  /** The names of the records that were written or found since `start`, and not deleted. */
  readonly #stored = new Set<string>();
  /** The names of the records whose caller is at work. */
  readonly #attended = new Set<string>();
  readonly #running = new Set<Promise<unknown>>();
  #timer: TimerHandle | null = null;
  #isStarted = false;

  constructor(deps: UnfinishedClearsDeps) {
    this.#deps = deps;
  }

  /** Its owner starts it: a plain store at the open, a replica whenever it begins to lead. */
  start(): void {
    this.#isStarted = true;
    if (this.#deps.replica !== undefined) this.#schedule();
  }

  stop(): void {
    this.#isStarted = false;
    this.#timer?.cancel();
    this.#timer = null;
    this.#stored.clear();
  }

  /** Whether `finish` is known to have work. */
  get isBusy(): boolean {
    return this.#running.size + this.#stored.size > 0;
  }

  /** Called when a record is proposed, also by a transaction. */
  recorded(key: Uint8Array): void {
    this.#stored.add(nameOf(key));
    this.#schedule();
  }

  /** Resolves with the number of deleted keys. `snapshot` is the cursor's version, if it has one. */
  clear(cleared: ClearedRange, snapshot?: number): Promise<number> {
    return this.#track(this.#clear(cleared, snapshot ?? cleared.upTo));
  }

  /** Deletes those of the keys that were not written after `upTo`. It writes no record. */
  clearKeys(keys: readonly Uint8Array[], upTo: number): Promise<number> {
    return this.#track(deleteOlder(this.#deps.store, this.#deps.metrics, keys, upTo));
  }

  /** Waits for the running clears, and finishes all recorded ones. */
  async finish(): Promise<void> {
    await Promise.allSettled(this.#running);
    await this.#track(this.#finishAll(() => true));
  }

  /** `finish` for an open, which must succeed on a full or damaged disk, too. */
  finishOrRetry(): Promise<void> {
    return this.finish().catch((error: unknown) => this.#failed(error));
  }

  /** For a read-only store, whose log takes no command: deletes from its copy of the state. */
  async finishIn(copy: KeyValueStore, whenApplied: () => Promise<unknown>): Promise<void> {
    const remove = (keys: readonly Uint8Array[]): Promise<void> => {
      const batch = copy.batch();
      for (const key of keys) batch.delete(toStoredKey(key));
      return copy.write(batch, { sync: false });
    };
    for (const record of await this.#records()) {
      await whenApplied();
      await this.#eachBatch(record, async (keys) => {
        await remove(await olderOf(this.#deps.store, keys, record.upTo));
      });
      await remove([clearRecordKey(record)]);
    }
  }

  async #clear(cleared: ClearedRange, upTo: number): Promise<number> {
    const { store, metrics, backend, replica } = this.#deps;
    const [{ ballot }, beganMs] = [store, backend.clock.wallMs()];
    let key: Uint8Array | null = null;
    /** Returns whether the record is stored already. */
    const attend = (range: KeyRange): boolean => {
      key = clearRecordKey({ range, upTo });
      this.#attended.add(nameOf(key));
      return this.#stored.has(nameOf(key));
    };
    const isRecorded = replica !== undefined && this.#stored.size > 0 && attend(cleared.range);
    const record = async (range: KeyRange): Promise<void> => {
      if (isRecorded || replica?.recordsClears() === false) return;
      attend(range);
      await this.#write({ range, upTo, beganMs });
    };
    try {
      const deleted = await clearEntries(store, metrics, cleared, record);
      if (key !== null && this.#stored.has(nameOf(key))) {
        // The caller does not wait for it.
        this.#forget(key, ballot).catch(harmless('the next search deletes the record'));
      }
      return deleted;
    } finally {
      if (key !== null) this.#attended.delete(nameOf(key));
    }
  }

  #write(record: ClearRecord): Promise<void> {
    const { store, replica } = this.#deps;
    const put = putClearRecord(record);
    // Before the proposal, so that no `#forget` deletes the flag behind this write.
    this.recorded(put.key);
    return store.committer.write(replica ? [put] : [put, { type: 'put', ...flag }]);
  }

  /** Under another ballot, the clear may have spared a key for a write that was never committed. */
  async #forget(key: Uint8Array, ballot: number): Promise<void> {
    const { store, replica } = this.#deps;
    if (store.ballot !== ballot) throw notLeader(null);
    this.#stored.delete(nameOf(key));
    const keys = replica || this.#stored.size > 0 ? [key] : [key, flag.key];
    await store.committer.write(keys.map((one) => ({ type: 'del', key: one })));
  }

  async #finishAll(isWanted: (name: string) => boolean): Promise<void> {
    const { store, metrics, backend, replica } = this.#deps;
    const { ballot } = store;
    for (const record of await this.#records()) {
      const key = clearRecordKey(record);
      if (!this.#stored.has(nameOf(key)) || !isWanted(nameOf(key))) continue;
      let deleted = 0;
      await this.#eachBatch(record, async (keys) => {
        deleted += await deleteOlder(store, metrics, keys, record.upTo);
      });
      await this.#forget(key, ballot);
      const finished = { shard: replica?.group ?? null, what: record.range, ...record };
      await recordedClear(backend, finished, async () => deleted);
    }
  }

  /** Reads the stored records. A lost record leaves its clear unfinished. */
  async #records(): Promise<ClearRecord[]> {
    const { store, cursor, replica } = this.#deps;
    const expected = [...this.#stored];
    if (expected.length > 0) {
      await store.committer.flush();
      await store.committer.whenCommitted(store.transactionShard.proposedVersion);
    } else if (!replica && !(await unlessDamaged(store.getRecord(flag.key)))) return [];
    const pages = await unlessDamaged(Array.fromAsync(pagesOf(cursor(clearKeys, 0), 64)));
    const entries = pages?.flat() ?? [];
    for (const name of expected) this.#stored.delete(name);
    for (const [key] of entries) this.#stored.add(nameOf(key));
    return entries.map(([, value]) => decodeClearRecord(value as Buffer));
  }

  async #eachBatch({ range, upTo }: ClearScope, work: (keys: Uint8Array[]) => Promise<void>) {
    // In a split, the deletions of moved keys reach their next owner through the log.
    const cursor = this.#deps.cursor(range, upTo);
    try {
      for (let isLast = false; !isLast;) {
        const batch = await nextKeys(cursor);
        if (batch.keys.length > 0) await work(batch.keys);
        isLast = batch.isLast;
      }
    } finally {
      await cursor.close();
    }
  }

  #track<T>(work: Promise<T>): Promise<T> {
    this.#running.add(work);
    return work.finally(() => this.#running.delete(work));
  }

  /** The timer stays set during its search, so that one search runs at a time. */
  #schedule(): void {
    if (!this.#isStarted || this.#timer !== null) return;
    const timer = this.#deps.backend.timers.after(limits.clearTakeoverMs, async () => {
      const search = this.#track(this.#finishAll((name) => !this.#attended.has(name)));
      await Promise.allSettled([search]);
      if (this.#timer !== timer) return;
      this.#timer = null;
      await search.catch((error: unknown) => this.#failed(error));
      if (this.#stored.size > 0) this.#schedule();
    });
    this.#timer = timer;
  }

  #failed(error: unknown): void {
    this.#deps.backend.events.workFailed('The rest of an interrupted clear', error);
    if (this.#deps.store.committer.failure === null) this.#schedule();
  }
}
