/**
 * Batches over several shards, which take turns where they have common keys. One that finds no
 * leader for long is refused, and with it those of the same shards that waited meanwhile: each
 * would wait as long again.
 */
import { isThemisError, type ThemisError } from '../../runtime/base/index.js';

interface CrossShardBatch {
  /** From `called`. */
  readonly number: number;
  readonly shards: ReadonlySet<number>;
}

interface Refusal {
  readonly error: ThemisError;
  /** The last batch that was called before the refused one had its turn. */
  readonly upTo: number;
  readonly shards: ReadonlySet<number>;
}

export class WaitingBatches {
  #called = 0;
  #refusal: Refusal | null = null;

  /** The number of a batch that begins to wait. */
  called(): number {
    return ++this.#called;
  }

  /** Calls `write` when it is the turn of the batch. */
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
