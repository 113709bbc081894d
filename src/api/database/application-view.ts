/** The database of an application, for a tool that has the whole store open. */
import { openedStore } from '../level/index.js';
import { opened } from './open.js';
import { RemoteThemis } from './remote-themis.js';
import { sublevelStore } from './sublevel-store.js';
import type { Themis } from './themis.js';

/**
 * Has the keys of a database with this option `sublevel`. Closing
 * the view leaves `db` open. The caller has checked the name.
 */
export function applicationView(db: Themis, sublevel: string): Promise<Themis> {
  const view = sublevelStore(db[openedStore](), sublevel);
  const borrowed = { ...view, drain: async () => undefined, close: async () => undefined };
  return opened(new RemoteThemis(db.location, {}, async () => borrowed));
}
