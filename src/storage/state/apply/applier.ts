/**
 * Applies committed records to the store, in order and each once.
 *
 * Operations of many commands are gathered and written as one atomic batch together with the
 * applied index: after a crash the state is that of some index, and the records after it are
 * applied again. Of several operations on one key only the newest is written.
 *
 * Two buffers alternate: while one is written in LevelDB's threads, the other fills.
 *
 *   append append append flush ---------> store.write(batch 1) ........
 *                              append append append flush (encodes) .. store.write(batch 2)
 *
 * History. A replaced value is kept only if a live snapshot needs it: one at R with version <= R <
 * version of the replacement. Live snapshots are looked up at flush, after the commit of everything
 * gathered was seen (live-snapshots.ts says why that suffices). Old values are read only then, and
 * where a key may hold a blob that would become unreferenced (blob-registry.ts).
 */
import {
  assert,
  bufferOf,
  copyBytes,
  ScratchBytes,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { readRecordHeader, recordHeaderBytes, recordKinds } from '../../wal/index.ts';
import type { KeyValueBatch, KeyValueStore } from '../kv/key-value-store.ts';
import {
  checkCommand,
  commandHeaderBytes,
  isExpiryCommand,
  nextOperation,
  operationExpiry,
  operationHeaderBytes,
  operationKeyBytes,
  operationKind,
  operationKinds,
  operationValue,
  operationValueBytes,
} from '../records/command.ts';
import type { LiveSnapshots } from '../records/live-snapshots.ts';
import { isWriteReceipt } from '../records/reserved-keys.ts';
import { readDoubts, wholeFrom } from '../records/state-doubts.ts';
import { type Expiry, expiryKey, metaKey, toStoredKey } from '../records/state-key.ts';
import {
  currentHeaderBytes,
  doubtedStateFormat,
  encodeMeta,
  expiringStateFormat,
  kindOf,
  type StateMeta,
  sealRecord,
  writeVersion,
} from '../records/state-record.ts';
import { BlobReference, blobOf } from '../records/stored-value.ts';
import { BlobRegistry } from './blob-registry.ts';
import { removeStaleExpiries, resolveExpiries } from './expiry-list.ts';
import { OldVersionWriter } from './old-versions.ts';
import { OperationGroup } from './operation-group.ts';

export interface ApplierDeps {
  readonly store: KeyValueStore;
  readonly kernel: Kernel;
  readonly liveSnapshots: LiveSnapshots;
  /** The content of the store's meta record. */
  readonly meta: StateMeta;
  /** The log's stream whose commands are applied; records of other streams are skipped. */
  readonly stream: number;
  /** Bytes of commands in one batch; `applyBytesMax` unless a small ring allows less. */
  readonly batchBytesMax?: number;
  /** Called after each batch is written. */
  readonly applied?: () => void;
  /** Called after a batch is written, with the blobs that lost their last reference. */
  readonly unreferenced?: (blobs: readonly BlobReference[]) => void;
}

/** The operations gathered for one batch. */
interface ApplyBuffer {
  readonly group: OperationGroup;
  readonly batch: KeyValueBatch;
  /** Index of the last record in it; 0 when there is none. */
  index: number;
  /** Operations that put a blob. */
  blobs: number;
  /** Whether all of its operations are `expire`. */
  isExpiry: boolean;
  writing: boolean;
}

const noValue = new Uint8Array(0);

export class Applier {
  readonly #deps: ApplierDeps;
  readonly #store: KeyValueStore;
  readonly #kernel: Kernel;
  #format: number;
  /** See `wholeFrom`; 0 for a state without doubts. */
  #wholeFrom = 0;
  readonly #stream: number;
  readonly #batchBytesMax: number;
  readonly #history: OldVersionWriter;
  readonly #registry: BlobRegistry;
  readonly #keyScratch = new ScratchBytes();
  readonly #recordScratch = new ScratchBytes();
  #gathering: ApplyBuffer;
  #other: ApplyBuffer;
  /** The last record that was appended; everything up to it is skipped. */
  #appendedIndex: number;
  #appendedBallot: number;
  #appliedIndex: number;
  #syncedIndex: number;
  /** Settles when the most recently flushed batch is written. */
  #written: Promise<void> = Promise.resolve();
  #failed = false;

  constructor(options: ApplierDeps) {
    this.#deps = options;
    this.#store = options.store;
    this.#kernel = options.kernel;
    this.#format = Math.min(options.meta.format, expiringStateFormat);
    this.#stream = options.stream;
    this.#batchBytesMax = options.batchBytesMax ?? limits.applyBytesMax;
    const { store, kernel, liveSnapshots } = options;
    this.#registry = new BlobRegistry(store, kernel);
    this.#history = new OldVersionWriter(store, kernel, liveSnapshots, this.#registry);
    this.#gathering = emptyGathering(options.store);
    this.#other = emptyGathering(options.store);
    this.#appendedIndex = options.meta.appliedIndex;
    this.#appendedBallot = options.meta.appliedBallot;
    this.#appliedIndex = options.meta.appliedIndex;
    this.#syncedIndex = options.meta.appliedIndex;
  }

  /** Loads the blob registry and the doubts; call it before the first record. */
  async load(): Promise<void> {
    this.#wholeFrom = wholeFrom(await readDoubts(this.#store, this.#kernel, this.#deps.meta));
    await this.#registry.load();
  }

  /** Everything up to this index is in the store and seen by reads. */
  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** Everything up to this index survives a crash of the machine. */
  get syncedIndex(): number {
    return this.#syncedIndex;
  }

  /** Everything up to this index was appended. */
  get appendedIndex(): number {
    return this.#appendedIndex;
  }

  /** True when records wait for `flush`. */
  get hasGathered(): boolean {
    return this.#gathering.index !== 0;
  }

  /**
   * Appends the record at `recordOffset`; `memory` must hold it until the next flush has resolved.
   * Returns false when the batch is full: flush, then append it again. Throws THEMIS_LOG_CORRUPT
   * for a malformed command and THEMIS_ASSERTION for a gap.
   */
  append(memory: Uint8Array, recordOffset: number): boolean {
    const view = viewFor(memory);
    const header = readRecordHeader(view, recordOffset);
    if (header.stream !== this.#stream || header.kind !== recordKinds.command) return true;
    const { index, ballot, length } = header;
    return this.appendCommand(index, ballot, memory, recordOffset + recordHeaderBytes, length);
  }

  /** Like `append`, when the caller has already read the record's header. */
  appendCommand(
    index: number,
    ballot: number,
    memory: Uint8Array,
    offset: number,
    length: number,
  ): boolean {
    if (index <= this.#appendedIndex) return true;
    const expected = this.#appendedIndex + 1;
    assert(index === expected, `records are applied in order: ${expected} came as ${index}`);
    const count = checkCommand(memory, offset, length);
    if (count < 0) throw malformed(index);
    const gathering = this.#gathering;
    assert(!gathering.writing, 'two batches are under way at most');
    const isExpiry = isExpiryCommand(memory, offset);
    // Expiries depend on the stored values, so they never share a batch with other operations.
    if (this.hasGathered && gathering.isExpiry !== isExpiry) return false;
    if (!this.#hasRoom(memory, count, length)) return false;
    gathering.isExpiry = isExpiry;
    const group = gathering.group;
    group.memory = memory;
    group.bytes += length;
    let at = offset + commandHeaderBytes;
    for (let i = 0; i < count; i++) {
      // The tombstones of receipts would slow every scan that reaches the last key.
      const keyBytes = operationKeyBytes(memory, at);
      if (!isWriteReceipt(memory, at + operationHeaderBytes, keyBytes)) group.add(at, index);
      if (operationKind(memory, at) === operationKinds.blob) gathering.blobs++;
      if (operationExpiry(memory, at) !== 0) this.#format = expiringStateFormat;
      at = nextOperation(memory, at);
    }
    gathering.index = index;
    this.#appendedIndex = index;
    this.#appendedBallot = ballot;
    return true;
  }

  /**
   * Writes the gathered records as one batch; resolves when reads see it (and, with `sync`, when
   * all of the state is durable). The next records may be appended at once, but a third flush needs
   * the first to have resolved. After a failure every call fails.
   */
  flush(options: { readonly sync: boolean }): Promise<void> {
    if (this.#failed) return this.#written;
    if (!this.hasGathered && !options.sync) return this.#written;
    const gathering = this.#gathering;
    assert(!gathering.writing, 'a buffer is flushed again only after its batch is written');
    this.#gathering = this.#other;
    this.#other = gathering;
    gathering.writing = true;
    const index = this.#appendedIndex;
    const written = this.#write(gathering, this.#written, options.sync).then(() => {
      assert(index >= this.#appliedIndex, 'batches are written in the order of the log');
      this.#appliedIndex = index;
      if (options.sync) this.#syncedIndex = index;
    });
    // After a failure, every later call gets the same rejection.
    this.#written = written;
    return written;
  }

  /**
   * Removes history that no live snapshot needs, a bounded part at a time. Returns true when more
   * remains. Must not be called during a flush.
   */
  async prune(): Promise<boolean> {
    await this.#written;
    assert(!this.#other.writing, 'history is pruned only between batches');
    const more = await this.#history.prune();
    this.#reportUnreferenced();
    return more;
  }

  /** See `removeStaleExpiries`. Must not be called during a flush, which could revive an entry. */
  async purgeExpiries(after: Expiry | null): Promise<Expiry | null> {
    await this.#written;
    assert(!this.#other.writing, 'the expiry list is purged only between batches');
    return removeStaleExpiries(this.#store, this.#kernel, after);
  }

  async #write(gathering: ApplyBuffer, before: Promise<void>, sync: boolean): Promise<void> {
    try {
      const live = this.#deps.liveSnapshots.versions();
      const meta = encodeMeta(this.#kernel, this.meta);
      if (gathering.isExpiry) {
        await before;
        await resolveExpiries(this.#store, this.#kernel, gathering.group, gathering.batch);
      }
      gathering.group.sort();
      // A snapshot at the batch's last version, or a later one, needs none of its replaced values.
      const isPinned = (live[0] ?? gathering.index) < gathering.index;
      if (isPinned || this.#mayReplaceBlob(gathering.group)) {
        await before;
        await this.#history.write(gathering.group, gathering.batch, live);
      } else if (gathering.blobs > 0) {
        this.#dropReplacedBlobs(gathering.group);
      }
      this.#encode(gathering);
      gathering.batch.put(metaKey, meta);
      await before;
      await this.#store.write(gathering.batch, { sync });
    } catch (error) {
      this.#failed = true;
      throw error;
    }
    if (gathering.index !== 0) this.#deps.applied?.();
    this.#reportUnreferenced();
    gathering.batch.clear();
    gathering.group.clear();
    gathering.index = 0;
    gathering.blobs = 0;
    gathering.isExpiry = false;
    gathering.writing = false;
  }

  /** A batch always accepts its first command, however large. All must be in the same buffer. */
  #hasRoom(memory: Uint8Array, count: number, bytes: number): boolean {
    const { group } = this.#gathering;
    if (group.size === 0) return true;
    return (
      group.memory === memory &&
      group.size + count <= limits.applyOperationsMax &&
      group.bytes + bytes <= this.#batchBytesMax
    );
  }

  #reportUnreferenced(): void {
    const unreferenced = this.#registry.takeUnreferenced();
    // A replaced record may be a peer's later one, whose blob is live. The upkeep finds the rest.
    if (this.#appliedIndex < this.#wholeFrom) return;
    if (unreferenced.length > 0) this.#deps.unreferenced?.(unreferenced);
  }

  /** True when one of the keys may hold a blob in the store. */
  #mayReplaceBlob({ memory, offsets, size }: OperationGroup): boolean {
    // The previous batch may still be reading, so its blobs are not in the registry yet.
    if (this.#gathering.writing && this.#gathering.blobs > 0) return true;
    if (this.#registry.size === 0) return false;
    for (let i = 0; i < size; i++) {
      const offset = offsets[i] as number;
      const keyAt = offset + operationHeaderBytes;
      const keyBytes = operationKeyBytes(memory, offset);
      if (this.#registry.mayContain(this.#kernel.crc32c(memory, keyAt, keyBytes, 0))) return true;
    }
    return false;
  }

  /** Blobs that a later operation of the same group replaces: they never reach the store. */
  #dropReplacedBlobs(group: OperationGroup): void {
    const { memory, offsets, order, size } = group;
    for (let at = 0; at < size;) {
      const end = group.endOfKey(at);
      for (let i = at; i < end - 1; i++) {
        const offset = offsets[order[i] as number] as number;
        if (operationKind(memory, offset) !== operationKinds.blob) continue;
        this.#registry.neverAdded(new BlobReference(bufferOf(operationValue(memory, offset))));
      }
      at = end;
    }
  }

  /** The newest operation on each key. Nothing is allocated per operation, unless it is large. */
  #encode({ group, batch }: ApplyBuffer): void {
    const { memory, offsets, versions, order, size } = group;
    for (let at = 0; at < size;) {
      const end = group.endOfKey(at);
      const operation = order[end - 1] as number;
      this.#encodeOne(batch, memory, offsets[operation] as number, versions[operation] as number);
      at = end;
    }
  }

  #encodeOne(batch: KeyValueBatch, memory: Uint8Array, offset: number, version: number): void {
    const keyAt = offset + operationHeaderBytes;
    const keyBytes = operationKeyBytes(memory, offset);
    const key = this.#keyScratch.take(keyBytes);
    copyBytes(key, 0, memory, keyAt, keyBytes);
    const stored = toStoredKey(key);
    const kind = operationKind(memory, offset);
    if (kind === operationKinds.delete) {
      batch.delete(stored);
      return;
    }
    const isBlob = kind === operationKinds.blob;
    if (isBlob) {
      const manifest = operationValue(memory, offset);
      this.#registry.add(batch, key, manifest, blobOf(manifest));
    }
    const expiresMs = operationExpiry(memory, offset);
    if (expiresMs !== 0) batch.put(expiryKey(expiresMs, key), noValue);
    const valueBytes = operationValueBytes(memory, offset);
    const record = this.#recordScratch.take(currentHeaderBytes + valueBytes);
    writeVersion(record, 0, version, kindOf(isBlob, expiresMs));
    copyBytes(record, currentHeaderBytes, memory, keyAt + keyBytes, valueBytes);
    const keyCrc = this.#kernel.crc32c(key, 0, keyBytes, 0);
    sealRecord(this.#kernel, record, keyCrc);
    batch.put(stored, record);
  }

  /** The meta record after all that was appended. */
  get meta(): StateMeta {
    return {
      format: this.#appendedIndex < this.#wholeFrom ? doubtedStateFormat : this.#format,
      clusterId: this.#deps.meta.clusterId,
      appliedIndex: this.#appendedIndex,
      appliedBallot: this.#appendedBallot,
    };
  }
}

/** A sixteenth of the ring, so that most of it is free while a batch is written. */
export function applyBatchBytesOf(ring: Uint8Array): number {
  return Math.min(limits.applyBytesMax, ring.length >>> 4);
}

function emptyGathering(store: KeyValueStore): ApplyBuffer {
  const group = new OperationGroup();
  const batch = store.batch();
  return { group, batch, index: 0, blobs: 0, isExpiry: false, writing: false };
}

function malformed(index: number): ThemisError {
  return new ThemisError(
    'THEMIS_LOG_CORRUPT',
    `The command of record ${index} is malformed and cannot be applied; restore a backup.`,
  );
}

/** Cached view per buffer: nearly all records are in the same ring. */
const views = new WeakMap<Uint8Array, DataView>();

function viewFor(memory: Uint8Array): DataView {
  const kept = views.get(memory);
  if (kept !== undefined) return kept;
  const view = new DataView(memory.buffer, memory.byteOffset, memory.byteLength);
  views.set(memory, view);
  return view;
}
