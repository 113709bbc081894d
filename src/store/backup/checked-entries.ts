/**
 * Reads all data of a store that nothing writes to, which verifies every block and record. With the
 * addon a thread does that, and only large values and reserved keys reach the event loop.
 */
import type { KeyRange } from '../../runtime/base/index.js';
import {
  type CheckedRecords,
  reservedKeysStart,
  type StoreCursor,
} from '../../storage/state/index.js';
import { isStateBroken } from '../../storage/tables/index.js';
import type { DirectTables } from '../contract/index.js';
import { EntryReader, type PageListener, sizeOfPage } from './entry-reader.js';

export interface CheckedStore {
  /** Only for a `range` that has all keys of users. */
  readonly tables: Pick<DirectTables, 'checkRecords'> | undefined;
  readonly range: KeyRange;
  readonly iterate: (range: KeyRange) => StoreCursor;
  /** Entries that expire up to this time are counted. */
  readonly nowMs: number;
}

/** Each entry is either counted in a call of `onChecked`, or passed to `onPage`. */
export interface CheckListeners {
  readonly onChecked: (records: CheckedRecords) => Promise<void>;
  readonly onPage: PageListener;
}

export async function checkEntries(store: CheckedStore, listeners: CheckListeners): Promise<void> {
  const rest = await checkInThread(store, listeners);
  await new EntryReader(store.iterate(rest), listeners.onPage).readAll();
}

/** Returns the range that is left. */
async function checkInThread(
  { tables, range, nowMs }: CheckedStore,
  { onChecked, onPage }: CheckListeners,
): Promise<KeyRange> {
  if (tables === undefined) return range;
  for (let from: Uint8Array | null = new Uint8Array(0); from !== null; ) {
    const checked: CheckedRecords | null = await tables
      .checkRecords(from, nowMs)
      .catch(nullIfBroken);
    // A cursor meets the same damage, and waits for the rebuild of the state.
    if (checked === null) return { ...range, gte: from };
    await onChecked(checked);
    if (checked.large.length > 0) await onPage(checked.large, sizeOfPage(checked.large));
    from = checked.next;
  }
  return { ...range, gte: reservedKeysStart };
}

function nullIfBroken(error: unknown): null {
  if (isStateBroken(error)) return null;
  throw error;
}
