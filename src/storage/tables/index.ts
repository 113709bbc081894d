/**
 * tables: the files of LevelDB: their formats, audit, parity, salvage, and linked snapshots.
 * Invariants: keys and values are plain bytes here, and no file here opens a LevelDB.
 */

export { watchBorders } from './classic-order.ts';
export { type DeadValue, findDeadValue } from './dead-values.ts';
export { auditLevelDb } from './leveldb-audit.ts';
export {
  closedError,
  isDeviceError,
  isStateBroken,
  levelFault,
  openError,
  storeError,
} from './leveldb-errors.ts';
export { nextCompactionStep } from './leveldb-steps.ts';
export { readVersion, removeUnusedTables, tablesIn } from './leveldb-unused.ts';
export type { LiveTable, NamedTable } from './leveldb-version.ts';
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
} from './linked-snapshot.ts';
export { restoreLinked } from './linked-snapshot-restore.ts';
export { reopenSpace } from './reopen-space.ts';
export {
  allSound,
  decideRepair,
  type FileCondition,
  type PeerCondition,
  type RepairInputs,
  type RepairPlan,
  type StorePart,
} from './repair-table.ts';
export { type CheckedState, checkState } from './state-check.ts';
export {
  type DamagedKeyRange,
  damageBehind,
  type StateDamage,
  type SuspectTables,
  stateDamage,
  type TableLosses,
  tablesDamaged,
} from './state-damage.ts';
export { type FolderFiles, readStateNote, writeStateNote } from './state-note.ts';
export { TableBorders } from './table-borders.ts';
export { recordCheckOf, tableFiles } from './table-files.ts';
export {
  encodeGroup,
  groupsOf,
  hasSoundParity,
  parityBytesOf,
  parityName,
  retireParity,
  type TableGroup,
} from './table-groups.ts';
export {
  bytesOfFiles,
  repairTable,
  type TableDeps,
  tableDeps,
  tableName,
} from './table-repair.ts';
export { salvageTables, verifyTables } from './table-salvage.ts';
