/** Counts the calls that a store serves over connections towards its objectives. */

import { type KindNumber, kinds, untimed } from '../../../runtime/slo/index.ts';
import { isReserved, isUserRead, isUserScan, readThrough } from '../../../storage/state/index.ts';
import type { PublicStore } from '../../../store/contract/index.ts';
import type { WriteOperation } from '../../../store/writes/index.ts';

/** The members of a store that calls with keys reach. */
export type ServedStore = Pick<PublicStore, keyof ReturnType<typeof countedStore>>;

export function countedStore(store: PublicStore) {
  const { calls, space, blobs } = store;
  const timed = <T>(kind: KindNumber, call: () => Promise<T>, keys?: readonly Uint8Array[]) => {
    return calls.end(kind, calls.begin(kind), call(), keys);
  };
  const read = <T>(keys: readonly Uint8Array[], call: () => Promise<T>): Promise<T> => {
    return isUserRead(keys) ? timed(kinds.read, call, keys) : call();
  };
  const isUsers = ({ key }: WriteOperation): boolean => !isReserved(key);
  return {
    get: (key, at) => read([key], () => store.get(key, at)),
    getMany: (keys, at) => read(keys, () => store.getMany(keys, at)),
    getStream: (...taken) => {
      void calls.count(kinds.read, Promise.resolve());
      return store.getStream(...taken);
    },
    has: (key, at) => read([key], () => store.has(key, at)),
    hasMany: (keys, at) => read(keys, () => store.hasMany(keys, at)),
    stat: (key) => read([key], () => store.stat(key)),
    iterate: (range, at) => {
      const cursor = store.iterate(range, at);
      if (!isUserScan(range)) return cursor;
      return readThrough(cursor, (step) => timed(kinds.scan, step));
    },
    query: (query, visitor) => {
      const beganMs = calls.begin(kinds.scan);
      const answered = store.query(query, visitor);
      return answered && calls.end(kinds.scan, beganMs, Promise.resolve(answered));
    },
    put: (key, value) => timed(kinds.write, () => store.put(key, value), [key]),
    putStream: (...taken) => calls.count(kinds.write, store.putStream(...taken)),
    delete: (key) => timed(kinds.write, () => store.delete(key), [key]),
    write: (operations) => {
      const beganMs = calls.begin(kinds.write);
      const sampled = beganMs === untimed ? undefined : operations.filter(isUsers);
      return calls.end(kinds.write, beganMs, store.write(operations), sampled);
    },
    clear: (...taken) => calls.count(kinds.write, store.clear(...taken)),
    acquireSnapshot: () => store.acquireSnapshot(),
    releaseSnapshot: (snapshot) => store.releaseSnapshot(snapshot),
    changes: (range) => store.changes(range),
    watches: store.watches,
    space,
    blobs,
  } satisfies Partial<PublicStore>;
}
