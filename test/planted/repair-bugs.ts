/** Bugs in the repair of a large state. */
import type { PlantedBug } from './run-planted.js';

const damage = 'test/crash/large-state-damage.test.js';

export const repairBugs: readonly PlantedBug[] = [
  {
    name: 'the log is not held for a copy',
    file: 'src/storage/wal/segment-store.js',
    find: 'this.#history.heldBytes.set(stream, bytes);',
    replace: '',
    test: 'test/simulation/nodes/catch-up.test.js',
    filter: 'one copy suffices',
    expects: 'one copy suffices under writes',
  },
  {
    name: 'the parity across tables leaves out the last word of each',
    file: 'src/storage/tables/table-groups.js',
    find: 'addWords(sum, read, words);',
    replace: 'addWords(sum, read, words - 1);',
    test: damage,
    filter: 'a destroyed table, with {}',
    expects: 'a lost state, and a destroyed table',
  },
  {
    name: 'a snapshot takes over the parity of tables that were replaced',
    file: 'src/storage/state/linked-snapshot-writer.js',
    find: 'group.tables.map(tableName).every(isShared)',
    replace: 'group.tables.map(tableName).some(isShared)',
    test: damage,
    filter: 'the tables that stay',
    expects: 'a snapshot protects the tables that stay',
  },
  {
    name: 'a salvaged state gives the older value of a damaged key',
    file: 'src/storage/state/kv/damaged-ranges.js',
    find: 'range.hidesOlder ||',
    replace: '',
    test: 'test/crash/fault-pairs.test.js',
    expects: 'two faults cost only what they have damaged',
  },
  {
    name: 'a full disk drops the parity of tables that nobody has read',
    file: 'src/store/core/upkeep/checkpoint.js',
    find: 'damaged.length > 0',
    replace: 'false',
    test: 'test/store/core/upkeep/checkpoint.test.js',
    expects: 'a full disk gives up a linked snapshot only over verified tables',
  },
  {
    name: 'a read that meets damage does not wait for the repair',
    file: 'src/storage/state/kv/switched-store.js',
    find: 'await this.#repair(error)',
    replace: 'false',
    test: damage,
    filter: 'a destroyed table, with {}',
    expects: 'a lost state, and a destroyed table',
  },
  {
    name: 'the audit starts over after each restart',
    file: 'src/store/core/state/audit-step.js',
    find: '?.below ?? readNote(step, deps)',
    replace: '?.below ?? Number.MAX_SAFE_INTEGER',
    test: damage,
    filter: 'the audit goes on',
    expects: 'the audit goes on after a restart',
  },
  {
    name: 'the audit takes every missing table for one that a compaction has deleted',
    file: 'src/store/core/state/audit-step.js',
    find: 'finding: checkListing(step, deps)',
    replace: 'finding: null',
    test: 'test/store/core/state/audit-step.test.js',
    expects: 'a table that is deleted during a pass',
  },
  {
    name: 'the audit keeps its plan after a new snapshot',
    file: 'src/store/core/state/audit-step.js',
    find: 'earlier?.stamp === planStamp(step, deps)',
    replace: 'earlier !== undefined',
    test: 'test/store/core/state/audit-step.test.js',
    expects: 'a snapshot that was replaced during a pass',
  },
];
