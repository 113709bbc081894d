/**
 * Fails queued cross-shard batches together. When a batch finds no leader in time, the batches of
 * the same shards that were queued behind it all that time get its error: otherwise each would wait
 * as long again.
 */
import { isThemisError, type ThemisError } from '../../../runtime/base/index.ts';

interface CrossShardBatch {
  /** From `called`. */
  readonly number: number;
  readonly shards: ReadonlySet<number>;
}

interface Refusal {
  readonly error: ThemisError;
  /** The last batch that was called before the refused batch began to run. */
  readonly upTo: number;
  readonly shards: ReadonlySet<number>;
}

export class WaitingBatches {
  #called = 0;
  #refusal: Refusal | null = null;

  /** Numbers a batch at its call. */
  called(): number {
    return ++this.#called;
  }

  /** Calls `write`, unless an earlier refusal covers the batch. */
  async run({ number, shards }: CrossShardBatch, write: () => Promise<void>): Promise<void> {
    const refusal = this.#refusal;
    const isRefused = refusal !== null && number <= refusal.upTo;
    if (isRefused && [...shards].some((shard) => refusal.shards.has(shard))) throw refusal.error;
    const upTo = this.#called;
    try {
      await write();
    } catch (error) {
      if (isThemisError(error, 'THEMIS_UNAVAILABLE')) this.#refusal = { error, upTo, shards };
      throw error;
    }
  }
}
