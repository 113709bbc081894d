/**
 * The history side of applying: keeps the values that live snapshots still read, and removes them
 * when none does.
 *
 * Per key the store has a list of the versions in the history (FF 'i') and one history record for
 * each (FF 'h'). Readers find a version through the list, with exact lookups only. The list is read
 * and rewritten when a version is added, and drops unneeded versions then, so it never holds more
 * versions than there are live snapshots.
 *
 * Blobs that a value names live as long as the value, in the state or in the history; then they
 * leave the registry.
 */
import { bufferOf, keyAfter } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import type { KeyValueBatch, KeyValueStore } from '../kv/key-value-store.js';
import {
  operationExpiry,
  operationKey,
  operationKind,
  operationKinds,
  operationValue,
} from '../records/command.js';
import { type LiveSnapshots, someVersionIn } from '../records/live-snapshots.js';
import {
  blobKey,
  historyKey,
  historyRange,
  toStoredKey,
  userKeyOfReserved,
  versionsKey,
  versionsRange,
} from '../records/state-key.js';
import {
  checkCurrent,
  corrupt,
  currentExpiry,
  currentValue,
  decodeHistory,
  decodeVersions,
  encodeHistory,
  encodeVersions,
  recordVersion,
  type VersionSpan,
} from '../records/state-record.js';
import { pagesOf } from '../records/store-cursor.js';
import { BlobReference, type StoredValue } from '../records/stored-value.js';
import type { BlobRegistry } from './blob-registry.js';
import type { OperationGroup } from './operation-group.js';

/** A value that was the current one until a batch replaced it. */
interface Replaced extends VersionSpan {
  readonly value: Uint8Array;
  readonly expiresMs: number;
}

/** One of a key's successive values in a batch; `isStored` if it is already in the store. */
interface KeyValueStep {
  readonly version: number;
  readonly value: StoredValue | null;
  /** When it expires; 0 for never. */
  readonly expiresMs: number;
  readonly isStored: boolean;
}

interface KeyHistory {
  readonly key: Uint8Array;
  readonly replaced: readonly Replaced[];
}

export interface HistoryWriterDeps {
  readonly store: KeyValueStore;
  readonly kernel: Kernel;
  readonly liveSnapshots: LiveSnapshots;
  readonly registry: BlobRegistry;
}

export class HistoryWriter {
  readonly #store: KeyValueStore;
  readonly #kernel: Kernel;
  readonly #live: LiveSnapshots;
  readonly #registry: BlobRegistry;
  /** Upper bound on the number of history records in the store. */
  #count: number;
  /** Where pruning resumes. */
  #pruneFrom: Uint8Array = versionsRange.gte;
  /** Upper bound on history records that name a blob; `#dropped` has those pruned in this step. */
  #blobs: number;
  #dropped: { readonly key: Uint8Array; readonly version: number }[] = [];

  constructor(deps: HistoryWriterDeps) {
    this.#store = deps.store;
    this.#kernel = deps.kernel;
    this.#live = deps.liveSnapshots;
    this.#registry = deps.registry;
    // An earlier writer, on another LevelDB, may have left history records.
    this.#count = deps.liveSnapshots.historyRecords;
    this.#blobs = this.#count;
  }

