/**
 * Admits one restore at a time into a store. The restoring process rewrites the restore record
 * every second, provided that it still owns the record. Another process takes over only after it
 * has seen no change for `takeOverMs`, by its monotonic clock. RestoreFences then refuses the
 * writes of the former owner.
 *
 * The restore of a whole cluster also stores gates in each shard, whose leader then refuses the
 * writes of clients. The gates are deleted in one commit with the record.
 */

import {
  type Attempt,
  defaultBudget,
  type TransactionOperation,
} from '../../protocols/transaction/index.ts';
import { harmless, isThemisError, SerialQueue } from '../../runtime/base/index.ts';
import { pause, retrying, type TimerHandle, type Timing } from '../../runtime/io/index.ts';
import {
  type DataStore,
  decodeRestore,
  RestoreFences,
  type RestoreRecord,
  restoreFenceKey,
  restoreKey,
  restoreRunning,
  type UnfinishedRestore,
} from '../contract/index.ts';

const renewMs = 1_000;
const takeOverMs = 6_000;
const pollMs = 200;
/**
 * Attempts to commit a batch whose outcome is unknown. After that the copy compares the keys again.
 */
const commitsMax = 3;
/** Gates are spread over the slots like other keys, so both halves of a split get some. */
const gatesPerShard = 16;
const noBytes = new Uint8Array(0);

export interface RestoreClaimDeps extends Timing {
  readonly store: DataStore;
  /** Unique to this call. */
  readonly owner: string;
  readonly describe: () => UnfinishedRestore;
}

export class RestoreClaim {
  readonly #deps: RestoreClaimDeps;
  readonly #writes = new SerialQueue();
  readonly #fences: RestoreFences;
  #timer: TimerHandle | null = null;
  #renewing: Promise<void> | null = null;
  #beat = 0;
  #isFinishing = false;
  readonly #isOwn = (now: RestoreRecord | null): boolean => now?.owner === this.#deps.owner;

  constructor(deps: RestoreClaimDeps) {
    this.#deps = deps;
    this.#fences = new RestoreFences(deps.store, deps.owner);
  }

  /**
   * Replaces `found`, the record as the caller has read it. `wait` is called while an earlier owner
   * may still run, and rejects to abort. Throws THEMIS_RESTORE_RUNNING.
   */
  async take(found: RestoreRecord | null, wait: () => Promise<void>): Promise<void> {
    const { store, clock, timers, owner } = this.#deps;
    const isFound = (now: RestoreRecord | null): boolean => {
      return now?.owner === found?.owner && now?.beat === found?.beat;
    };
    const isHeld = found !== null && found.owner !== null && found.owner !== owner;
    const endMs = clock.monotonicMs() + (isHeld ? takeOverMs : 0);
    while (clock.monotonicMs() < endMs) {
      await pause(timers, pollMs);
      await wait();
      const now = decodeRestore(await store.get(restoreKey));
      if (!isFound(now)) throw restoreRunning(now);
    }
    await this.#write(isFound, owner);
    this.#timer ??= timers.every(
      renewMs,
      () => void this.#renew().catch(harmless('a write notices a takeover')),
    );
  }

  /** Writes a batch of one shard. Throws THEMIS_RESTORE_RUNNING after a takeover. */
  write(operations: readonly TransactionOperation[]): Promise<void> {
    const commit = () => this.#fences.write(operations);
    return retrying(commit, (error, commits) => {
      if (!isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN') || commits === commitsMax) throw error;
    });
  }

  /** Throws THEMIS_RESTORE_RUNNING after a takeover. */
  writeFloor(record: Uint8Array): Promise<void> {
    return this.#fences.writeFloor(record);
  }

  /** Deletes the record, which marks the restore as complete. */
  finish(): Promise<void> {
    this.#timer?.cancel();
    const wasSent = this.#isFinishing;
    this.#isFinishing = true;
    // An earlier call may have deleted the record without an answer.
    const isOwn = (now: RestoreRecord | null) => this.#isOwn(now) || (wasSent && now === null);
    return this.#write(isOwn, undefined);
  }

  /** Keeps the record, and lets the next restore begin without a wait. */
  leave(): Promise<void> {
    this.#timer?.cancel();
    return this.#write(this.#isOwn, null);
  }

  /** Writes or deletes the record of an awaited restore. It has no owner: any restore takes it. */
  setAwaited(isAwaited: boolean): Promise<void> {
    const isUntaken = (now: RestoreRecord | null) => now === null || now.isAwaited === true;
    return this.#write(isUntaken, isAwaited ? null : undefined, { isAwaited });
  }

  #renew(): Promise<void> {
    this.#renewing ??= this.#write(this.#isOwn, this.#deps.owner).finally(() => {
      this.#renewing = null;
    });
    return this.#renewing;
  }

  /** `owner` undefined deletes the record. */
  #write(
    isExpected: (now: RestoreRecord | null) => boolean,
    owner: string | null | undefined,
    more: Pick<RestoreRecord, 'isAwaited'> = {},
  ): Promise<void> {
    const { store, describe } = this.#deps;
    let changed: Uint8Array[] = [];
    const run = async (attempt: Attempt): Promise<void> => {
      const now = decodeRestore(await attempt.get(restoreKey));
      if (!isExpected(now)) throw restoreRunning(now);
      const [about, before] = [describe(), now?.fences ?? []];
      const kept = before.filter((fence) =>
        fence < 0 ? owner !== undefined : owner === now?.owner,
      );
      const ended = before.filter((fence) => !kept.includes(fence));
      const added = owner && !about.isRange ? this.#missingGates(kept) : [];
      attempt.write(ended.map((fence) => ({ type: 'del', key: restoreFenceKey(fence) })));
      attempt.write(
        added.map((gate) => ({ type: 'put', key: restoreFenceKey(gate), value: noBytes })),
      );
      changed = [...ended, ...added].filter((fence) => fence < 0).map(restoreFenceKey);
      const record = { ...about, ...more, owner, beat: ++this.#beat, fences: [...kept, ...added] };
      const [key, value] = [restoreKey, Buffer.from(JSON.stringify(record))];
      attempt.write([owner === undefined ? { type: 'del', key } : { type: 'put', key, value }]);
    };
    const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
    return this.#writes.take(async () => {
      await store.transactions.run({ run, commit }, defaultBudget);
      // Shards apply a commit after its acknowledgement. A read waits for that.
      await Promise.all(changed.map((gate) => store.get(gate)));
    });
  }

  /** The numbers of the gates that shards lack: at first all, later some in each half of a split. */
  #missingGates(fences: readonly number[]): number[] {
    const { store } = this.#deps;
    if (store.router === undefined) return [];
    const counts = new Map(store.watches.logs?.shardsOf({}).map((shard) => [shard, 0]));
    const stored = new Set(fences);
    const missing: number[] = [];
    for (let gate = -1; counts.size > 0; gate--) {
      const shard = store.router.shardOf(restoreFenceKey(gate));
      const count = counts.get(shard);
      if (count === undefined) continue;
      if (count + 1 < gatesPerShard) counts.set(shard, count + 1);
      else counts.delete(shard);
      if (!stored.has(gate)) missing.push(gate);
    }
    return missing;
  }
}
