/** Converts the keys and writes of gRPC clients to the store's types. */
import { ThemisError } from '../base/index.js';
import type { Clock } from '../io/index.js';
import { checkKey } from '../shard/index.js';
import { checkUserKey } from '../state/index.js';
import type { TransactionOperation } from '../transaction/index.js';

/** As in protos/themis/v1/common.proto. */
interface RequestedWrite {
  readonly operation?:
    | { readonly $case: 'delete'; readonly value: Buffer }
    | {
        readonly $case: 'put';
        readonly value: { readonly key: Buffer; readonly value: Buffer; readonly ttlMs: number };
      }
    | undefined;
}

/** Throws THEMIS_MESSAGE_INVALID. */
export function writesOf(
  operations: readonly RequestedWrite[],
  clock: Clock,
): TransactionOperation[] {
  return operations.map(({ operation }) => {
    if (operation === undefined) throw invalid('An operation of the batch is empty.');
    const { $case, value } = operation;
    if ($case === 'delete') return { type: 'del', key: writtenKey(value) };
    const { key, value: bytes, ttlMs } = value;
    return { type: 'put', key: writtenKey(key), value: bytes, ...expiryOf(ttlMs, clock) };
  });
}

/** 0 means no expiry. */
export function expiryOf(ttlMs: number, clock: Clock): { readonly expiresMs?: number } {
  return ttlMs === 0 ? {} : { expiresMs: clock.wallMs() + ttlMs };
}

export function checkedKey(key: Uint8Array): Uint8Array {
  checkUserKey(key);
  if (key.length > 0) return key;
  throw invalid('A key has one byte or more.');
}

function writtenKey(key: Uint8Array): Uint8Array {
  checkKey(key);
  return checkedKey(key);
}

export function invalid(message: string): ThemisError {
  return new ThemisError('THEMIS_MESSAGE_INVALID', message);
}