  /**
   * Adds to the batch the replaced values that a live snapshot needs; replaced blobs that none
   * needs leave the registry.
   */
  async write(group: OperationGroup, batch: KeyValueBatch, live: Float64Array): Promise<void> {
    const histories = await this.#replacedBy(group, batch, live);
    if (histories.length === 0) return;
    const lists = await this.#store.getMany(histories.map(({ key }) => versionsKey(key)));
    let added = 0;
    histories.forEach(({ key, replaced }, i) => {
      const list = lists[i];
      const spans = list === undefined ? [] : decodeVersions(this.#kernel, key, list);
      const kept = this.#dropUnneeded(batch, key, spans, live);
      added += kept.length - spans.length + replaced.length;
      for (const old of replaced) {
        const record = encodeHistory(this.#kernel, key, old, old.value, old.expiresMs);
        batch.put(historyKey(key, old.version), record);
        if (old.isBlob) this.#blobs++;
      }
      batch.put(versionsKey(key), encodeVersions(this.#kernel, key, [...kept, ...replaced]));
    });
    await this.#removeDropped(batch);
    this.#count += added;
    // Before the batch is written, so that a reader of its records also checks the history.
    if (added > 0) this.#live.setHistoryRecords(this.#count);
  }

  /** One step of removing history that no live snapshot needs; true when more remains. */
  async prune(): Promise<boolean> {
    if (this.#count === 0) return false;
    const live = this.#live.versions();
    if (live.length === 0) {
      await this.#removeBlobs();
      await this.#store.clear(versionsRange);
      await this.#store.clear(historyRange);
      this.#count = 0;
      this.#live.setHistoryRecords(0);
      this.#pruneFrom = versionsRange.gte;
      return false;
    }
    return this.#pruneSome(live);
  }

  async #pruneSome(live: Float64Array): Promise<boolean> {
    const iterator = this.#store.iterate({ gte: this.#pruneFrom, lt: versionsRange.lt });
    const batch = this.#store.batch();
    let seen = 0;
    let dropped = 0;
    for await (const entries of pagesOf(iterator, limits.pruneRecordsMax, limits.pruneRecordsMax)) {
      seen += entries.length;
      for (const [stored, record] of entries) {
        dropped += this.#pruneKey(batch, stored, record, live);
        this.#pruneFrom = keyAfter(stored);
      }
    }
    const done = seen < limits.pruneRecordsMax;
    await this.#removeDropped(batch);
    if (dropped > 0) await this.#store.write(batch, { sync: false });
    this.#count -= dropped;
    this.#live.setHistoryRecords(this.#count);
    if (done) this.#pruneFrom = versionsRange.gte;
    return !done;
  }

  #pruneKey(batch: KeyValueBatch, stored: Buffer, record: Buffer, live: Float64Array): number {
    const key = userKeyOfReserved(stored);
    if (key === null) throw corrupt('the key of the list of versions', stored);
    const spans = decodeVersions(this.#kernel, key, record);
    const kept = this.#dropUnneeded(batch, key, spans, live);
    if (kept.length === spans.length) return 0;
    if (kept.length === 0) batch.delete(stored);
    else batch.put(stored, encodeVersions(this.#kernel, key, kept));
    return spans.length - kept.length;
  }

  #dropUnneeded(
    batch: KeyValueBatch,
    key: Uint8Array,
    spans: readonly VersionSpan[],
    live: Float64Array,
  ): VersionSpan[] {
    return spans.filter((span) => {
      const needed = someVersionIn(live, span.version, span.until);
      if (needed) return true;
      batch.delete(historyKey(key, span.version));
      if (span.isBlob) this.#dropped.push({ key, version: span.version });
      return false;
    });
  }

  /** Takes the blobs of dropped history records out of the registry. */
  async #removeDropped(batch: KeyValueBatch): Promise<void> {
    const dropped = this.#dropped;
    if (dropped.length === 0) return;
    this.#dropped = [];
    this.#blobs -= dropped.length;
    const places = dropped.map(({ key, version }) => historyKey(key, version));
    const records = await this.#store.getMany(places);
    dropped.forEach(({ key }, i) => {
      const record = records[i];
      if (record === undefined) throw corrupt('a listed history record', key);
      const { value } = decodeHistory(this.#kernel, key, record);
      if (value instanceof BlobReference) this.#registry.remove(batch, key, value);
    });
  }

  /** Takes the blobs of all history records out of the registry, before the history is cleared. */
  async #removeBlobs(): Promise<void> {
    if (this.#blobs === 0) return;
    const batch = this.#store.batch();
    for await (const { key, value } of historyBlobs(this.#store, this.#kernel)) {
      this.#registry.remove(batch, key, value);
    }
    await this.#store.write(batch, { sync: false });
    this.#blobs = 0;
  }

  /** Per key of a sorted group, the values that it replaces and that a live snapshot reads. */
  async #replacedBy(
    group: OperationGroup,
    batch: KeyValueBatch,
    live: Float64Array,
  ): Promise<KeyHistory[]> {
    const keys: Uint8Array[] = [];
    for (let at = 0; at < group.size; at = group.endOfKey(at)) keys.push(keyAt(group, at));
    const records = await this.#store.getMany(keys.map(toStoredKey));
    const histories: KeyHistory[] = [];
    let at = 0;
    keys.forEach((key, i) => {
      const end = group.endOfKey(at);
      const steps = this.#stepsOf(key, records[i], group, at, end);
      const replaced = this.#replacedOf(key, steps, batch, live);
      if (replaced.length > 0) histories.push({ key, replaced });
      at = end;
    });
    return histories;
  }

  /** The values of one key, oldest first: the stored one, then those of the group. */
  #stepsOf(
    key: Uint8Array,
    record: Buffer | undefined,
    group: OperationGroup,
    from: number,
    to: number,
  ): KeyValueStep[] {
    const steps: KeyValueStep[] = [];
    if (record !== undefined) {
      checkCurrent(this.#kernel, key, record);
      const version = recordVersion(record);
      const expiresMs = currentExpiry(record);
      steps.push({ version, value: currentValue(record), expiresMs, isStored: true });
    }
    for (let at = from; at < to; at++) {
      const operation = group.order[at] as number;
      const version = group.versions[operation] as number;
      const expiresMs = operationExpiry(group.memory, group.offsets[operation] as number);
      steps.push({ version, value: valuePut(group, operation), expiresMs, isStored: false });
    }
    return steps;
  }

  /**
   * The replaced values that a live snapshot reads; the blobs of the others become unreferenced.
   */
  #replacedOf(
    key: Uint8Array,
    steps: readonly KeyValueStep[],
    batch: KeyValueBatch,
    live: Float64Array,
  ): Replaced[] {
    const replaced: Replaced[] = [];
    steps.forEach(({ version, value, expiresMs, isStored }, i) => {
      const next = steps[i + 1];
      if (value === null || next === undefined) return;
      const until = next.version;
      const isKept = someVersionIn(live, version, until);
      if (!(value instanceof BlobReference)) {
        if (isKept) replaced.push({ version, until, value, expiresMs, isBlob: false });
        return;
      }
      const { manifest, blob } = value;
      if (isKept) replaced.push({ version, until, value: manifest, expiresMs, isBlob: true });
      if (isKept && !isStored) this.#registry.add(batch, key, manifest, blob);
      if (!isKept && isStored) this.#registry.remove(batch, key, value);
      if (!isKept && !isStored) this.#registry.neverAdded(value);
    });
    return replaced;
  }
}

/** Removes the history of an earlier run, and the blobs that only that history referenced. */
export async function clearHistory(store: KeyValueStore, kernel: Kernel): Promise<void> {
  const batch = store.batch();
  for await (const { value } of historyBlobs(store, kernel)) batch.delete(blobKey(value.blob));
  await store.write(batch, { sync: false });
  await store.clear(historyRange);
  await store.clear(versionsRange);
}

/** The blobs that the history references, each with its key. */
async function* historyBlobs(store: KeyValueStore, kernel: Kernel) {
  for await (const entries of pagesOf(store.iterate(historyRange), limits.pruneRecordsMax)) {
    for (const [stored, record] of entries) {
      const key = userKeyOfReserved(stored);
      if (key === null) throw corrupt('the key of a history record', stored);
      const { value } = decodeHistory(kernel, key, record);
      if (value instanceof BlobReference) yield { key, value };
    }
  }
}

function keyAt(group: OperationGroup, at: number): Uint8Array {
  const offset = group.offsets[group.order[at] as number] as number;
  return new Uint8Array(operationKey(group.memory, offset));
}

/** The value that an operation puts, without a copy, or null when it deletes. */
function valuePut(group: OperationGroup, operation: number): StoredValue | null {
  const { memory } = group;
  const offset = group.offsets[operation] as number;
  const kind = operationKind(memory, offset);
  if (kind === operationKinds.delete) return null;
  const value = bufferOf(operationValue(memory, offset));
  return kind === operationKinds.blob ? new BlobReference(value) : value;
}
