/** Bugs of copies that write their tables directly. */
import type { PlantedBug } from './run-planted.js';

const test = 'test/store/backup/direct-tables.test.js';

export const copyBugs: readonly PlantedBug[] = [
  {
    name: 'a restored store keeps a log that lacks its entries',
    file: 'src/store/backup/back-up.js',
    find: 'isBackup || mayLogLackEntries',
    replace: 'isBackup',
    test,
    expects: 'a restored store is rebuilt whole or not at all',
  },
  {
    name: 'a copy is verified by its count alone',
    file: 'src/storage/state/records/entry-digest.js',
    find: ' && this.#sum === other.#sum',
    replace: '',
    test,
    expects: 'a byte that changes on its way to a table fails the copy',
  },
  {
    name: 'a table replaces a large value past the registry',
    file: 'src/store/backup/mirror.js',
    find: ' && (replaced === null || tables.takes(replaced))',
    replace: '',
    test,
    expects: 'each kind of entry replaces each other kind in the next backup',
  },
];
