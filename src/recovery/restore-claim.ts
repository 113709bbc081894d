/**
 * One restore at a time into a store. Its process rewrites the restore record every second, on the
 * condition that the record is still its own. Another process takes the record over only after it
 * has seen no change for `takeOverMs`. No wall clock takes part.
 *
 * Each batch is a transaction that reads a fence, a key that names the owner. The record lists the
 * fences, and they are deleted in the commit that changes its owner. Each shard gets a fence of its
 * own, so that a batch stays within one shard.
 *
 * No transaction can carry a stream or the version floor. The owner sends those no later than
 * `validMs` after it began its last successful renewal.
 */
import { isThemisError, must, SerialQueue, ThemisError } from '../base/index.js';
import { type Clock, pause, type TimerHandle, type Timers } from '../io/index.js';
import {
  decodeRestore,
  type PublicStore,
  type RestoreRecord,
  restoreKey,
  type UnfinishedRestore,
} from '../shard/index.js';
import { type Attempt, defaultBudget, type TransactionOperation } from '../transaction/index.js';

const renewMs = 1_000;
const validMs = 3_000;
const takeOverMs = 6_000;
const pollMs = 200;
/** Commits of one batch whose nodes may be lost, before the copy compares its keys again. */
const commitsMax = 3;

export interface RestoreClaimDeps {
  readonly store: PublicStore;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Unique to this call. */
  readonly owner: string;
  readonly describe: () => UnfinishedRestore;
}

export class RestoreClaim {
  readonly #deps: RestoreClaimDeps;
  readonly #writes = new SerialQueue();
  /** The number of each shard's fence, once it is stored. */
  readonly #fences = new Map<number, Promise<number>>();
  #timer: TimerHandle | null = null;
  #renewing: Promise<void> | null = null;
  #renewedMs = Number.NEGATIVE_INFINITY;
  #beat = 0;
  #isFinishing = false;
  readonly #isOwn = (now: RestoreRecord | null): boolean => now?.owner === this.#deps.owner;

  constructor(deps: RestoreClaimDeps) {
    this.#deps = deps;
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
      if (!isFound(now)) throw running(now);
    }
    await this.#write(isFound, owner);
    // The next write renews the claim itself, and gets the error.
    this.#timer ??= timers.every(renewMs, () => void this.#renew().catch(() => undefined));
  }

  /** Writes a batch of one shard. Throws THEMIS_RESTORE_RUNNING after a takeover. */
  async write(operations: readonly TransactionOperation[]): Promise<void> {
    const { store, owner } = this.#deps;
    const fence = fenceKey(
      await this.#fenceIn(must(operations[0], 'a batch has an operation').key),
    );
    const run = async (attempt: Attempt): Promise<void> => {
      if ((await attempt.get(fence))?.toString() === owner) return;
      throw running(decodeRestore(await store.get(restoreKey)));
    };
    const commit = (attempt: Attempt) => attempt.commit(operations);
    for (let commits = 1; ; commits++) {
      try {
        return await store.transactions.run({ run, commit }, defaultBudget);
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN') || commits === commitsMax) throw error;
      }
    }
  }

  /** Resolves when a write without a fence may be sent. Throws THEMIS_RESTORE_RUNNING after a takeover. */
  async confirm(): Promise<void> {
    while (this.#deps.clock.monotonicMs() - this.#renewedMs > validMs) await this.#renew();
  }

  /** Deletes the record: the store is whole. */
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

  #fenceIn(key: Uint8Array): Promise<number> {
    const { store, owner } = this.#deps;
    const shardOf = (one: Uint8Array): number => store.shardOf?.(one) ?? 0;
    const shard = shardOf(key);
    const known = this.#fences.get(shard);
    if (known !== undefined) return known;
    let fence = 0;
    while (shardOf(fenceKey(fence)) !== shard) fence++;
    const stored = this.#write(this.#isOwn, owner, fence).then(() => fence);
    this.#fences.set(shard, stored);
    // The batch gets the error.
    stored.catch(() => this.#fences.delete(shard));
    return stored;
  }

  #renew(): Promise<void> {
    this.#renewing ??= this.#write(this.#isOwn, this.#deps.owner).finally(() => {
      this.#renewing = null;
    });
    return this.#renewing;
  }

  /** `owner` undefined deletes the record. `added` is the number of a new fence. */
  #write(
    isExpected: (now: RestoreRecord | null) => boolean,
    owner: string | null | undefined,
    added?: number,
  ): Promise<void> {
    const { store, clock, describe } = this.#deps;
    const run = async (attempt: Attempt): Promise<void> => {
      const now = decodeRestore(await attempt.get(restoreKey));
      if (!isExpected(now)) throw running(now);
      const fences = new Set(now?.fences);
      if (owner !== now?.owner) {
        attempt.write(Array.from(fences, (fence) => ({ type: 'del', key: fenceKey(fence) })));
        fences.clear();
      }
      if (added !== undefined) {
        fences.add(added);
        const value = Buffer.from(this.#deps.owner);
        attempt.write([{ type: 'put', key: fenceKey(added), value }]);
      }
      const record = { ...describe(), owner, beat: ++this.#beat, fences: [...fences] };
      const [key, value] = [restoreKey, Buffer.from(JSON.stringify(record))];
      attempt.write([owner === undefined ? { type: 'del', key } : { type: 'put', key, value }]);
    };
    const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
    return this.#writes.take(async () => {
      const beganMs = clock.monotonicMs();
      await store.transactions.run({ run, commit }, defaultBudget);
      this.#renewedMs = beganMs;
    });
  }
}

function fenceKey(fence: number): Uint8Array {
  return Buffer.concat([restoreKey, Buffer.from(`/${fence}`)]);
}

function running(other: RestoreRecord | null): ThemisError {
  const message =
    other === null
      ? 'Another restore into this store has just finished; this one writes nothing more.'
      : `Another restore into this store is running, from ${other.source}. Wait for its end, or ` +
        'stop it first.';
  return new ThemisError('THEMIS_RESTORE_RUNNING', message);
}
