/** The read and watch calls common to a shard of a cluster and a whole store. */

import type { Transactions } from '../../protocols/transaction/index.js';
import type {
  PublicStore,
  ReadPoint,
  ScanPoint,
  ShardService,
} from '../../store/contract/index.js';

type Same = Pick<
  ShardService,
  'getMany' | 'iterate' | 'hold' | 'release' | 'stat' | 'space' | 'changes'
>;

export interface ServedShard extends Same {
  get(key: Uint8Array, at: ReadPoint): Promise<Buffer | undefined>;
  readonly transactions: Transactions;
}

/** A whole store as one shard. Its reads are those of the only replica. */
export function wholeStoreAsShard(store: PublicStore): ServedShard {
  return {
    get: (key, at) => store.get(key, versionAt(at)),
    getMany: (keys, at) => store.getMany(keys, versionAt(at)),
    iterate: (range, at) => store.iterate(range, versionAt(at)),
    hold: async () => store.acquireSnapshot(),
    release: (version) => store.releaseSnapshot(version),
    stat: (key) => store.stat(key),
    get space() {
      return store.space;
    },
    changes: (range) => store.changes(range),
    get transactions() {
      return store.transactions;
    },
  };
}

export function versionAt(at: ScanPoint): number | undefined {
  return at.kind === 'held' ? at.version : undefined;
}
