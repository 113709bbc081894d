/**
 * Reads all data of a store that nothing writes to, which verifies every block and record. With the
 * addon two threads take a half each, and only large values and reserved keys reach the event loop.
 */
import type { KeyRange } from '../../runtime/base/index.ts';
import {
  type CheckedRecords,
  reservedKeysStart,
  type StoreCursor,
} from '../../storage/state/index.ts';
import { isStateBroken } from '../../storage/tables/index.ts';
import type { DirectTables } from '../contract/index.ts';
import { EntryReader, type PageListener, sizeOfPage } from './entry-reader.ts';

export interface CheckedStore {
  /** Only for a `range` that has all keys of users. */
  readonly tables: Pick<DirectTables, 'checkRecords' | 'middleKey'> | undefined;
  readonly range: KeyRange;
  readonly iterate: (range: KeyRange) => StoreCursor;
  /** Entries that expire up to this time are counted. */
  readonly nowMs: number;
}

/** Each entry is either counted in a call of `onChecked`, or passed to `onPage`, in no order. */
export interface CheckListeners {
  readonly onChecked: (records: CheckedRecords) => Promise<void>;
  readonly onPage: PageListener;
}

export async function checkEntries(store: CheckedStore, listeners: CheckListeners): Promise<void> {
  for (const rest of await checkInThreads(store, listeners)) {
    await new EntryReader(store.iterate(rest), listeners.onPage).readAll();
  }
}

/** Returns the ranges that are left. */
async function checkInThreads(
  { tables, range, nowMs }: CheckedStore,
  { onChecked, onPage }: CheckListeners,
): Promise<KeyRange[]> {
  if (tables === undefined) return [range];
  const middle = await tables.middleKey().catch(nullIfBroken);
  if (middle === null) return [range];
  let halves: { readonly gte: Uint8Array; readonly lt: Uint8Array }[] = [
    { gte: new Uint8Array(0), lt: middle },
    { gte: middle, lt: reservedKeysStart },
  ];
  while (halves.length > 0) {
    const running = halves.map(async ({ gte, lt }) => {
      return { lt, checked: await tables.checkRecords(gte, lt, nowMs) };
    });
    const steps = await Promise.all(running).catch(nullIfBroken);
    // A cursor meets the same damage, and waits for the rebuild of the state.
    if (steps === null) break;
    halves = [];
    for (const { lt, checked } of steps) {
      await onChecked(checked);
      if (checked.large.length > 0) await onPage(checked.large, sizeOfPage(checked.large));
      if (checked.next !== null) halves.push({ gte: checked.next, lt });
    }
  }
  return [...halves, { gte: reservedKeysStart }].map((bounds) => ({ ...range, ...bounds }));
}

function nullIfBroken(error: unknown): null {
  if (isStateBroken(error)) return null;
  throw error;
}
