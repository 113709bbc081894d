/** Bugs of copies that write their tables directly, and of an archive under load. */
import type { PlantedBug } from './run-planted.js';

const test = 'test/store/backup/direct-tables.test.js';

export const copyBugs: readonly PlantedBug[] = [
  {
    name: 'a restored store keeps a log that lacks its entries',
    file: 'src/store/backup/copy.js',
    find: 'plan.isBackup || mayLogLackEntries',
    replace: 'plan.isBackup',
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
  {
    name: 'an interrupted update forgets its removals',
    file: 'src/store/backup/copy.js',
    find: 'isFirst ? copied.voidLiveBytes() : null',
    replace: 'null',
    test: 'test/store/backup/nightly.test.js',
    expects: 'the next night frees the space after THEMIS_IO at the open of store 2',
  },
  {
    name: 'a restored store replaces a backup from after its restore point',
    file: 'src/store/backup/lineage.js',
    find: "isReached ? 'past' : 'ahead'",
    replace: "'past'",
    test: 'test/store/backup/nightly.test.js',
    expects: 'a store replaces only the backups of its own past',
  },
  {
    name: 'a store that has lost keys replaces the backup that has them',
    file: 'src/store/backup/lineage.js',
    find: 'backup.loss !== store.loss',
    replace: 'false',
    test: 'test/store/backup/bad-backups.test.js',
    expects: 'each copy of a backup names the large values that it lacks',
  },
  {
    name: 'a backup of a partial backup drops its omissions',
    file: 'src/store/backup/copy.js',
    find: 'inherited ?? new Omissions()',
    replace: 'new Omissions()',
    test: 'test/store/backup/bad-backups.test.js',
    expects: 'each copy of a backup names the large values that it lacks',
  },
  {
    name: 'a backup drops the keys of sound shards within a lost range',
    file: 'src/store/backup/restore-source.js',
    find: 'source.iterate({ ...part, skipsLost: true })',
    replace: 'null',
    test: 'test/store/backup/lost-ranges.test.js',
    expects: 'the other shards keep their keys within the range',
  },
  {
    name: 'a write after a stall precedes the overdue cut',
    file: 'src/store/backup/archive/running-cuts.js',
    find: 'if (this.#isOverdue(nowMs))',
    replace: 'if (false)',
    test: 'test/store/backup/archive/stalls.test.js',
    expects: 'each second of a stall is restored as it was: {}',
  },
  {
    name: 'a slow cut has the time of its end',
    file: 'src/store/backup/archive/store-cuts.js',
    find: 'Math.max(beganMs, heldMs)',
    replace: 'Infinity',
    test: 'test/simulation/archive/archive-seeds.test.js',
    expects: 'slow cuts leave no gap, and have the writes of their times',
  },
];
