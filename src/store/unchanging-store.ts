/** Wraps a store so that it refuses every change. */

import type { PublicStore } from '../shard/index.js';
import { readOnlyError } from './backend/read-only-log.js';

/** `location` names the store in errors; its real folder may be another. */
export function unchangingStore(
  store: PublicStore,
  { location, close }: Pick<PublicStore, 'close'> & { readonly location: string },
): PublicStore {
  const refuse = async (): Promise<never> => {
    throw readOnlyError();
  };
  const { transactions } = store;
  return {
    put: refuse,
    delete: refuse,
    write: refuse,
    afterWrites: refuse,
    clear: refuse,
    putStream: refuse,
    takeSnapshot: refuse,
    transactions: {
      run: ({ run, commit }, budget) => {
        const commitReads: typeof commit = (attempt) =>
          attempt.operations.length === 0 ? commit(attempt) : refuse();
        return transactions.run({ run, commit: commitReads }, budget);
      },
      close: () => transactions.close(),
    },
    arbitration: { ask: refuse, statusOf: (name) => store.arbitration.statusOf(name) },
    getSync: (...read) => store.getSync(...read),
    get: (...read) => store.get(...read),
    getStream: (...read) => store.getStream(...read),
    getMany: (...read) => store.getMany(...read),
    has: (...read) => store.has(...read),
    hasMany: (...read) => store.hasMany(...read),
    whole: (reference) => store.whole(reference),
    stat: (key) => store.stat(key),
    iterate: (...read) => store.iterate(...read),
    acquireSnapshot: () => store.acquireSnapshot(),
    releaseSnapshot: (snapshot) => store.releaseSnapshot(snapshot),
    changes: (range) => store.changes(range),
    watches: store.watches,
    blobs: store.blobs,
    space: store.space,
    leases: store.leases,
    sagaMeter: store.sagaMeter,
    metrics: () => store.metrics(),
    observe: (question) => store.observe(question),
    ...(store.scrape && { scrape: store.scrape.bind(store) }),
    calls: store.calls,
    health: () => store.health(),
    events: (query) => store.events(query),
    status: async () => ({ ...(await store.status()), location }),
    close,
  };
}
