/**
 * Changes the records and the doubts of a salvaged state, while no applier has it open.
 *
 * A page may come from a later index than the state's. Commands overwrite or delete whole records,
 * so applying the entries between the two indexes leaves the page's range as the page has it.
 *
 * Invariants: a range leaves the doubts no earlier than its records are right; every record is in
 * the lists of blobs and expiries; without ranges in doubt, the list of blobs has nothing else.
 */
import { assert, bufferOf, compareKeys } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import type { DamagedKeyRange } from '../../tables/index.ts';
import { blobEntries } from '../apply/blob-registry.ts';
import { addToLists } from '../apply/derived-lists.ts';
import { doubtAbout } from '../kv/damaged-ranges.ts';
import type { KeyValueBatch, KeyValueStore } from '../kv/key-value-store.ts';
import { readMeta } from '../kv/state-meta.ts';
import { discardKeys } from '../records/reserved-keys.ts';
import {
  asDamaged,
  encodeDoubts,
  overlap,
  readDoubts,
  type StateDoubts,
  wholeFrom,
  withLosses,
  withoutRange,
} from '../records/state-doubts.ts';
import {
  blobKey,
  doubtsKey,
  metaKey,
  toStoredKey,
  toUserKey,
  userKeysEnd,
} from '../records/state-key.ts';
import {
  checkCurrent,
  currentValue,
  doubtedStateFormat,
  encodeCurrent,
  encodeMeta,
  expiringStateFormat,
  isCurrent,
  kindOfRecord,
  type StateMeta,
  valueBytes,
  valueKinds,
} from '../records/state-record.ts';
import { BlobReference } from '../records/stored-value.ts';
import { type RepairPage, recordsIn } from './range-pages.ts';

const allUserKeys = { from: new Uint8Array(0), to: userKeysEnd };

export class DoubtedState {
  readonly #store: KeyValueStore;
  readonly #kernel: Kernel;
  readonly #meta: StateMeta;
  readonly #batch: KeyValueBatch;
  #doubts: StateDoubts;
  #batchedKeys = 0;

  /** Throws THEMIS_STATE_CORRUPT. */
  static async read(store: KeyValueStore, kernel: Kernel): Promise<DoubtedState> {
    const meta = await readMeta(store, kernel);
    return new DoubtedState(store, kernel, meta, await readDoubts(store, kernel, meta));
  }

  private constructor(store: KeyValueStore, kernel: Kernel, meta: StateMeta, doubts: StateDoubts) {
    this.#store = store;
    this.#kernel = kernel;
    this.#meta = meta;
    this.#doubts = doubts;
    this.#batch = store.batch();
  }

  /** Puts the keys of lost blocks in doubt. Older records may have reappeared in their place. */
  async addLosses(losses: readonly DamagedKeyRange[]): Promise<void> {
    const doubts = withLosses(this.#doubts, losses, this.#meta.appliedIndex);
    const wasInDoubt = this.#doubts.ranges.length > 0;
    assert(!wasInDoubt || doubts.ranges.length > 0, 'only a page or a discard ends the doubts');
    const areListsHit = losses.some(({ last }) => compareKeys(last, userKeysEnd) >= 0);
    for (const range of areListsHit ? [allUserKeys] : doubts.ranges) {
      for await (const { key, record } of recordsIn(this.#store, range)) {
        if (isCurrent(this.#kernel, toUserKey(key), record)) this.#list(key, record);
        await this.#writeIfFull();
      }
    }
    await this.#commit(doubts);
  }

  /** Takes a page, unless none of it is in doubt. Throws THEMIS_STATE_CORRUPT. */
  async apply(page: RepairPage): Promise<void> {
    const { ranges, aheadUntil } = this.#doubts;
    assert(page.index >= this.#meta.appliedIndex, 'a page has every write that the state has');
    if (!ranges.some((range) => overlap(range, page))) return;
    for (const chunk of page.changed) {
      for await (const { key } of recordsIn(this.#store, chunk)) this.#batch.delete(key);
      for (const { key, record } of chunk.records) {
        checkCurrent(this.#kernel, toUserKey(bufferOf(key)), record);
        this.#batch.put(key, record);
        this.#list(bufferOf(key), bufferOf(record));
      }
    }
    const ahead = { ranges, aheadUntil: Math.max(aheadUntil, page.index) };
    this.#putDoubts(ahead);
    await this.#commit({ ...ahead, ranges: withoutRange(ranges, page) });
  }

  /**
   * Accepts the loss: deletes every record that may not be the newest of its key. Records the
   * discard under `name`, which must be unique in the store.
   */
  async discard(name: string): Promise<void> {
    for (const range of this.#doubts.ranges) {
      const damaged = [asDamaged(range)];
      for await (const { key, record } of recordsIn(this.#store, range)) {
        if (doubtAbout(damaged, key, record) !== undefined) this.#batch.delete(key);
        await this.#writeIfFull();
      }
    }
    const key = Buffer.concat([discardKeys.gte, Buffer.from(name)]);
    const { appliedIndex } = this.#meta;
    const record = encodeCurrent(this.#kernel, key, appliedIndex, Buffer.of(), valueKinds.inline);
    this.#batch.put(toStoredKey(key), record);
    await this.#commit({ ...this.#doubts, ranges: [] });
  }

  #list(stored: Buffer, record: Buffer): void {
    const entry = { key: toUserKey(stored), kind: kindOfRecord(record), value: valueBytes(record) };
    addToLists(this.#batch, this.#kernel, entry);
  }

  async #commit(doubts: StateDoubts): Promise<void> {
    if (doubts.ranges.length === 0) {
      await this.#write({ sync: false });
      await this.#unlistUnnamedBlobs();
    }
    this.#putDoubts(doubts);
    await this.#write({ sync: true });
  }

  #putDoubts(doubts: StateDoubts): void {
    assert(doubts.aheadUntil >= this.#doubts.aheadUntil, 'the index of the pages never falls');
    const isWhole = this.#meta.appliedIndex >= wholeFrom(doubts);
    const format = isWhole ? expiringStateFormat : doubtedStateFormat;
    this.#batch.put(doubtsKey, encodeDoubts(this.#kernel, doubts));
    this.#batch.put(metaKey, encodeMeta(this.#kernel, { ...this.#meta, format }));
    this.#doubts = doubts;
  }

  /** The list of expiries needs no such pass: an entry without its value deletes nothing. */
  async #unlistUnnamedBlobs(): Promise<void> {
    for await (const { blob, key } of blobEntries(this.#store, this.#kernel, 0)) {
      const record = await this.#store.get(toStoredKey(key));
      if (record !== undefined && !isCurrent(this.#kernel, key, record)) continue;
      const value = record && currentValue(record);
      const isNamed = value instanceof BlobReference && value.blob === blob;
      if (!isNamed) this.#batch.delete(blobKey(blob));
      await this.#writeIfFull();
    }
  }

  /** Call it after each key. */
  async #writeIfFull(): Promise<void> {
    if (++this.#batchedKeys >= limits.applyOperationsMax) await this.#write({ sync: false });
  }

  async #write(options: { readonly sync: boolean }): Promise<void> {
    await this.#store.write(this.#batch, options);
    this.#batch.clear();
    this.#batchedKeys = 0;
  }
}
