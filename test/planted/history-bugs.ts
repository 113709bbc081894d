/** Bugs that lose what only the log has: the position of a reader, or a memtable. */
import type { PlantedBug } from './run-planted.js';

export const historyBugs: readonly PlantedBug[] = [
  {
    name: 'a watch shows its position before the store is marked',
    file: 'src/store/watch/change-stream.js',
    find: 'marking !== null || !logs',
    replace: '!logs',
    test: 'test/crash/watch-mark.test.js',
    expects: 'a power cut keeps the mark',
  },
  {
    name: 'a snapshot keeps no history',
    file: 'src/api/level/snapshot.js',
    find: 'store.watches.history?.retain()',
    replace: '',
    test: 'test/api/database/watch/history.test.js',
    expects: 'a watch begins at a snapshot',
  },
  {
    name: 'a close drops the history of a watched store',
    file: 'src/store/core/log/watch-history.js',
    find: '!this.#isRetained || this.isWatched',
    replace: '!this.#isRetained',
    test: 'test/crash/closing.test.js',
    expects: 'a close leaves the log of a watched store',
  },
  {
    name: 'the mark of a watch does not reach the other nodes',
    file: 'src/cluster/member/start/node-process.js',
    find: 'other.vitals?.isUnwatched !== true',
    replace: 'false',
    test: 'test/cluster/replica/node-rest.test.js',
    expects: 'the first watch marks its leader',
  },
  {
    name: 'a sync of the state leaves its memtable in memory',
    file: 'src/storage/state/kv/key-value-store-addon.js',
    find: 'if (sync)',
    replace: 'if (false)',
    test: 'test/storage/state/kv/key-value-store-leveldb.test.js',
    expects: 'addon: a power cut takes batches from the end only',
  },
  {
    name: 'the replay of a lost memtable drops the values of snapshots',
    file: 'src/store/core/recovery/state-rebuild.js',
    find: 'of order.versions',
    replace: 'of []',
    test: 'test/crash/lost-memtable.test.js',
    expects: 'a state whose flush has failed',
  },
  {
    name: 'the replay of a lost memtable waits for disk space',
    file: 'src/storage/state/kv/space-gate.js',
    find: ' && touchesFile()',
    replace: '',
    test: 'test/crash/lost-memtable.test.js',
    expects: 'an open without a free byte',
  },
];
