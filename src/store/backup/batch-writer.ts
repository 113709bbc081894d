/** Writes operations in batches of one shard each, many batches at a time and in no order. */

import type { TransactionOperation } from '../../protocols/transaction/index.ts';
import { KiB, MiB, Waiters } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { PublicStore } from '../contract/index.ts';
import { inFittingBatches } from '../writes/index.ts';

/** Size at which a batch is written. */
const batchBytes = 256 * KiB;
/** Bounds of the batches that are written concurrently. */
const batchesAtOnce = 16;
const bytesAtOnce = 32 * MiB;

interface OpenBatch {
  readonly operations: TransactionOperation[];
  bytes: number;
}

export type WriteBatch = (operations: readonly TransactionOperation[]) => Promise<void>;

/** Invariant: no batch starts after one has failed. */
export class BatchWriter {
  readonly #target: Pick<PublicStore, 'router'>;
  readonly #writeBatch: WriteBatch;
  readonly #open = new Map<number, OpenBatch>();
  readonly #answered = new Waiters();
  #batches = 0;
  #bytes = 0;
  #failure: { readonly error: unknown } | null = null;

  constructor(target: Pick<PublicStore, 'router'>, writeBatch: WriteBatch) {
    this.#target = target;
    this.#writeBatch = writeBatch;
  }

  get hasFailed(): boolean {
    return this.#failure !== null;
  }

  /** Returns a promise if the caller must wait for capacity; it rejects once a batch has failed. */
  add(operation: TransactionOperation): Promise<void> | null {
    const shard = this.#target.router?.shardOf(operation.key) ?? 0;
    const batch = this.#open.getOrInsert(shard, { operations: [], bytes: 0 });
    batch.operations.push(operation);
    batch.bytes += operation.key.length + (operation.type === 'del' ? 0 : operation.value.length);
    if (batch.bytes < batchBytes && batch.operations.length < limits.applyOperationsMax)
      return null;
    this.#open.delete(shard);
    void this.#write(batch);
    return this.#until(() => this.#batches < batchesAtOnce && this.#bytes < bytesAtOnce);
  }

  /**
   * Writes the open batches, and resolves when all have ended. `throwFailure` reports a failure.
   */
  async settle(): Promise<void> {
    for (const batch of this.#open.values()) void this.#write(batch);
    this.#open.clear();
    while (this.#batches > 0) await this.#answered.wait();
  }

  throwFailure(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.#answered.wait();
    this.throwFailure();
  }

  async #write({ operations, bytes }: OpenBatch): Promise<void> {
    if (this.hasFailed) return;
    this.#batches++;
    this.#bytes += bytes;
    try {
      await inFittingBatches(operations, this.#writeBatch);
    } catch (error) {
      this.#failure ??= { error };
    }
    this.#batches--;
    this.#bytes -= bytes;
    this.#answered.wake();
  }
}
