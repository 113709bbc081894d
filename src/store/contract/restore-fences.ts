/**
 * The writes of a restore. Each is a transaction that reads a fence, a key that names the owner of
 * the restore record. The record lists the fences, and they are deleted in the commit that changes
 * its owner. Each shard gets a fence of its own, so that a write stays within one shard.
 */

import {
  type Attempt,
  defaultBudget,
  type TransactionOperation,
} from '../../protocols/transaction/index.ts';
import { must, SerialQueue, ThemisError } from '../../runtime/base/index.ts';
import { asInternal, versionFloorKey } from '../../storage/state/index.ts';
import type { WriteOperation } from '../writes/index.ts';
import type { PublicStore } from './public-store.ts';
import { decodeRestore, restoreFenceKey, restoreKey, restoreRunning } from './restore-record.ts';

export type FencedStore = Pick<PublicStore, 'get' | 'transactions' | 'router'>;

/**
 * Writes throw THEMIS_RESTORE_RUNNING after another restore has taken over.
 *
 * Invariant: a fence is stored and listed in one commit, before any write relies on it.
 */
export class RestoreFences {
  readonly #store: FencedStore;
  readonly #owner: string;
  readonly #additions = new SerialQueue();
  /** The key of each shard's fence, once it is stored. */
  readonly #fences = new Map<number, Promise<Uint8Array>>();

  constructor(store: FencedStore, owner: string) {
    this.#store = store;
    this.#owner = owner;
  }

  /** Writes operations of one shard. */
  async write(operations: readonly WriteOperation[]): Promise<void> {
    const { key, type } = must(operations[0], 'a write has an operation');
    const fence = await this.#fenceIn(this.#shardOf(key));
    await this.#commit(fence, (attempt) => {
      if (type === 'blob' && this.#shardOf(key) !== this.#shardOf(fence)) throw splitMeanwhile();
      return attempt.commit((operations as readonly TransactionOperation[]).map(asInternal));
    });
  }

  /** Gives every shard this record of its version floor. */
  writeFloor(value: Uint8Array): Promise<void> {
    const writeAt = async (shard: number): Promise<void> => {
      const key = await this.#fenceIn(shard);
      // The floor goes to the shard of the operation before it.
      const operations = [
        this.#fenceWrite(key),
        { type: 'put', key: versionFloorKey, value } as const,
      ];
      await this.#commit(key, (attempt) => attempt.commit(operations));
    };
    return this.#store.router?.writeFloor(value, writeAt) ?? writeAt(0);
  }

  #commit(fence: Uint8Array, commit: (attempt: Attempt) => Promise<void>): Promise<void> {
    const run = async (attempt: Attempt): Promise<void> => {
      if ((await attempt.get(fence))?.toString() === this.#owner) return;
      throw restoreRunning(decodeRestore(await this.#store.get(restoreKey)));
    };
    return this.#store.transactions.run({ run, commit }, defaultBudget);
  }

  #shardOf(key: Uint8Array): number {
    return this.#store.router?.shardOf(key) ?? 0;
  }

  #fenceWrite(key: Uint8Array): TransactionOperation {
    return { type: 'put', key, value: Buffer.from(this.#owner) };
  }

  /** `shard` is one of the current slot map. */
  #fenceIn(shard: number): Promise<Uint8Array> {
    const known = this.#fences.get(shard);
    if (known !== undefined) return known;
    let fence = 0;
    while (this.#shardOf(restoreFenceKey(fence)) !== shard) fence++;
    const stored = this.#additions.take(() => this.#add(fence)).then(() => restoreFenceKey(fence));
    this.#fences.set(shard, stored);
    // The write gets the error.
    stored.catch(() => this.#fences.delete(shard));
    return stored;
  }

  #add(fence: number): Promise<void> {
    const run = async (attempt: Attempt): Promise<void> => {
      const record = decodeRestore(await attempt.get(restoreKey));
      if (record?.owner !== this.#owner) throw restoreRunning(record);
      const { fences = [] } = record;
      if (fences.includes(fence)) return;
      const value = Buffer.from(JSON.stringify({ ...record, fences: [...fences, fence] }));
      attempt.write([
        { type: 'put', key: restoreKey, value },
        this.#fenceWrite(restoreFenceKey(fence)),
      ]);
    };
    const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
    return this.#store.transactions.run({ run, commit }, defaultBudget);
  }
}

function splitMeanwhile(): ThemisError {
  const message = 'The shard of a large value was split before its write. Write it again.';
  return new ThemisError('THEMIS_UNAVAILABLE', message);
}
