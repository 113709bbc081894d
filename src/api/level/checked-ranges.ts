/** Makes scans and clears wait for the check of their bounds' types: see bound-types.ts. */
import { isThemisError, type KeyRange } from '../../runtime/base/index.ts';
import type { StoreCursor } from '../../storage/state/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import { WaitingCursor } from '../../store/scans/index.ts';
import type { BoundCheck } from './bound-types.ts';

type Keys = Parameters<BoundCheck>[0];

/**
 * Reads committed keys, so that the check causes no conflict. Before a refusal it reads again in
 * the transaction, whose own writes may have the type.
 */
export function checkBounds<Reader>(
  check: (keys: Reader) => Promise<void>,
  committed: Reader,
  attempt?: Reader,
): Promise<void> {
  return check(committed).catch((error: unknown) => {
    if (attempt === undefined || !isThemisError(error, 'THEMIS_CONFIG_INVALID')) throw error;
    return check(attempt);
  });
}

/** The cursor is open already, so that it has the keys of its call. */
export function cursorAfter(checking: Promise<void>, cursor: StoreCursor): StoreCursor {
  const refuse = async (error: unknown): Promise<never> => {
    await cursor.close();
    throw error;
  };
  return new WaitingCursor(checking.then(() => cursor, refuse));
}

/**
 * Calls `clear` at once, so that it keeps its place among the writes. A reservation holds it back
 * during the check, and it then calls `confirm`, which throws the refusal.
 */
export async function clearAfter(
  check: BoundCheck,
  { order }: PublicStore,
  keys: Keys,
  range: KeyRange,
  clear: (confirm: () => void) => Promise<void>,
): Promise<void> {
  const { granted, release } = order.reserve(range, 0);
  let failure: { readonly error: unknown } | null = null;
  const checked = Promise.resolve(granted)
    .then(() => check(keys))
    .catch((error: unknown) => {
      failure = { error };
    })
    .finally(release);
  const confirm = (): void => {
    if (failure !== null) throw failure.error;
  };
  await clear(confirm).finally(() => checked);
  // Nothing holds back the clear of an empty range, such as that from 1 to '9'.
  confirm();
}
