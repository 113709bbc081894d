/**
 * A cut of shards in several processes. A version is an index in the shard's own log, so two
 * of them cannot be compared. Instead, all shards pause at the same time:
 *
 *   1  each holds its newest proposed version. It keeps committing, but acknowledges no later write
 *   2  when all have answered, they resume. One whose pause has ended early refuses
 *   3  committed transactions that some shard has not written yet are overlaid
 *
 * So a write that a version lacks was not acknowledged before all shards had their versions, and no
 * version has a write that was called after it. Likewise no version has a transaction's writes
 * unless home's has the commit; then all others have at least its record.
 *
 * Reads are sent with 2, so a cut costs two round trips between nodes, and another one with 3.
 */

import { committedWrites, recordKeys } from '../../../protocols/transaction/index.ts';
import { harmless, type KeyRange } from '../../../runtime/base/index.ts';
import type { Clock, SlicePace } from '../../../runtime/io/index.ts';
import { pagesOf, type StoreCursor, type StoreEntry } from '../../../storage/state/index.ts';
import { committing, type PausedShard, type ShardService } from '../../../store/contract/index.ts';
import { WaitingCursor } from '../../../store/scans/index.ts';
import { type HeldShard, pointAt } from './held-shard.ts';
import { LaterWrites } from './later-writes.ts';

/** Records of transactions that are read at once. */
const recordsAtOnce = 1_000;

export interface HeldShards {
  /** Results of their reads are valid only once `taken` has resolved. */
  readonly shards: readonly HeldShard[];
  /** See Cut. */
  readonly taken: Promise<void> | null;
  /** See ShardCut. Valid once `taken` has resolved. */
  readonly heldMs: () => number | undefined;
}

/**
 * Pauses all shards, or the only shard of a range (`isAlone`). In the latter case, `taken` rejects
 * with THEMIS_TRANSACTION_CONFLICT if a transaction over several shards is committing in the range.
 */
export function pauseShards(
  services: readonly ShardService[],
  pauseAt: (service: ShardService) => Promise<PausedShard>,
  isAlone: boolean,
  clock: Clock,
): HeldShards {
  const pauses = services.map(pauseAt);
  let heldMs: number | undefined;
  const paused = Promise.all(pauses);
  const resume = () => Promise.all(pauses.map(async (pause) => (await pause).resume()));
  const resumed = paused.then(resume, (error: unknown) => {
    // Resumes the shards that did pause.
    resume().catch(harmless('a pause also ends by itself'));
    throw error;
  });
  const later = paused.then((all) => {
    heldMs = clock.monotonicMs();
    if (!all.some(({ hasTransactions }) => hasTransactions)) return;
    if (isAlone) throw committing();
    return overlay(shards, clock);
  });
  const shards: PausedVersion[] = services.map((service, at) => {
    return new PausedVersion(service, pauses[at] as Promise<PausedShard>, later);
  });
  const taken = Promise.all([resumed, later]).then(() => undefined);
  return { shards, taken, heldMs: () => heldMs };
}

async function overlay(shards: readonly PausedVersion[], clock: Clock): Promise<void> {
  const records = shards.map(
    async (shard) => [shard.service.group, await shard.records()] as const,
  );
  const writes = committedWrites(new Map(await Promise.all(records)));
  for (const shard of shards) {
    const own = writes.get(shard.service.group);
    if (own !== undefined) shard.later = LaterWrites.of(own, clock);
  }
}

class PausedVersion implements HeldShard {
  later: LaterWrites | null = null;
  readonly service: ShardService;
  readonly #paused: Promise<PausedShard>;
  /** Resolves when `later` is known. */
  readonly #overlaid: Promise<void>;

  constructor(service: ShardService, paused: Promise<PausedShard>, overlaid: Promise<void>) {
    this.service = service;
    this.#paused = paused;
    this.#overlaid = overlaid;
  }

  get held(): Promise<number> {
    return this.#paused.then(({ version }) => version);
  }

  getSync(key: Uint8Array): Buffer | undefined {
    return this.service.getSync(key, null);
  }

  async getMany(
    keys: readonly Uint8Array[],
    keysOnly?: boolean,
    pace?: SlicePace,
  ): Promise<(Buffer | undefined)[]> {
    await this.#overlaid;
    const values = await this.service.getMany(keys, pointAt(await this.held), keysOnly, pace);
    return this.later?.over(keys, values, keysOnly) ?? values;
  }

  iterate(range: KeyRange): StoreCursor {
    const opened = this.#overlaid.then(async () => {
      const cursor = this.service.iterate(range, pointAt(await this.held));
      return this.later?.overCursor(cursor, range) ?? cursor;
    });
    return new WaitingCursor(opened);
  }

  /** The records of the transactions that were committing during the pause. */
  async records(): Promise<StoreEntry[]> {
    const { hasTransactions, version } = await this.#paused;
    if (!hasTransactions) return [];
    const records: StoreEntry[] = [];
    const cursor = this.service.iterate(recordKeys, pointAt(version));
    for await (const entries of pagesOf(cursor, recordsAtOnce)) {
      for (const entry of entries) records.push(entry);
    }
    return records;
  }

  release(): void {
    this.#paused.then((paused) => paused.close(), harmless('nothing is held'));
  }
}
