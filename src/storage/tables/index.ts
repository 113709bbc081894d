/**
 * tables: the files of LevelDB: their formats, audit, parity, salvage, and linked snapshots.
 * Invariants: keys and values are plain bytes here, and no file here opens a LevelDB.
 */

export { watchBorders } from './classic-order.js';
export { type DeadValue, findDeadValue } from './dead-values.js';
export { auditLevelDb } from './leveldb-audit.js';
export {
  closedError,
  isDeviceError,
  isStateBroken,
  levelFault,
  openError,
  storeError,
} from './leveldb-errors.js';
export { nextCompactionStep } from './leveldb-steps.js';
export { readVersion, removeUnusedTables, tablesIn } from './leveldb-unused.js';
export type { LiveTable, NamedTable } from './leveldb-version.js';
export {
  hasLinkedAside,
  type LinkedSnapshot,
  linkedCorrupt,
  linkedManifest,
  linkedPaths,
  linkedTables,
  nextLinkedPath,
  partialLinkedPath,
  readLinked,
  removeLinked,
  writeDescription,
} from './linked-snapshot.js';
export { restoreLinked } from './linked-snapshot-restore.js';
export { reopenSpace } from './reopen-space.js';
export {
  allSound,
  decideRepair,
  type FileCondition,
  type PeerCondition,
  type RepairInputs,
  type RepairPlan,
  type StorePart,
} from './repair-table.js';
export { type CheckedState, checkState } from './state-check.js';
export {
  type DamagedKeyRange,
  damageBehind,
  type StateDamage,
  type SuspectTables,
  stateDamage,
  type TableLosses,
  tablesDamaged,
} from './state-damage.js';
export { type FolderFiles, readStateNote, writeStateNote } from './state-note.js';
export { TableBorders } from './table-borders.js';
export { recordCheckOf, tableFiles } from './table-files.js';
export {
  encodeGroup,
  groupsOf,
  hasSoundParity,
  parityBytesOf,
  parityName,
  retireParity,
  type TableGroup,
} from './table-groups.js';
export {
  bytesOfFiles,
  repairTable,
  type TableDeps,
  tableDeps,
  tableName,
} from './table-repair.js';
export { salvageTables, verifyTables } from './table-salvage.js';
