/**
 * One restore at a time into a store. Its process rewrites the restore record every second, on the
 * condition that the record is still its own. Another process takes the record over only after it
 * has seen no change for `takeOverMs`. The owner sends no write later than `validMs` after it began
 * its last successful renewal, so one that was paused asks first. No wall clock takes part.
 */
import { SerialQueue, ThemisError } from '../base/index.js';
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

  /** Resolves when a write may be sent. Throws THEMIS_RESTORE_RUNNING after a takeover. */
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
  ): Promise<void> {
    const { store, clock, describe } = this.#deps;
    const run = async (attempt: Attempt): Promise<void> => {
      const now = decodeRestore(await attempt.get(restoreKey));
      if (!isExpected(now)) throw running(now);
    };
    return this.#writes.take(async () => {
      const beganMs = clock.monotonicMs();
      const value = Buffer.from(JSON.stringify({ ...describe(), owner, beat: ++this.#beat }));
      const operation: TransactionOperation =
        owner === undefined
          ? { type: 'del', key: restoreKey }
          : { type: 'put', key: restoreKey, value };
      const commit = (attempt: Attempt) => attempt.commit([operation]);
      await store.transactions.run({ run, commit }, defaultBudget);
      this.#renewedMs = beganMs;
    });
  }
}

function running(other: RestoreRecord | null): ThemisError {
  const message =
    other === null
      ? 'Another restore into this store has just finished; this one writes nothing more.'
      : `Another restore into this store is running, from ${other.source}. Wait for its end, or ` +
        'stop it first.';
  return new ThemisError('THEMIS_RESTORE_RUNNING', message);
}
