/** Databases over a store that another process, or another database, has opened. */
import { openedStore } from '../level/index.ts';
import { opened } from './open.ts';
import { sublevelStore } from './sublevel-store.ts';
import { Themis } from './themis.ts';

/** Marks a client of a cluster, beside which programs of the previous release may run. */
export const ofCluster = Symbol('ofCluster');

/** It declares the features that are missing over a connection. */
export class RemoteThemis<K = string, V = string> extends Themis<K, V> {
  protected static override readonly features = {
    ...Themis.features,
    getSync: false,
    createIfMissing: false,
    errorIfExists: false,
  };
}

/**
 * For a tool that has the whole store open: the keys of a database with this option `sublevel`.
 * Closing the view leaves `db` open. The caller has checked the name.
 */
export function applicationView(db: Themis, sublevel: string): Promise<Themis> {
  const view = sublevelStore(db[openedStore](), sublevel);
  const keepOpen = async () => undefined;
  const router = view.router && { ...view.router, drain: keepOpen };
  const borrowed = { ...view, ...(router && { router }), close: keepOpen };
  return opened(new RemoteThemis(db.location, {}, async () => borrowed));
}
