/**
 * The entries in the ring of a replica whose state has no disk space for them. A leader indexes
 * its own proposals only; with all others in the pending index, too, such a replica can be read,
 * and can become the leader.
 */
import {
  blobOf,
  commandHeaderBytes,
  commandOperations,
  indexLapsed,
  isExpiryCommand,
  nextOperation,
  operationKind,
  operationKinds,
  operationValue,
  type PendingIndex,
} from '../../../storage/state/index.js';
import type { ShardLog } from './shard-log.js';

export class UnappliedEntries {
  readonly #pending: PendingIndex;
  readonly #memory: Uint8Array;
  /** The highest large value that they name; 0 for none. */
  highestBlob = 0;
  /** False once the pending index had no room for one. */
  areIndexed = true;

  constructor(log: ShardLog, pending: PendingIndex, appliedIndex: number) {
    this.#pending = pending;
    this.#memory = log.memory;
    pending.dropAbove(appliedIndex);
    log.follow((offset, index) => {
      if (index > appliedIndex) this.#add(offset, index);
    });
  }

  #add(offset: number, index: number): void {
    const memory = this.#memory;
    const count = commandOperations(memory, offset);
    this.areIndexed &&= count <= this.#pending.room;
    if (!this.areIndexed) return;
    if (isExpiryCommand(memory, offset)) {
      indexLapsed(this.#pending, memory, offset, index);
      return;
    }
    for (let i = 0, at = offset + commandHeaderBytes; i < count; i++) {
      this.#pending.add(at, index);
      if (operationKind(memory, at) === operationKinds.blob) {
        this.highestBlob = Math.max(this.highestBlob, blobOf(operationValue(memory, at)));
      }
      at = nextOperation(memory, at);
    }
  }
}
