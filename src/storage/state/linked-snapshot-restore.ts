/**
 * Restores a LevelDB folder from a linked snapshot. Hard-links the tables back and reads only the
 * suspect ones, so the cost grows with the damage. Other damage is repaired when a read finds it.
 */
import { MiB } from '../../runtime/base/index.js';
import {
  type FileLinks,
  type FileSystem,
  readWhole,
  withFile,
  writeSmallFile,
  writeWhole,
} from '../../runtime/io/index.js';
import { rewriteStaleKeys } from './classic-order.js';
import { type LinkedSnapshot, linkedCorrupt, linkedManifest } from './linked-snapshot.js';
import { rebuildTable } from './table-groups.js';
import {
  looksWhole,
  type NamedTable,
  repairTable,
  type TableDeps,
  tableName,
} from './table-repair.js';

/**
 * `damage` is the report that caused the rebuild; the tables that it names are suspect. Throws
 * THEMIS_SNAPSHOT_CORRUPT for a table that cannot be rebuilt.
 */
export function restoreLinked(
  snapshot: LinkedSnapshot,
  folder: string,
  damage: string,
  deps: TableDeps & { readonly links: FileLinks },
): void {
  const { fileSystem, links } = deps;
  fileSystem.removeTree(folder);
  fileSystem.makeDirectory(folder);
  for (const table of snapshot.tables) {
    const name = tableName(table);
    const [from, to] = [`${snapshot.path}/${name}`, `${folder}/${name}`];
    if (fileSystem.stat(from) !== null && !links.link(from, to)) copyFile(fileSystem, from, to);
  }
  for (const table of snapshot.tables) {
    // Without the addon no read verifies a table.
    const isSuspect =
      deps.tableFiles === null ||
      damage.includes(tableName(table)) ||
      !looksWhole(folder, table, deps);
    if (isSuspect && repairTable(folder, table, deps) === 'damaged') {
      rebuild(snapshot, table, folder, deps);
    }
  }
  copyFile(fileSystem, `${snapshot.path}/${linkedManifest}`, `${folder}/${linkedManifest}`);
  // Until CURRENT is there, the folder counts as damaged and is rebuilt again.
  fileSystem.syncDirectory(folder);
  writeSmallFile(fileSystem, `${folder}/CURRENT`, Buffer.from(`${linkedManifest}\n`));
  fileSystem.syncDirectory(folder);
  if (deps.tableFiles === null) rewriteStaleKeys(folder, deps);
}

/** Rewrites the table in place, which also repairs its hard links in the snapshot and old state. */
function rebuild(
  { path, groups }: LinkedSnapshot,
  table: NamedTable,
  folder: string,
  deps: TableDeps,
): void {
  const group = groups.find(({ tables }) => tables.some(({ number }) => number === table.number));
  if (group !== undefined && rebuildTable(table, group, { tables: folder, parity: path }, deps))
    return;
  throw linkedCorrupt(path, `the table ${tableName(table)} is beyond repair`);
}

function copyFile(fileSystem: FileSystem, from: string, to: string): void {
  const chunk = new Uint8Array(MiB);
  withFile(fileSystem, from, { access: 'read' }, (source) => {
    withFile(fileSystem, to, { access: 'read-write', create: true }, (target) => {
      for (let at = 0, size = source.size(); at < size; at += chunk.length) {
        writeWhole(target, chunk, readWhole(source, chunk, chunk.length, at), at);
      }
      target.sync();
    });
  });
}
