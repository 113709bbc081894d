/**
 * The history side of applying: keeps the values that live snapshots still read, and removes them
 * when none does.
 *
 * Per key the store has a list of the versions in the history (FF 'i') and one history record for
 * each (FF 'h'). Readers find a version through the list, with exact lookups only. The list is read
 * and rewritten when a version is added, and drops unneeded versions then, so it never holds more
 * versions than there are live snapshots.
 *
 * No batch is applied during a step of pruning, so each step is bounded. It visits the keys of the
 * snapshots that were closed (`PinnedKeys`). After a long snapshot, a pass visits all lists.
 *
 * Blobs that a value names live as long as the value, in the state or in the history; then they
 * leave the registry.
 */
import { assert, bufferOf, keyAfter, latin1 } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import type { KeyValueBatch, KeyValueStore } from '../kv/key-value-store.ts';
import {
  operationExpiry,
  operationKey,
  operationKind,
  operationKinds,
  operationValue,
} from '../records/command.ts';
import { firstVersionFrom, type LiveSnapshots, someVersionIn } from '../records/live-snapshots.ts';
import {
  blobKey,
  historyKey,
  historyRange,
  toStoredKey,
  userKeyOfReserved,
  versionsKey,
  versionsRange,
} from '../records/state-key.ts';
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
} from '../records/state-record.ts';
import { pagesOf } from '../records/store-cursor.ts';
import { BlobReference, type StoredValue } from '../records/stored-value.ts';
import type { BlobRegistry } from './blob-registry.ts';
import type { OperationGroup } from './operation-group.ts';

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

interface KeyVersions {
  readonly key: Uint8Array;
  readonly replaced: readonly Replaced[];
}

/** The stored list of a key's versions. */
interface VersionList {
  readonly key: Uint8Array;
  readonly record: Buffer;
}

export class OldVersionWriter {
  readonly #store: KeyValueStore;
  readonly #kernel: Kernel;
  readonly #live: LiveSnapshots;
  readonly #registry: BlobRegistry;
  /** Upper bound on the number of history records in the store. */
  #count: number;
  readonly #pinned = new PinnedKeys();
  #isPassDue: boolean;
  /** Where the running pass resumes; null without one. */
  #passFrom: Uint8Array | null = null;
  /** The history records with a blob that the current batch deletes. */
  #dropped: { readonly key: Uint8Array; readonly version: number }[] = [];

  constructor(store: KeyValueStore, kernel: Kernel, live: LiveSnapshots, registry: BlobRegistry) {
    this.#store = store;
    this.#kernel = kernel;
    this.#live = live;
    this.#registry = registry;
    // An earlier writer, on another LevelDB, may have left history records.
    this.#count = live.historyRecords;
    this.#isPassDue = this.#count > 0;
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
        this.#pinned.note(firstVersionFrom(live, old.version), key);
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
    const { keys, hasUnlisted } = this.#pinned.takeUnpinned(live);
    this.#isPassDue ||= hasUnlisted;
    if (keys.length > 0) await this.#pruneLists(await this.#listsOf(keys), live);
    if (this.#isPassDue && this.#passFrom === null) {
      this.#isPassDue = false;
      this.#passFrom = versionsRange.gte;
    }
    if (this.#passFrom !== null)
      await this.#pruneLists(await this.#nextLists(this.#passFrom), live);
    // The count that an earlier writer left may have been too high.
    if (this.#passFrom === null && !this.#isPassDue && this.#pinned.isEmpty) this.#count = 0;
    if (this.#count === 0) this.#passFrom = null;
    this.#live.setHistoryRecords(this.#count);
    return this.#passFrom !== null;
  }

  async #listsOf(keys: readonly Uint8Array[]): Promise<VersionList[]> {
    const records = await this.#store.getMany(keys.map(versionsKey));
    return keys.flatMap((key, i) => (records[i] === undefined ? [] : { key, record: records[i] }));
  }

  /** Reads a page of the running pass, and moves the pass on. */
  async #nextLists(from: Uint8Array): Promise<VersionList[]> {
    const iterator = this.#store.iterate({ gte: from, lt: versionsRange.lt });
    const lists: VersionList[] = [];
    for await (const entries of pagesOf(iterator, limits.pruneRecordsMax, limits.pruneRecordsMax)) {
      for (const [stored, record] of entries) {
        const key = userKeyOfReserved(stored);
        if (key === null) throw corrupt('the key of the list of versions', stored);
        lists.push({ key, record });
      }
    }
    const last = lists[limits.pruneRecordsMax - 1];
    this.#passFrom = last === undefined ? null : keyAfter(versionsKey(last.key));
    return lists;
  }

  async #pruneLists(lists: readonly VersionList[], live: Float64Array): Promise<void> {
    const batch = this.#store.batch();
    let dropped = 0;
    for (const list of lists) dropped += this.#pruneList(batch, list, live);
    await this.#removeDropped(batch);
    if (dropped > 0) await this.#store.write(batch, { sync: false });
    this.#count -= dropped;
  }

