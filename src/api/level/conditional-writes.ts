/**
 * Writes that take effect only if a key is absent, or at the version that `getEntry` returned, or
 * while a lease is held. A batch is written only if all of its conditions hold.
 */

import { type Fence, readFence } from '../../protocols/leases/index.js';
import {
  type Attempt,
  defaultBudget,
  type OnVersion,
  type TransactionOperation,
  type Transactions,
  type TransactionWork,
  type VersionRead,
} from '../../protocols/transaction/index.js';
import { invalid, isThemisError, must, ThemisError } from '../../runtime/base/index.js';
import type { PublicStore } from '../../store/contract/index.js';
import { isOptions, shown } from './call-options.js';
import { quotedKey } from './key-text.js';
import { type BeforeSend, noSignal, sendCommit } from './signals.js';

export interface WriteConditions {
  /** Writes only if the key has the value of this version. `undefined` is refused. */
  readonly ifVersion?: number;
  /** Writes only if the key has no value. */
  readonly ifAbsent?: boolean | undefined;
  /** Writes only while this lease is held, or rejects with THEMIS_FENCED. `undefined` is refused. */
  readonly lease?: Fence;
}

/** Conditions after the check of a caller's options, where undefined stands for none. */
export type CheckedConditions = {
  readonly [Name in keyof WriteConditions]?: WriteConditions[Name] | undefined;
};

declare module 'abstract-level' {
  interface AbstractPutOptions<K, V> extends WriteConditions {}
  interface AbstractDelOptions<K> extends WriteConditions {}
  interface AbstractBatchOptions<K, V> extends WriteConditions {}
  interface AbstractBatchPutOperation<TDatabase, K, V> extends WriteConditions {}
  interface AbstractBatchDelOperation<TDatabase, K> extends WriteConditions {}
  interface AbstractChainedBatchPutOptions<TDatabase, K, V> extends WriteConditions {}
  interface AbstractChainedBatchDelOptions<TDatabase, K> extends WriteConditions {}
}

/** The version that a write expects, 0 for no value, null for any. Throws THEMIS_CONFIG_INVALID. */
export function expectedVersion({ ifVersion, ifAbsent }: CheckedConditions): number | null {
  if (typeof (ifAbsent ?? false) !== 'boolean') {
    throw invalid(`ifAbsent is ${shown(ifAbsent)}; give true or false.`);
  }
  if (ifVersion === undefined) return ifAbsent === true ? 0 : null;
  if (ifAbsent === true) throw invalid('ifVersion is beside ifAbsent; give only one of them.');
  if (Number.isSafeInteger(ifVersion) && ifVersion > 0) return ifVersion;
  throw invalid(`ifVersion is ${shown(ifVersion)}; give the number that getEntry returned.`);
}

/** abstract-level drops the results of `_put` and `_batch`, so the version returns by an option. */
export const versionReceiver = Symbol('versionReceiver');

export interface VersionOptions {
  readonly [versionReceiver]?: OnVersion;
}

/** Calls `write` with options that ask for its version. 0 if it had nothing to write. */
export async function versionOfWrite<Options extends object>(
  given: Options | undefined,
  write: (options: Options) => Promise<void>,
): Promise<number> {
  let version = 0;
  const receive: OnVersion = (proposed) => {
    version = proposed;
  };
  // The write refuses an argument that is no object of options.
  const isWrong = Boolean(given) && !isOptions(given);
  await write((isWrong ? given : { ...given, [versionReceiver]: receive }) as Options);
  return version;
}

/** Conditions that are read at once. More would delay the leader's heartbeats. */
const conditionsAtOnce = 2_048;

/**
 * Throws THEMIS_VERSION_CONFLICT when a condition does not hold, and THEMIS_FENCED; nothing is
 * written then. The caller must not reuse the buffers.
 */
export async function writeUnder(
  store: Pick<PublicStore, 'transactions' | 'arbitration' | 'writeIfAtLeader'>,
  conditions: readonly VersionRead[],
  operations: readonly TransactionOperation[],
  fences: readonly Fence[],
  sending: BeforeSend = noSignal,
  onVersion?: OnVersion,
): Promise<void> {
  const { transactions, arbitration } = store;
  // A fence may lie in another shard, and its lease has an arbiter to ask.
  if (store.writeIfAtLeader !== undefined && fences.length === 0) {
    const outcome = await store.writeIfAtLeader({ conditions, operations }, sending, onVersion);
    if (outcome === 'written') return;
    if (outcome !== null)
      throw failed(must(conditions[outcome.at], 'it was sent'), outcome.version);
  }
  const run = async (attempt: Attempt): Promise<void> => {
    for (const fence of fences) await readFence(attempt, arbitration, fence);
    for (let at = 0; at < conditions.length; at += conditionsAtOnce) {
      const some = conditions.slice(at, at + conditionsAtOnce);
      await Promise.all(some.map((condition) => checkHolds(attempt, condition)));
    }
  };
  const commit = (attempt: Attempt) =>
    sendCommit(sending, () => attempt.commit(operations, onVersion));
  return runOwnTransaction(transactions, { run, commit });
}

/** Throws THEMIS_VERSION_CONFLICT unless the stored value has the version. */
export async function checkHolds(attempt: Attempt, condition: VersionRead): Promise<void> {
  const version = await attempt.versionOf(condition.key);
  if (version !== condition.version) throw failed(condition, version);
}

function failed(condition: VersionRead, version: number): ThemisError {
  const state = version === 0 ? 'has no value' : `has a value of version ${version}`;
  return versionConflict(condition, state);
}

export function versionConflict({ key, version }: VersionRead, state: string): ThemisError {
  const expected = version === 0 ? 'none' : `version ${version}`;
  const message = `The key ${quotedKey(key)} ${state}, and the write expects ${expected}`;
  return new ThemisError('THEMIS_VERSION_CONFLICT', `${message}; read it again.`);
}

/**
 * Transactions behind calls that have no callback: `getEntry` and conditional writes.
 *
 * No callback can delay the reads, so a timeout while reading becomes THEMIS_UNAVAILABLE.
 */
export async function runOwnTransaction<T>(
  transactions: Transactions,
  work: TransactionWork<T>,
): Promise<T> {
  let isReading = true;
  const run = (attempt: Attempt): Promise<T> => {
    isReading = true;
    return work.run(attempt);
  };
  const commit = (attempt: Attempt): Promise<void> => {
    isReading = false;
    return work.commit(attempt);
  };
  try {
    return await transactions.run({ ...work, run, commit }, defaultBudget);
  } catch (error) {
    if (!isReading || !isThemisError(error, 'THEMIS_DEADLINE_EXCEEDED')) throw error;
    const message =
      `A read had no answer within ${defaultBudget.timeoutMs} ms; nothing was written. Retry, or ` +
      'bring nodes back.';
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }
}
