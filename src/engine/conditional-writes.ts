/**
 * Writes that take effect only if a key is absent, or at the version that `getEntry` returned. Any
 * write may have conditions; a batch is written only if all of its conditions hold.
 */
import { ThemisError } from '../base/index.js';
import type { TimedOperation } from '../shard/index.js';
import {
  type Attempt,
  defaultBudget,
  type TransactionOperation,
  type Transactions,
  type VersionRead,
} from '../transaction/index.js';

export interface WriteConditions {
  /** Writes only if the key has the value of this version. */
  readonly ifVersion?: number | undefined;
  /** Writes only if the key has no value. */
  readonly ifAbsent?: boolean | undefined;
}

declare module 'abstract-level' {
  interface AbstractPutOptions<K, V> extends WriteConditions {}
  interface AbstractDelOptions<K> extends WriteConditions {}
  interface AbstractBatchPutOperation<TDatabase, K, V> extends WriteConditions {}
  interface AbstractBatchDelOperation<TDatabase, K> extends WriteConditions {}
}

/** Operations as abstract-level passes them, with encoded keys and values. */
export type EncodedOperation = WriteConditions & TimedOperation;

export interface BatchOptions {
  /** The transaction that is committed with this batch. */
  readonly transaction?: Pick<Attempt, 'commit'>;
}

export function isConditional({ ifVersion, ifAbsent }: WriteConditions): boolean {
  return ifVersion !== undefined || ifAbsent === true;
}

/** Throws THEMIS_VERSION_CONFLICT when a condition does not hold; nothing is written then. */
export function writeIf(
  transactions: Transactions,
  operations: readonly EncodedOperation[],
): Promise<void> {
  // The caller may reuse its buffers after the call.
  const own = operations.map((operation): EncodedOperation => {
    const key = Uint8Array.from(operation.key);
    if (operation.type === 'del') return { ...operation, key };
    return { ...operation, key, value: Uint8Array.from(operation.value) };
  });
  const conditions = own.filter(isConditional).map((condition) => {
    checkCondition(condition);
    return { key: condition.key, version: condition.ifVersion ?? 0 };
  });
  return writeUnder(transactions, conditions, own);
}

/** The same with conditions on any keys. The caller must not reuse the buffers. */
export function writeUnder(
  transactions: Transactions,
  conditions: readonly VersionRead[],
  operations: readonly TransactionOperation[],
): Promise<void> {
  const run = async (attempt: Attempt): Promise<void> => {
    await Promise.all(conditions.map((condition) => checkHolds(attempt, condition)));
  };
  return transactions.run({ run, commit: (attempt) => attempt.commit(operations) }, defaultBudget);
}

function checkCondition({ ifVersion, ifAbsent }: WriteConditions): void {
  const isVersion = ifVersion === undefined || (Number.isSafeInteger(ifVersion) && ifVersion > 0);
  if (isVersion && (ifVersion === undefined || ifAbsent !== true)) return;
  const message = `ifVersion is ${String(ifVersion)}${ifAbsent === true ? ' beside ifAbsent' : ''}; give one of both, and the version that getEntry gave.`;
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

async function checkHolds(attempt: Attempt, { key, version: wanted }: VersionRead): Promise<void> {
  const version = await attempt.versionOf(key);
  if (version === wanted) return;
  const name = JSON.stringify(Buffer.from(key.subarray(0, 64)).toString());
  const is = version === 0 ? 'has no value' : `has a value of version ${version}`;
  const expected = wanted === 0 ? 'none' : `version ${wanted}`;
  const message = `The key ${name} ${is}, and the write expects ${expected}; read it again.`;
  throw new ThemisError('THEMIS_VERSION_CONFLICT', message);
}
