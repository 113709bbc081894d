/**
 * The slots of a shard at its leader, and their handover to another shard. Ownership is a record of
 * the shard's own log: a partitioned leader cannot change it, and the next leader reads it before
 * it serves.
 */

import {
  generationOf,
  groupOf,
  type SlotMap,
  shardNumber,
  slotOf,
} from '../../../protocols/metadata/index.ts';
import { nameOf } from '../../../protocols/transaction/index.ts';
import { isBytes, isThemisError, malformed, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { pause } from '../../../runtime/io/index.ts';
import {
  belongsToData,
  filtered,
  type MaybeInternal,
  pagesOf,
  type StoreCursor,
  type StoreEntry,
  staysWithShard,
  territoryKey,
  transactionKeysStart,
} from '../../../storage/state/index.ts';
import { notLeader, type SlotPage } from '../../../store/contract/index.ts';
import type { Backend, Store } from '../../../store/core/index.ts';
import { inFittingBatches } from '../../../store/writes/index.ts';
import type { ReplicaState } from '../apply/replica-state.ts';
import type { ShardLog } from '../apply/shard-log.ts';
import { Territory } from './territory.ts';

export interface ShardTerritoryDeps {
  readonly backend: Pick<Backend, 'kernel' | 'timers' | 'background'>;
  readonly group: number;
  /** The newest slot map that the node knows. */
  readonly slots: () => SlotMap | null;
  readonly log: ShardLog;
  readonly state: Pick<ReplicaState, 'client' | 'liveSnapshots'>;
  readonly store: Store;
  /** Resolves when this replica has confirmed its leadership. */
  readonly confirm: () => Promise<unknown>;
}

/** Interval of checking whether the transactions have ended, in milliseconds. */
const pollMs = 2;

/**
 * Invariants:
 * - The generation changes in memory before its record is proposed, so no write of the former
 *   generation follows that record.
 * - Each key that a caller writes or deletes passes `checkOwned`.
 */
export class ShardTerritory {
  readonly #deps: ShardTerritoryDeps;
  #current = Territory.whole;

  constructor(deps: ShardTerritoryDeps) {
    this.#deps = deps;
  }

  /**
   * Whether no slots ever moved from or to the shard, so that no other refers to its large values.
   */
  get isWhole(): boolean {
    return this.#current.generation === 0;
  }

  /** Rises when slots move. Calls for an earlier generation are refused. */
  get generation(): number {
    return this.#current.generation;
  }

  /**
   * Whether the shard owns a key. During a split both shards store it: the old shard stops owning
   * it when the slot moves, and the new shard begins once the slot map lists it.
   */
  owns(key: Uint8Array): boolean {
    const territory = this.#current;
    if (territory.lost.length === 0) return this.isWhole || this.#isInSlotMap;
    return !territory.hides(this.#slotOf(key), Number.MAX_SAFE_INTEGER);
  }

  /**
   * Throws THEMIS_MESSAGE_INVALID for a key of another shard's slot: no get would find it here, but
   * scans, watches and backups would. Each shard number stands for fixed slots, so an outdated map
   * can decide. A new shard accepts all keys until the map lists it, because a split fills it.
   * Throws like `checkNotRestoring` for the data of a client.
   */
  checkOwned(written: readonly ({ readonly key: Uint8Array } & MaybeInternal)[]): void {
    const { group, slots, store } = this.#deps;
    if (store.committer.restoreGates.size > 0) {
      const isOfClient = written.some((one) => !one.isInternal && belongsToData(one.key));
      if (isOfClient) this.checkNotRestoring();
    }
    const map = slots();
    const shard = shardNumber(group, this.generation);
    if (map === null || map.only === shard || group === 0) return;
    for (const { key } of written) {
      if (staysWithShard(key)) continue;
      const slot = this.#slotOf(key);
      if (map.ownerOf(slot) !== shard) this.#checkSlot(slot, map);
    }
  }

  /**
   * Throws THEMIS_RESTORE_UNFINISHED. A gate that a split has moved away no longer counts here. One
   * that it has brought counts at once: a client may know the next slot map before this node.
   */
  checkNotRestoring(): void {
    for (const gate of this.#deps.store.committer.restoreGates) {
      const slot = this.#slotOf(Buffer.from(gate, 'latin1'));
      if (this.#current.hides(slot, Number.MAX_SAFE_INTEGER)) continue;
      const message =
        'A restore into this cluster is unfinished, and would undo the write. Wait for its end; ' +
        'if it was interrupted, run it again.';
      throw new ThemisError('THEMIS_RESTORE_UNFINISHED', message);
    }
  }

  /** For a slot that the map does not give to this generation of the shard. */
  #checkSlot(slot: number, map: SlotMap): void {
    const { group } = this.#deps;
    if (this.#current.hides(slot, Number.MAX_SAFE_INTEGER)) {
      const message = `Shard ${group} has given slot ${slot} away; read the slot map again.`;
      throw new ThemisError('THEMIS_SLOT_MOVED', message);
    }
    const listed = map.shards.find((one) => groupOf(one) === group);
    if (listed === undefined) return;
    if (generationOf(listed) > this.generation) throw notLeader(null);
    if (groupOf(map.ownerOf(slot)) === group) return;
    throw malformed(`A key of slot ${slot} was sent to shard ${group}, which does not own it.`);
  }

  /** Changes whenever `owns` gives other answers. */
  get ownership(): string {
    return `${this.generation} ${this.isWhole || this.#isInSlotMap}`;
  }

  /** See Territory. */
  get origin(): number | null {
    return this.#current.origin;
  }

  /** Reads the record and the gates that earlier leaders have committed. */
  async load(storedGates: StoreCursor): Promise<void> {
    const gates = new Set<string>();
    try {
      for await (const page of pagesOf(storedGates, 64)) {
        for (const [key] of page) gates.add(nameOf(key));
      }
    } catch (error) {
      // A shard with lost ranges still serves its other keys.
      if (!isThemisError(error, 'THEMIS_RANGE_DAMAGED')) throw error;
    }
    this.#deps.store.committer.restoreGates = gates;
    this.#current = await this.#read();
  }

  /** The generation in the applied state, for a replica that may not lead. */
  async appliedGeneration(): Promise<number> {
    return this.#deps.log.ballot === 0 ? (await this.#read()).generation : this.generation;
  }

  /**
   * Begins the next generation, without these slots. Calls for the former generation are refused at
   * once. Resolves when the change is committed and no transaction of the former generation holds a
   * lock, and no clear is unfinished. Idempotent.
   */
  async end(generation: number, slots: readonly number[]): Promise<number> {
    const { log, confirm } = this.#deps;
    const { committer, clears } = this.#deps.store;
    // Calls are still served during this wait, which may be long.
    if (clears.isBusy) await clears.finish();
    const former = this.#current;
    const { ballot } = log;
    if (former.generation < generation) await this.#begin(former, generation, slots);
    await committer.allProposed();
    while (!this.#isQuiet) await pause(this.#deps.backend.timers, pollMs);
    // The next owner gives the keys new versions, which no mark of a clear would cover.
    await clears.finish();
    const last = log.proposedIndex;
    await committer.whenCommitted(last);
    await confirm();
    // A deposed leader has dropped its locks, so `#isQuiet` alone proves nothing.
    if (ballot === 0 || log.ballot !== ballot) throw notLeader(null);
    return last;
  }

  /**
   * A page of the entries of these slots after a key, including slots that have moved away. Expired
   * values move too, so that their next owner deletes them and watches learn of it.
   */
  async entries(slots: ReadonlySet<number>, after: Uint8Array | null): Promise<SlotPage> {
    const { store, log, state, confirm } = this.#deps;
    const { client, liveSnapshots } = state;
    const version = log.committedIndex;
    const range = { ...(after === null ? {} : { gt: after }), lt: transactionKeysStart };
    this.#deps.backend.background.noteUrgentStep();
    liveSnapshots.acquire(version);
    try {
      await client.whenApplied(version);
      const cursor = store.reader.iterate(range, version, () => false);
      const page = await this.#pageOf(cursor, slots).finally(() => cursor.close());
      await confirm();
      return page;
    } finally {
      liveSnapshots.release(version);
    }
  }

  /** Deletes one page of the moved slots' entries after a key; returns the end of the page. */
  async clear(after: Uint8Array | null): Promise<Uint8Array | null> {
    const slots = new Set(this.#current.lost.flatMap(({ first, last }) => numbersOf(first, last)));
    const { entries, upTo } = await this.entries(slots, after);
    const deletions = entries.map(([key]) => ({ type: 'del', key }) as const);
    if (deletions.length === 0) return upTo;
    await inFittingBatches(deletions, (batch) => {
      // The record comes first, so that watches see that the new owner still has these keys.
      const record = { type: 'put', key: territoryKey, value: this.#current.encode() } as const;
      return this.#deps.store.committer.write([record, ...batch]);
    });
    return upTo;
  }

  /** Filters out the entries of slots that had moved away at this version. */
  shown(cursor: StoreCursor, version: number): StoreCursor {
    const territory = this.#current;
    if (territory.lost.length === 0) return cursor;
    return filtered(cursor, ([key]) => {
      // Records of transactions stay with the shard.
      if (Buffer.compare(key, transactionKeysStart) >= 0) return true;
      return !territory.hides(this.#slotOf(key), version);
    });
  }

  async #read(): Promise<Territory> {
    const { store, log } = this.#deps;
    const record = await store.reader.get(territoryKey, log.committedIndex);
    if (!(record instanceof Buffer)) return Territory.whole;
    const [version = 0] = await store.reader.newestVersions([territoryKey]);
    return Territory.decode(record, version);
  }

  /** A new shard is needed only as far as its source's page reaches, which may be short. */
  get #readsLongPages(): boolean {
    const isNew = !this.isWhole && this.#current.lost.length === 0 && !this.#isInSlotMap;
    return !isNew && this.#deps.backend.background.load.level === 'idle';
  }

  async #pageOf(cursor: StoreCursor, slots: ReadonlySet<number>): Promise<SlotPage> {
    const isLong = this.#readsLongPages;
    const keysMax = isLong ? limits.splitPageKeys : limits.busySplitPageKeys;
    const bytesMax = isLong ? limits.splitPageBytes : limits.busySplitPageBytes;
    const read: StoreEntry[] = [];
    for (let bytes = 0; bytes < bytesMax && read.length < keysMax;) {
      const more = await cursor.nextv(keysMax - read.length);
      if (more.length === 0) break;
      read.push(...more);
      for (const [key, value] of more) bytes += key.length + (isBytes(value) ? value.length : 0);
    }
    const entries = read.filter(([key]) => slots.has(this.#slotOf(key)) && !staysWithShard(key));
    return { entries, upTo: read.at(-1)?.[0] ?? null };
  }

  async #begin(former: Territory, generation: number, slots: readonly number[]): Promise<void> {
    const { log, store } = this.#deps;
    const { ballot } = log;
    // Set at once: later calls could be proposed after the record.
    this.#current = former.without(slots, generation, Number.MAX_SAFE_INTEGER);
    // Running transactions get a conflict, unless they hold locks.
    store.transactionShard = store.transactionShard.next();
    try {
      await store.committer.writeAt((index) => {
        this.#current = former.without(slots, generation, index);
        return [{ type: 'put', key: territoryKey, value: this.#current.encode() }];
      });
    } catch (error) {
      // If leadership was lost, the next leader reads the outcome from the log.
      if (isThemisError(error) && log.ballot === ballot) this.#current = former;
      throw error;
    }
  }

  /** False while a new shard still receives copies: no slot map lists those generations. */
  get #isInSlotMap(): boolean {
    const { group, slots } = this.#deps;
    return slots()?.shards.includes(shardNumber(group, this.generation)) === true;
  }

  /** No transaction that began in an earlier generation has a lock here. */
  get #isQuiet(): boolean {
    const { committer, transactionShard } = this.#deps.store;
    return committer.locks.isEmpty && transactionShard.participant.open === 0;
  }

  #slotOf(key: Uint8Array): number {
    return slotOf(key, this.#deps.backend.kernel.kernel);
  }
}

function numbersOf(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, at) => first + at);
}
