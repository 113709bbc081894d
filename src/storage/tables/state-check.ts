/**
 * Checks the files of a state before it is opened. It reads the MANIFEST once, lists the folder
 * once, and opens no table of a large state.
 *
 *                    a small state, or no addon     a large state
 *   MANIFEST, logs   every byte                     every byte
 *   tables           every byte                     the name; reads verify each block, and the
 *                                                   background audit reads the rest
 */
import { limits } from '../../runtime/config/index.ts';
import { rewriteStaleKeys } from './classic-order.ts';
import { type AuditResult, repairLevelDb } from './leveldb-audit.ts';
import { type FolderTables, removeUnusedTables } from './leveldb-unused.ts';
import type { StateDamage } from './state-damage.ts';
import { bytesOfFiles, repairTable, type TableDeps, tableName } from './table-repair.ts';

/** The damage is known from a corruption marker, so no file was checked. */
type MarkedState = { readonly kind: 'marked'; readonly damage: StateDamage };

export type CheckedState = (AuditResult | MarkedState) & {
  /** Tables that were repaired by their parity. */
  readonly repairs?: number;
  /** Bytes of the tables that were not read. */
  readonly unreadBytes?: number;
};

/**
 * Repairs what it can: deletes unused tables, cuts logs at a gap, and repairs tables by parity.
 */
export function checkState(folder: string, deps: TableDeps): CheckedState {
  const { fileSystem, kernel, repaired } = deps;
  if (deps.tableFiles === null) return checkWithoutAddon(folder, deps);
  let listed: Pick<FolderTables, 'live' | 'missing'> = { live: [], missing: [] };
  const onTables = (tables: FolderTables): void => {
    listed = tables;
    removeUnusedTables(fileSystem, folder, kernel, tables);
  };
  const found = repairLevelDb(fileSystem, folder, kernel, {
    skipsTables: true,
    onTables,
    repaired,
  });
  if (found.kind !== 'sound') return found;
  const tables = listed.live;
  const isLarge = bytesOfFiles(tables) > limits.smallStateBytesMax;
  let repairs = 0;
  for (const table of isLarge ? listed.missing : tables) {
    const finding = repairTable(folder, table, deps);
    if (finding === 'repaired') repairs++;
    if (finding !== 'damaged') continue;
    const file = tableName(table);
    const isMissing = fileSystem.stat(`${folder}/${file}`) === null;
    const why = isMissing ? 'it is missing' : 'more is damaged than its parity repairs';
    return { kind: 'damaged', file, offset: 0, why };
  }
  return { ...found, repairs, unreadBytes: isLarge ? bytesOfFiles(tables) : 0 };
}

function checkWithoutAddon(folder: string, deps: TableDeps): CheckedState {
  removeUnusedTables(deps.fileSystem, folder, deps.kernel);
  const found = repairLevelDb(deps.fileSystem, folder, deps.kernel, { repaired: deps.repaired });
  const why = found.kind === 'sound' ? rewriteStaleKeys(folder, deps) : null;
  return why === null ? found : { kind: 'damaged', file: 'MANIFEST', offset: 0, why };
}
