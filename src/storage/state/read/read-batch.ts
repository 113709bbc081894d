/**
 * Gathers the gets of one tick into one call of the store: a thread hop costs ten to thirty
 * microseconds, whatever it carries. Where reads wait for a disk they are shared out among
 * LevelDB's threads, because a disk answers several of them in the time of one.
 *
 * A caller still gets the value as of its call, because the store is read before the tick ends. A
 * write that follows the get in this tick is not committed by then, since its commit is reported in
 * a later tick; so it is not in the store, which holds only committed writes. Writes that were
 * committed but not yet applied at the call were looked up in the pending index, and applied ones
 * are in the store. Until the tick ends the store can gain only writes that were in flight at the
 * call: the result is at least as new as the call, and not newer than its answer.
 */
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { atEndOfTick, type Clock, nodeClock } from '../../../runtime/io/index.ts';
import type { KeyValueStore } from '../kv/key-value-store.ts';

interface PendingGet {
  readonly resolve: (record: Buffer | undefined) => void;
  readonly reject: (error: unknown) => void;
}

export interface ReadBatchDeps {
  readonly store: KeyValueStore;
  /** Runs a task at the end of this tick. Default: that of the event loop. */
  readonly endOfTurn?: ((task: () => void) => void) | undefined;
  readonly clock?: Clock | undefined;
  /** Called when a thread has answered gets, so the event loop has turned. */
  readonly answered?: () => void;
}

/** Smaller calls are not timed: the thread hop would dominate the time per key. */
const measuredKeysMin = 8;
/** A key that takes longer came from disk; a read from memory takes 3 to 7 us. */
const diskMs = 0.02;
/** Maximum keys per call while reads go to disk. */
const diskKeysMax = 8;

export class ReadBatch {
  readonly #store: KeyValueStore;
  readonly #endOfTurn: (task: () => void) => void;
  readonly #clock: Clock;
  readonly #answered: () => void;
  #keys: Uint8Array[] = [];
  #waiting: PendingGet[] = [];
  #keysMax: number = limits.readBatchKeysMax;

  constructor({ store, endOfTurn = atEndOfTick, clock = nodeClock(), answered }: ReadBatchDeps) {
    this.#answered = answered ?? (() => undefined);
    this.#store = store;
    this.#endOfTurn = endOfTurn;
    this.#clock = clock;
  }

  /** Reads the record of a stored key, batched with the other gets of this tick. */
  get(key: Uint8Array): Promise<Buffer | undefined> {
    if (this.#keys.length === 0) this.#endOfTurn(() => this.#send());
    this.#keys.push(key);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
    });
  }

  /** The records under stored keys, at once. */
  async getMany(keys: Uint8Array[]): Promise<(Buffer | undefined)[]> {
    if (keys.length <= this.#keysMax) return this.#read(keys);
    const parts: Promise<(Buffer | undefined)[]>[] = [];
    for (let from = 0; from < keys.length; from += this.#keysMax) {
      parts.push(this.#read(keys.slice(from, from + this.#keysMax)));
    }
    return (await Promise.all(parts)).flat();
  }

  #send(): void {
    const keys = this.#keys;
    const waiting = this.#waiting;
    this.#keys = [];
    this.#waiting = [];
    const most = this.#keysMax;
    for (let from = 0; from < keys.length; from += most) {
      this.#answer(keys.slice(from, from + most), waiting.slice(from, from + most));
    }
  }

  #answer(keys: Uint8Array[], waiting: readonly PendingGet[]): void {
    this.#read(keys).then(
      (records) => {
        this.#answered();
        for (let i = 0; i < waiting.length; i++) waiting[i]?.resolve(records[i]);
      },
      (error: unknown) => {
        // One damaged key must not fail the gets that only shared its call.
        if (keys.length > 1 && isThemisError(error, 'THEMIS_RANGE_DAMAGED')) {
          for (const [at, key] of keys.entries()) this.#answer([key], waiting.slice(at, at + 1));
        } else for (const { reject } of waiting) reject(error);
      },
    );
  }

  /** One call of the store. */
  async #read(keys: Uint8Array[]): Promise<(Buffer | undefined)[]> {
    const [key] = keys;
    if (keys.length === 1 && key !== undefined) return [await this.#store.get(key)];
    const beganMs = this.#clock.monotonicMs();
    const records = await this.#store.getMany(keys);
    if (keys.length >= measuredKeysMin) {
      const isFromDisk = this.#clock.monotonicMs() - beganMs > diskMs * keys.length;
      this.#keysMax = isFromDisk ? diskKeysMax : limits.readBatchKeysMax;
    }
    return records;
  }
}
