/** lmdb with one synchronous transaction for all writes that wait: it syncs on the event loop. */
import { groupCommit } from './group-commit.mjs';
import { open as openLmdb } from './lmdb.mjs';

export { loadsInOrder, version } from './lmdb.mjs';
export const name = 'lmdb-blocking';
export const durability = { sync: 'transactionSync', buffered: 'transactionSync' };
export const writesOnly = true;

export async function open(folder, options) {
  const { db, replace, ...peer } = await openLmdb(folder, options);
  const write = groupCommit((batch) => {
    db.transactionSync(() => {
      for (const { run } of batch) run();
    });
  }, process.nextTick);
  return {
    ...peer,
    put: (key, value) => write({ run: () => db.put(key, value) }),
    del: (key) => write({ run: () => db.remove(key) }),
    transact: (keys, change) => write({ run: () => replace(keys, change) }),
  };
}
