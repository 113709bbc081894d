/**
 * One step of the background audit (state-audit.ts), in a compute thread: it verifies about one
 * table's size of the files that an open does not read, and repairs tables by their parity. It
 * takes them from a plan (audit-plan.ts), so its cost does not grow with the number of tables.
 *
 * A pass goes through the tables of state and snapshot, then through the sealed segments of the
 * log, each from the newest down. So files that are written meanwhile do not prolong it, and one
 * number, a file's *rank*, says how far it has come. The file `AUDIT` in the state's folder keeps
 * that over a restart, as a sealed block (sealed-block.ts):
 *
 *   offset  size  field
 *        0     8  magic      "THEMISAU"
 *        8     4  version    1
 *       12     4  checksum   1 = CRC32C
 *       16     8  below      the pass has read all files from this rank on
 *       24     4  CRC32C of everything before
 *
 * It only saves work, and is not synced: if it is lost or torn, the pass starts over.
 */
import { codeOf, messageOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { alignedBytes, hardLinks, readDamaged, withFile } from '../../../runtime/io/index.ts';
import type { BlockFormat } from '../../../runtime/kernel/index.ts';
import {
  type FileCondition,
  hasSoundParity,
  type NamedTable,
  parityName,
  readStateNote,
  repairTable,
  retireParity,
  type TableDeps,
  type TableGroup,
  tableName,
  tablesIn,
  writeStateNote,
} from '../../../storage/tables/index.ts';
import { checkSegment, verifySnapshot } from '../../../storage/wal/index.ts';
import { stagingBytes } from '../log/log-terms.ts';
import {
  type AuditPlan,
  type AuditTarget,
  nextFile,
  type PlannedFile,
  planAudit,
  planStamp,
} from './audit-plan.ts';

/** How far a pass has come: it has read all files from the rank `below` on. */
export interface AuditPosition {
  readonly below: number;
  readonly plan: AuditPlan;
}

/** Plain data, sent between threads. */
export interface AuditStep extends AuditTarget {
  /** From the previous step; null for the first step of a process or a pass. */
  readonly position: AuditPosition | null;
}

export type TableFault = Exclude<FileCondition, 'sound'>;

export type AuditFinding =
  | { readonly kind: 'repaired' }
  /** The state must be rebuilt. */
  | { readonly kind: 'state'; readonly table: string; readonly fault: TableFault }
  /** The snapshot or the log could not rebuild the state, so a new snapshot must replace them. */
  | { readonly kind: 'source'; readonly part: 'snapshot' | 'parity' | 'log'; readonly why: string };

export interface AuditedStep {
  /** Null at the end of the pass. */
  readonly position: AuditPosition | null;
  /** Bytes that this step read, that remain in the pass, and that all files have. */
  readonly bytes: number;
  readonly leftBytes: number;
  readonly totalBytes: number;
  readonly findings: readonly AuditFinding[];
}

const format: BlockFormat = { magic: 'THEMISAU', version: 1 };

export function auditStep(step: AuditStep, deps: TableDeps): AuditedStep {
  let below = step.position?.below ?? readNote(step, deps);
  const earlier = step.position?.plan;
  let plan = earlier?.stamp === planStamp(step, deps) ? earlier : planAudit(step, below, deps);
  const findings: AuditFinding[] = [];
  let bytes = 0;
  let next = nextFile(plan);
  for (let files = 0; next !== null; files++, next = nextFile(plan)) {
    const { file, rest } = next;
    const isFull = bytes >= limits.stateFileBytes || files >= limits.auditStepFilesMax;
    if (isFull && file.rank < below) break;
    const checked = checkFile(file, step, deps);
    if (checked.finding !== null) findings.push(checked.finding);
    bytes += checked.bytes;
    below = file.rank;
    plan = rest;
  }
  const position = next === null ? null : { below, plan };
  writeNote(step, position?.below ?? null, deps);
  return { position, bytes, leftBytes: plan.leftBytes, totalBytes: plan.totalBytes, findings };
}

/** `bytes` is what the check has read: compactions change that after the plan was made. */
function checkFile(
  file: PlannedFile,
  step: AuditStep,
  deps: TableDeps,
): { readonly finding: AuditFinding | null; readonly bytes: number } {
  const { bytes } = file;
  const skipped = { finding: null, bytes: 0 };
  switch (file.kind) {
    case 'table':
      // Most likely a compaction has deleted it. If not, the listing that ends the pass finds it.
      if (deps.fileSystem.stat(`${step.statePath}/${tableName(file.table)}`) === null)
        return skipped;
      return { finding: checkTable(file.table, step, deps), bytes };
    case 'snapshot table': {
      const { path, table } = file;
      const name = tableName(table);
      if (hardLinks.isSame(`${path}/${name}`, `${step.statePath}/${name}`)) return skipped;
      return { finding: checkSnapshotTable(path, table, deps), bytes: table.bytes };
    }
    case 'parity':
      return { finding: checkParity(file.path, file.group, deps), bytes };
    case 'copy':
      return { finding: checkCopy(file.path, deps), bytes };
    case 'unreadable snapshot':
      return { finding: { kind: 'source', part: 'snapshot', why: file.why }, bytes };
    case 'segment':
      return { finding: checkLog(file.rank, file.segmentBytes, step, deps), bytes };
    case 'listing':
      return { finding: checkListing(step, deps), bytes };
  }
}

function checkTable(table: NamedTable, step: AuditStep, deps: TableDeps): AuditFinding | null {
  try {
    const found = repairTable(step.statePath, table, deps);
    if (found !== 'damaged') return found === 'repaired' ? { kind: 'repaired' } : null;
  } catch (error) {
    // A compaction may delete the table at any time.
    if (isLive(table, step, deps)) throw error;
  }
  if (!isLive(table, step, deps)) return null;
  const fault = faultOf(`${step.statePath}/${tableName(table)}`, deps);
  return { kind: 'state', table: tableName(table), fault };
}

/** `repairTable` takes unreadable pages for damaged ones. */
function faultOf(path: string, { fileSystem }: TableDeps): TableFault {
  const bytes = new Uint8Array(fileSystem.stat(path)?.bytes ?? 0);
  if (bytes.length === 0) return 'missing';
  return withFile(fileSystem, path, { access: 'read' }, (file) => {
    const isRead = readDamaged(file, bytes, bytes.length, 0);
    return isRead ? 'damaged' : 'unreadable';
  });
}

function checkListing(step: AuditStep, deps: TableDeps): AuditFinding | null {
  const missing = tablesIn(deps.fileSystem, step.statePath, deps.kernel)?.missing ?? [];
  // A compaction may have ended between the read of the MANIFEST and the listing.
  const lost = missing.find((table) => isLive(table, step, deps));
  return lost ? { kind: 'state', table: tableName(lost), fault: 'missing' } : null;
}

/** Reads the whole MANIFEST. A rebuilt state reuses numbers, so the lengths are compared too. */
function isLive(table: NamedTable, { statePath }: AuditStep, deps: TableDeps): boolean {
  const live = tablesIn(deps.fileSystem, statePath, deps.kernel)?.live ?? [];
  return live.some(({ number, bytes }) => number === table.number && bytes === table.bytes);
}

function checkSnapshotTable(path: string, table: NamedTable, deps: TableDeps): AuditFinding | null {
  const found = repairTable(path, table, deps);
  if (found === 'damaged') return damagedSource(path, tableName(table));
  return found === 'repaired' ? { kind: 'repaired' } : null;
}

function checkParity(path: string, group: TableGroup, deps: TableDeps): AuditFinding | null {
  if (hasSoundParity(path, group, deps)) return null;
  retireParity(path, group, deps.fileSystem);
  return damagedSource(path, parityName(group));
}

function damagedSource(path: string, name: string): AuditFinding {
  const part = name.endsWith('.parity') ? 'parity' : 'snapshot';
  return { kind: 'source', part, why: `${path}/${name} is damaged or unreadable.` };
}

function checkCopy(path: string, deps: TableDeps): AuditFinding | null {
  try {
    verifySnapshot(deps.fileSystem, path, deps.kernel);
    return null;
  } catch (error) {
    if (codeOf(error) !== 'THEMIS_SNAPSHOT_CORRUPT') throw error;
    return { kind: 'source', part: 'snapshot', why: messageOf(error) };
  }
}

function checkLog(
  sequence: number,
  segmentBytes: number,
  { directory }: AuditStep,
  deps: TableDeps,
): AuditFinding | null {
  const staging = alignedBytes(stagingBytes);
  const found = checkSegment({ ...deps, directory, segmentBytes, staging }, sequence);
  if (found.kind !== 'damaged') return null;
  const { file, offset, what } = found.damage;
  return { kind: 'source', part: 'log', why: `${file} is damaged at offset ${offset}: ${what}.` };
}

function readNote({ statePath }: AuditStep, deps: TableDeps): number {
  const [below = Number.MAX_SAFE_INTEGER] = readStateNote(`${statePath}/AUDIT`, format, deps);
  return below;
}

function writeNote({ statePath }: AuditStep, below: number | null, deps: TableDeps): void {
  writeStateNote(`${statePath}/AUDIT`, format, [below ?? Number.MAX_SAFE_INTEGER], deps);
}
