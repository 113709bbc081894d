/** Bugs that lose the position of a reader. */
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
    find: '!this.#isRetained || this.#isWatched || this.#marking !== null',
    replace: '!this.#isRetained',
    test: 'test/crash/closing.test.js',
    expects: 'a close leaves the log of a watched store',
  },
];
