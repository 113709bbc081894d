/**
 * Checks the files of a state before it is opened, at a cost that does not grow with its size.
 *
 *                    a small state, or no addon     a large state
 *   MANIFEST, logs   every byte                     every byte
 *   tables           every byte                     length and footer; reads verify each block, and
 *                                                   the background audit reads the rest
 */
import { limits } from '../../runtime/config/index.js';
import { rewriteStaleKeys } from './classic-order.js';
import { type AuditResult, repairLevelDb } from './leveldb-audit.js';
import { tablesIn } from './leveldb-unused.js';
import {
  bytesOfTables,
  looksWhole,
  repairTable,
  type TableDeps,
  tableName,
} from './table-repair.js';

export type CheckedState = AuditResult & {
  /** Tables that were repaired by their parity. */
  readonly repairs?: number;
  /** Bytes of the tables that were not read. */
  readonly unreadBytes?: number;
};

/** Repairs what it can: logs are cut at a gap, and tables use their parity. */
export function checkState(folder: string, deps: TableDeps): CheckedState {
  const { fileSystem, kernel } = deps;
  if (deps.tableFiles === null) return checkWithoutAddon(folder, deps);
  const found = repairLevelDb(fileSystem, folder, kernel, { skipsTables: true });
  if (found.kind !== 'sound') return found;
  const tables = tablesIn(fileSystem, folder, kernel)?.live ?? [];
  const isLarge = bytesOfTables(tables) > limits.smallStateBytesMax;
  let repairs = 0;
  for (const table of tables) {
    if (isLarge && looksWhole(folder, table, deps)) continue;
    const finding = repairTable(folder, table, deps);
    if (finding === 'repaired') repairs++;
    if (finding !== 'damaged') continue;
    const file = tableName(table);
    const isMissing = fileSystem.stat(`${folder}/${file}`) === null;
    const why = isMissing ? 'it is missing' : 'more is damaged than its parity repairs';
    return { kind: 'damaged', file, offset: 0, why };
  }
  return { ...found, repairs, unreadBytes: isLarge ? bytesOfTables(tables) : 0 };
}

function checkWithoutAddon(folder: string, deps: TableDeps): CheckedState {
  const found = repairLevelDb(deps.fileSystem, folder, deps.kernel);
  const why = found.kind === 'sound' ? rewriteStaleKeys(folder, deps) : null;
  return why === null ? found : { kind: 'damaged', file: 'MANIFEST', offset: 0, why };
}
