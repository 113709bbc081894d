/** The database of a command whose folder another process has open. */

import { attachedStore, type Unattached } from './attached-store.ts';
import { RemoteThemis } from './remote-themis.ts';
import type { Themis } from './themis.ts';

/** Throws the errors of `attachedStore`. */
export async function attach(folder: string, sublevel?: string): Promise<Themis | Unattached> {
  const store = await attachedStore(folder);
  if (typeof store === 'string') return store;
  const db = new RemoteThemis(folder, { sublevel }, async () => store);
  await db.open();
  return db;
}
