/**
 * Copies committed pending writes into the overlay of the addon's reader, when a range is read.
 *
 * The state has only whole, committed commands. However far its thread has come, it differs
 * from the committed version only in keys of the pending index. So the overlay over the state is
 * exactly that version, without a snapshot and without waiting for the thread. A *partial* overlay
 * has only some of those keys, and is exact for the others only if they are not pending.
 */

import { copyBytes, ScratchBytes } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import type { PendingIndex } from '../apply/pending-index.ts';
import { valueKindOf } from '../cache/record-cache.ts';
import type { LoopReader } from '../kv/loop-reader.ts';
import { PackedEntries } from '../kv/packed-entries.ts';
import {
  nextOperation,
  operationHeaderBytes,
  operationKey,
  operationValueBytes,
} from '../records/command.ts';
import { toStoredKey } from '../records/state-key.ts';
import { currentHeaderBytes, sealRecord, writeVersion } from '../records/state-record.ts';

const entries = new PackedEntries();
const records = new ScratchBytes();

/** The overlay has the oldest `operations` of the pending index, as it was after `removals`. */
interface OverlayContent {
  readonly removals: number;
  operations: number;
  bytes: number;
}

export class PendingOverlay {
  readonly #pending: PendingIndex;
  readonly #memory: Uint8Array;
  readonly #kernel: Kernel;
  #content: OverlayContent = { removals: 0, operations: 0, bytes: 0 };

  constructor(pending: PendingIndex, memory: Uint8Array, kernel: Kernel) {
    this.#pending = pending;
    this.#memory = memory;
    this.#kernel = kernel;
  }

  /** Brings the overlay to the committed version. False if that would take too long. */
  update(reader: LoopReader, version: number): boolean {
    const pending = this.#pending;
    const { removals } = pending;
    const isKept = reader.overlayOwner === this.#content && removals === this.#content.removals;
    const content = isKept ? this.#content : { removals, operations: 0, bytes: 0 };
    const committed = pending.countUpTo(version);
    if (isKept && committed === content.operations) return true;
    if (committed - content.operations > limits.overlayStepOperationsMax) return false;
    let { bytes } = content;
    for (let age = content.operations; age < committed; age++) {
      const offset = pending.offsetAt(age);
      bytes += nextOperation(this.#memory, offset) - offset;
    }
    if (bytes > limits.overlayBytesMax) return false;
    for (let age = content.operations; age < committed; age++)
      this.#pack(pending.offsetAt(age), version);
    reader.addToOverlay(content, entries.bytes);
    entries.clear();
    content.operations = committed;
    content.bytes = bytes;
    this.#content = content;
    return true;
  }

  /**
   * Adds these operations to the partial overlay of `owner`, a new object for each partial overlay.
   * False if that would take too long.
   */
  addPart(reader: LoopReader, owner: object, offsets: readonly number[], version: number): boolean {
    const bytes = offsets.reduce((sum, at) => sum + nextOperation(this.#memory, at) - at, 0);
    if (offsets.length > limits.overlayStepOperationsMax || bytes > limits.overlayBytesMax)
      return false;
    for (const offset of offsets) this.#pack(offset, version);
    reader.addToOverlay(owner, entries.bytes);
    entries.clear();
    return true;
  }

  #pack(offset: number, version: number): void {
    const memory = this.#memory;
    const key = operationKey(memory, offset);
    const kind = valueKindOf(memory[offset] as number);
    if (kind < 0) {
      entries.delete(toStoredKey(key));
      return;
    }
    const valueBytes = operationValueBytes(memory, offset);
    const record = records.take(currentHeaderBytes + valueBytes);
    writeVersion(record, 0, version, kind);
    copyBytes(
      record,
      currentHeaderBytes,
      memory,
      offset + operationHeaderBytes + key.length,
      valueBytes,
    );
    sealRecord(this.#kernel, record, this.#kernel.crc32c(key, 0, key.length, 0));
    entries.put(toStoredKey(key), record);
  }
}
