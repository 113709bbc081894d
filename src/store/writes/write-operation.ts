/** A change of one key as callers write it, and the limits that its command keeps. */

import {
  type CommandOperation,
  commandOperationBytes,
  type TransactionOperation,
} from '../../protocols/transaction/index.ts';
import { isThemisError, smallBytes, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { commandHeaderBytes, staysWithShard } from '../../storage/state/index.ts';

export type WriteOperation = CommandOperation;

/** Size of a write in the log. */
export interface WriteSize {
  readonly count: number;
  readonly bytes: number;
  /** A full disk accepts the write, because it frees space or is a record of the shard itself. */
  readonly isDelete: boolean;
  /** See `sizeOf`. Even a log that refuses deletes accepts such a write. */
  readonly isPromised?: boolean;
}

/** `isPromised`: the write finishes a prepared transaction, whose locks block other writers. */
export function sizeOf(
  operations: readonly WriteOperation[],
  bytes: number,
  isPromised = false,
): WriteSize {
  const isDelete =
    isPromised || operations.every(({ type, key }) => type === 'del' || staysWithShard(key));
  return { count: operations.length, bytes, isDelete, isPromised };
}

/** Throws THEMIS_BATCH_TOO_LARGE. */
export function checkOperationCount(operations: readonly WriteOperation[]): void {
  const surplus = operations.length - limits.batchOperationsMax;
  // The last write of a transaction also changes its record, and must never be refused.
  if (surplus > 1 || (surplus === 1 && !operations.some(({ key }) => staysWithShard(key)))) {
    throw tooManyOperations();
  }
}

/**
 * For one shard's part of a transaction: the limits of `checkedBytes` for its last write.
 * The part's record contains its operations, so the record's own write checks their bytes.
 */
export function checkPartLimits(operations: readonly WriteOperation[]): void {
  if (operations.length > limits.batchOperationsMax) throw tooManyOperations();
  for (const { key } of operations) checkKey(key);
}

function tooManyOperations(): ThemisError {
  const message = `A batch exceeds the limit of ${limits.batchOperationsMax} operations; split it.`;
  return new ThemisError('THEMIS_BATCH_TOO_LARGE', message);
}

/** Bytes of the command; throws when it exceeds a limit. */
export function checkedBytes(
  operations: readonly WriteOperation[],
  commandBytesMax: number,
): number {
  checkOperationCount(operations);
  let bytes = commandHeaderBytes;
  for (const operation of operations) {
    checkKey(operation.key);
    if (operation.type !== 'del') checkValueBytes(operation.value.length);
    bytes += commandOperationBytes(operation);
  }
  if (bytes <= commandBytesMax) return bytes;
  const message = `A batch of ${bytes} bytes exceeds the limit of ${commandBytesMax}; split it.`;
  throw new ThemisError('THEMIS_BATCH_TOO_LARGE', message);
}

/** Writes items that need not be atomic, halving the batch while it is too large for the log. */
export async function inFittingBatches<T>(
  items: readonly T[],
  write: (batch: readonly T[]) => Promise<unknown>,
): Promise<void> {
  try {
    await write(items);
  } catch (error) {
    if (items.length < 2 || !isThemisError(error, 'THEMIS_BATCH_TOO_LARGE')) throw error;
    await inFittingBatches(items.slice(0, items.length >> 1), write);
    await inFittingBatches(items.slice(items.length >> 1), write);
  }
}

export function keysOf(operations: readonly WriteOperation[]): Uint8Array[] {
  return operations.map(({ key }) => key);
}

/** Bytes of the keys and values. */
export function payloadBytes(operations: readonly WriteOperation[]): number {
  let bytes = 0;
  for (const operation of operations) {
    bytes += operation.key.length + (operation.type === 'del' ? 0 : operation.value.length);
  }
  return bytes;
}

function copied(bytes: Uint8Array): Uint8Array {
  const copy = smallBytes(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Copies an operation with its key and value. */
export function copyOf(operation: TransactionOperation): TransactionOperation;
export function copyOf(operation: WriteOperation): WriteOperation;
export function copyOf(operation: WriteOperation): WriteOperation {
  const { type, expiresMs } = operation;
  const key = copied(operation.key);
  if (type === 'del') return { type, key, expiresMs };
  return { type, key, value: copied(operation.value), expiresMs };
}

/** Throws THEMIS_KEY_TOO_LARGE. */
export function checkKey(key: Uint8Array): void {
  if (key.length <= limits.keyBytesMax) return;
  const message = `A key of ${key.length} bytes exceeds the limit of ${limits.keyBytesMax}.`;
  throw new ThemisError('THEMIS_KEY_TOO_LARGE', message);
}

/** Throws THEMIS_VALUE_TOO_LARGE for a value that no `get` could return. */
export function checkPieceBytes(bytes: number): void {
  if (bytes <= limits.blobReadBytesMax) return;
  const message =
    `A value of ${bytes} bytes exceeds the limit of ${limits.blobReadBytesMax} in one piece; ` +
    'write it with putStream.';
  throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
}

/** The error for a value within the limits that does not fit this log's segments. */
export function tooLarge(bytes: number, limit: number): ThemisError {
  const message = `A value of ${bytes} bytes does not fit a log of commands up to ${limit} bytes.`;
  return new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
}

export function checkValueBytes(bytes: number): void {
  if (bytes <= limits.valueBytesMax) return;
  const message = `A value of ${bytes} bytes exceeds the limit of ${limits.valueBytesMax}.`;
  throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
}

export function notFound(key: Uint8Array): ThemisError {
  const name = Buffer.from(key.subarray(0, 64)).toString('utf8');
  return new ThemisError('THEMIS_KEY_NOT_FOUND', `There is no value under the key ${name}.`);
}