  #pruneList(batch: KeyValueBatch, { key, record }: VersionList, live: Float64Array): number {
    const spans = decodeVersions(this.#kernel, key, record);
    const kept = this.#dropUnneeded(batch, key, spans, live);
    for (const { version } of kept) this.#pinned.note(firstVersionFrom(live, version), key);
    if (kept.length === spans.length) return 0;
    if (kept.length === 0) batch.delete(versionsKey(key));
    else batch.put(versionsKey(key), encodeVersions(this.#kernel, key, kept));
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
    const places = dropped.map(({ key, version }) => historyKey(key, version));
    const records = await this.#store.getMany(places);
    dropped.forEach(({ key }, i) => {
      const record = records[i];
      if (record === undefined) throw corrupt('a listed history record', key);
      const { value } = decodeHistory(this.#kernel, key, record);
      if (value instanceof BlobReference) this.#registry.remove(batch, key, value);
    });
  }

  /** Per key of a sorted group, the values that it replaces and that a live snapshot reads. */
  async #replacedBy(
    group: OperationGroup,
    batch: KeyValueBatch,
    live: Float64Array,
  ): Promise<KeyVersions[]> {
    const keys: Uint8Array[] = [];
    for (let at = 0; at < group.size; at = group.endOfKey(at)) keys.push(keyAt(group, at));
    const records = await this.#store.getMany(keys.map(toStoredKey));
    const histories: KeyVersions[] = [];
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
  for await (const blob of historyBlobs(store, kernel)) batch.delete(blobKey(blob));
  await store.write(batch, { sync: false });
  await store.clear(historyRange);
  await store.clear(versionsRange);
}

/** The blobs that the history references. */
async function* historyBlobs(store: KeyValueStore, kernel: Kernel) {
  for await (const entries of pagesOf(store.iterate(historyRange), limits.pruneRecordsMax)) {
    for (const [stored, record] of entries) {
      const key = userKeyOfReserved(stored);
      if (key === null) throw corrupt('the key of a history record', stored);
      const { value } = decodeHistory(kernel, key, record);
      if (value instanceof BlobReference) yield value.blob;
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

interface UnpinnedKeys {
  /** Each key once. */
  readonly keys: Uint8Array[];
  /** Whether one of the versions had lost its list, so that any other key may be unpinned too. */
  readonly hasUnlisted: boolean;
}

/** Memory of a listed key besides its bytes. */
const entryBytes = 64;

/**
 * Remembers whose history each live version pins, so that closing a short snapshot beside a long
 * one visits only its own keys instead of the whole history.
 *
 * Invariant: the key of each history record is noted under one version that reads it, or that read
 * it and has not been taken yet. Beyond the limit of memory, the oldest versions lose their lists.
 */
class PinnedKeys {
  readonly #listed = new Map<number, Set<string>>();
  readonly #unlisted = new Set<number>();
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#listed.size === 0 && this.#unlisted.size === 0;
  }

  note(version: number, key: Uint8Array): void {
    assert(Number.isFinite(version), 'a live version reads each history record that is kept');
    if (this.#unlisted.has(version)) return;
    const keys = this.#listed.get(version) ?? new Set();
    const text = latin1(key);
    if (keys.has(text)) return;
    this.#listed.set(version, keys.add(text));
    this.#bytes += entryBytes + text.length;
    if (this.#bytes > limits.pinnedKeysBytesMax) this.#unlistOldest();
  }

  /** Forgets the versions that are no longer live, and returns their keys. */
  takeUnpinned(live: Float64Array): UnpinnedKeys {
    const isReleased = (version: number): boolean => !someVersionIn(live, version, version + 1);
    const texts = new Set<string>();
    for (const [version, keys] of this.#listed) {
      if (!isReleased(version)) continue;
      for (const text of keys) texts.add(text);
      this.#dropList(version, keys);
    }
    assert(this.#listed.size > 0 || this.#bytes === 0, 'no memory is counted without a list');
    const unlisted = [...this.#unlisted].filter(isReleased);
    for (const version of unlisted) this.#unlisted.delete(version);
    const keys = Array.from(texts, (text) => Buffer.from(text, 'latin1'));
    return { keys, hasUnlisted: unlisted.length > 0 };
  }

  #unlistOldest(): void {
    for (const [version, keys] of this.#listed) {
      this.#dropList(version, keys);
      this.#unlisted.add(version);
      if (this.#bytes <= limits.pinnedKeysBytesMax) break;
    }
    assert(this.#bytes <= limits.pinnedKeysBytesMax, 'the lists of pinned keys are bounded');
  }

  #dropList(version: number, keys: ReadonlySet<string>): void {
    this.#listed.delete(version);
    for (const text of keys) this.#bytes -= entryBytes + text.length;
  }
}
