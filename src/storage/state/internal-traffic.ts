/**
 * Tells the traffic of Themis itself from the calls of users, which alone count for the objectives.
 *
 * Users can name no reserved key, so whatever names one is internal: probes, leases, sagas. Work on
 * the keys of users, such as a split or a backup, carries a mark instead. It travels in a spare bit
 * that 0.1.0b ignores, and is never stored.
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

/** The range of a user ends before the reserved keys: see `userRange`. */
export function isUserScan({ lt, lte, isInternal }: KeyRange & MaybeInternal): boolean {
  if (isInternal === true) return false;
  if (lte !== undefined) return !isReserved(lte);
  return lt !== undefined && compareBytes(lt, reservedKeysStart) <= 0;
}

/** A user's write may bring records along, such as that of its idempotency key. */
export function isUserWrite(
  operations: readonly ({ readonly key: Uint8Array } & MaybeInternal)[],
): boolean {
  return operations.some(({ key, isInternal }) => isInternal !== true && !isReserved(key));
}
