/**
 * Restores a LevelDB folder from a linked snapshot. Hard-links the tables back and reads only the
 * suspect ones, so the cost grows with the damage. Other damage is repaired when a read finds it.
 */
import { type FileLinks, unlessRefused, writeSmallFile } from '../../runtime/io/index.ts';
import { rewriteStaleKeys } from './classic-order.ts';
import type { NamedTable } from './leveldb-version.ts';
import { type LinkedSnapshot, linkedCorrupt, linkedManifest } from './linked-snapshot.ts';
import type { SuspectTables } from './state-damage.ts';
import { copyFile, rebuildTable, type TableGroup } from './table-groups.ts';
import { looksWhole, repairTable, type TableDeps, tableName } from './table-repair.ts';

export interface LinkingDeps extends TableDeps {
  readonly links: FileLinks;
}

/** Links or copies the tables that `from` has and `to` lacks. */
export function linkTables(
  tables: readonly NamedTable[],
  from: string,
  to: string,
  { fileSystem, links }: LinkingDeps,
): void {
  for (const name of tables.map(tableName)) {
    const [source, target] = [`${from}/${name}`, `${to}/${name}`];
    if (fileSystem.stat(source) === null || fileSystem.stat(target) !== null) continue;
    if (links.link(source, target)) continue;
    // A table that cannot be read is left incomplete, and so is found damaged.
    unlessRefused(() => copyFile(fileSystem, source, target), 'EIO');
  }
}

/** Throws THEMIS_SNAPSHOT_CORRUPT for a table that cannot be rebuilt. */
export function restoreLinked(
  snapshot: LinkedSnapshot,
  folder: string,
  { numbers, replaced }: SuspectTables,
  deps: LinkingDeps,
): void {
  const { fileSystem, links } = deps;
  fileSystem.removeTree(folder);
  fileSystem.makeDirectory(folder);
  linkTables(snapshot.tables, snapshot.path, folder, deps);
  for (const table of snapshot.tables) {
    const name = tableName(table);
    // Without the addon no read verifies a table.
    const isSuspect =
      deps.tableFiles === null ||
      numbers.includes(table.number) ||
      (replaced !== null && !links.isSame(`${snapshot.path}/${name}`, `${replaced}/${name}`)) ||
      !looksWhole(folder, table, deps);
    const isDamaged = isSuspect && repairTable(folder, table, deps) === 'damaged';
    if (isDamaged && !rebuildIn(folder, table, snapshot, deps)) {
      throw linkedCorrupt(snapshot.path, `the table ${name} is beyond repair`);
    }
  }
  copyFile(fileSystem, `${snapshot.path}/${linkedManifest}`, `${folder}/${linkedManifest}`);
  // Until CURRENT is there, the folder counts as damaged and is rebuilt again.
  fileSystem.syncDirectory(folder);
  writeSmallFile(fileSystem, `${folder}/CURRENT`, Buffer.from(`${linkedManifest}\n`));
  fileSystem.syncDirectory(folder);
  if (deps.tableFiles === null) rewriteStaleKeys(folder, deps);
}

export function groupOf(table: NamedTable, { groups }: LinkedSnapshot): TableGroup | undefined {
  return groups.find(({ tables }) => tables.some(({ number }) => number === table.number));
}

/**
 * Rebuilds a table of the snapshot in a folder that has the rest of its group. That also repairs
 * the table's hard links in the snapshot and the old state. False if the parity does not suffice.
 */
export function rebuildIn(
  folder: string,
  table: NamedTable,
  snapshot: LinkedSnapshot,
  deps: TableDeps,
): boolean {
  const group = groupOf(table, snapshot);
  if (group === undefined) return false;
  return rebuildTable(table, group, { tables: folder, parity: snapshot.path }, deps);
}
