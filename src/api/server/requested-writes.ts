/** Converts the keys and writes of gRPC clients to the store's types. */

import type { RequestedWrite } from '../../network/rpc/index.ts';
import { checkClientTargets } from '../../network/session/index.ts';
import type { TransactionOperation } from '../../protocols/transaction/index.ts';
import { malformed } from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { checkUserKey } from '../../storage/state/index.ts';
import { checkedWrite, type EncodedOperation } from '../level/index.ts';

/** Throws THEMIS_MESSAGE_INVALID, and as `checkedWrite` does. */
export function writesOf(
  operations: readonly RequestedWrite[],
  clock: Clock,
): readonly TransactionOperation[] {
  const encoded = operations.map(({ operation }): EncodedOperation => {
    if (operation === undefined) throw malformed('An operation of the batch is empty.');
    const { $case, value } = operation;
    if ($case === 'delete') return { type: 'del', key: checkedKey(value) };
    // 0 means no expiry.
    const { key, value: bytes, ttlMs } = value;
    checkWrite(key, bytes);
    return { type: 'put', key, value: bytes, ttlMs: ttlMs || undefined };
  });
  return checkedWrite(encoded, clock).operations;
}

/** Checks the records in a sublevel's reserved keys, as for a session. Increments have no value. */
export function checkWrite(key: Uint8Array, value?: Uint8Array): void {
  checkClientTargets([{ kind: 'key', key: checkedKey(key), ...(value && { value }) }]);
}

export function checkedKey(key: Uint8Array): Uint8Array {
  checkUserKey(key);
  if (key.length > 0) return key;
  throw malformed('A key has one byte or more.');
}

/** Maximum keys that a call reads or has conditions on. */
const keysMax = 1_000;

export function checkCount(what: string, count: number): void {
  if (count > keysMax) throw malformed(`The call has ${count} ${what}, and may have ${keysMax}.`);
}
