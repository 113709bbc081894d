/**
 * Distinguishes Themis's own traffic from user calls; only user calls count toward the SLOs.
 *
 * Users cannot name reserved keys, so any call that names one is internal: probes, leases, sagas.
 * Internal work on user keys, such as a split or a backup, carries a flag instead. The flag is sent
 * in a spare bit that 0.1.0b ignores, and is never stored.
 */
import { compareBytes } from '../../runtime/base/index.js';
import type { KeyRange } from './key-value-store.js';
import { isReserved, reservedKeysStart } from './reserved-keys.js';

/** A range or an operation. */
export interface MaybeInternal {
  readonly isInternal?: true;
}

export function asInternal<T extends object>(rangeOrOperation: T): T {
  return { ...rangeOrOperation, isInternal: true };
}

export function isUserRead([first]: readonly Uint8Array[]): boolean {
  return first !== undefined && !isReserved(first);
}

/** A user's range always ends before the reserved keys: see `userRange`. */
export function isUserScan({ lt, lte, isInternal }: KeyRange & MaybeInternal): boolean {
  if (isInternal === true) return false;
  if (lte !== undefined) return !isReserved(lte);
  return lt !== undefined && compareBytes(lt, reservedKeysStart) <= 0;
}

/** A user's write may include internal records, such as that of its idempotency key. */
export function isUserWrite(
  operations: readonly ({ readonly key: Uint8Array } & MaybeInternal)[],
): boolean {
  return operations.some(({ key, isInternal }) => isInternal !== true && !isReserved(key));
}
