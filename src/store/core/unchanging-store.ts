/**
 * Refuses all writes under `readOnly`, for every kind of store. Members are listed one by one, so
 * that a new member of PublicStore must be classified here.
 */

import { type Attempt, withCommit } from '../../protocols/transaction/index.ts';
import { nodeTimers } from '../../runtime/io/index.ts';
import type { BlobSource, PublicStore } from '../contract/index.ts';
import { OrderedWrites } from '../writes/index.ts';
import { readOnlyError } from './backend/read-only-error.ts';

async function refuse(): Promise<never> {
  throw readOnlyError();
}

export function unchangingStore(store: PublicStore): PublicStore {
  const { transactions, unfinished, files } = store;
  return {
    // An update may end without a write.
    order: Object.assign(new OrderedWrites({ timers: nodeTimers(), flush: refuse }), {
      whenVisible: () => null,
    }),
    put: refuse,
    delete: refuse,
    write: refuse,
    commands: { atOnce: () => null, run: refuse },
    clear: refuse,
    putStream: refuse,
    takeSnapshot: refuse,
    erase: refuse,
    compareReplicas: refuse,
    files: files && {
      dropHistory: refuse,
      directTables: async () => {
        const tables = await files.directTables();
        return tables && { ...tables, load: refuse };
      },
    },
    transactions: {
      run: (work, budget) => {
        const commit = (attempt: Attempt) => work.commit(unchangingAttempt(attempt));
        return transactions.run({ ...work, commit }, budget);
      },
      close: () => transactions.close(),
    },
    servedLeaders: store.servedLeaders && { ...store.servedLeaders, commit: refuse },
    unfinished: {
      list: (options) => unfinished.list(options),
      get: (id) => unfinished.get(id),
      resolve: refuse,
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
    query: () => false,
    acquireSnapshot: (use) => store.acquireSnapshot(use),
    releaseSnapshot: (snapshot) => store.releaseSnapshot(snapshot),
    changes: (range) => store.changes(range),
    watches: store.watches,
    blobs: unchangingBlobs(store.blobs),
    space: {
      approximateSize: (start, end) => store.space.approximateSize(start, end),
      totals: () => store.space.totals(),
      compact: refuse,
    },
    pins: store.pins,
    sagaMeter: store.sagaMeter,
    metrics: () => store.metrics(),
    observe: (question) => store.observe(question),
    ...(store.scrape && { scrape: store.scrape.bind(store) }),
    calls: store.calls,
    background: store.background,
    health: () => store.health(),
    events: (query) => store.events(query),
    status: () => store.status(),
    close: () => store.close(),
  };
}

/** Checks at `commit`, which may get operations that bypassed `write`, such as saga records. */
function unchangingAttempt(attempt: Attempt): Attempt {
  return withCommit(attempt, (all) => (all.length === 0 ? attempt.commit(all) : refuse()));
}

function unchangingBlobs(blobs: BlobSource): BlobSource {
  return {
    get inUse() {
      return blobs.inUse;
    },
    get devices() {
      return blobs.devices;
    },
    readStream: (reference, range) => blobs.readStream(reference, range),
    repair: refuse,
    addDevice: refuse,
    replaceDevice: refuse,
    removeDevice: refuse,
  };
}
