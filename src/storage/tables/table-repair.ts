/** Verifies one table, and repairs it where the parity in its file suffices. */
import { codeOf, isThemisError } from '../../runtime/base/index.ts';
import { type FileHandle, type FileSystem, withFile } from '../../runtime/io/index.ts';
import { loadKernel } from '../../runtime/kernel/index.ts';
import { blockEntries, checkTable, dataBlocks, hasFooter } from './leveldb-table.ts';
import type { LiveTable, NamedTable } from './leveldb-version.ts';
import type { FolderFiles } from './state-note.ts';
import { type TableFiles, tableFiles } from './table-files.ts';

export interface TableDeps extends FolderFiles {
  /** Null without the addon: tables are then verified, and never repaired. */
  readonly tableFiles: TableFiles | null;
}

/** `kernel` is the kernel that the user forced, if any. */
export function tableDeps(fileSystem: FileSystem, kernel: string | undefined): TableDeps {
  return {
    fileSystem,
    kernel: loadKernel({ force: kernel }).kernel,
    tableFiles: tableFiles(kernel),
  };
}

export type TableFinding = 'sound' | 'repaired' | 'damaged';

export function tableName({ number }: Pick<LiveTable, 'number'>): string {
  return `${String(number).padStart(6, '0')}.ldb`;
}

export function bytesOfFiles(files: readonly { readonly bytes: number }[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** Detects a missing, truncated or overwritten table with one short read. */
export function looksWhole(folder: string, table: NamedTable, { fileSystem }: TableDeps): boolean {
  const path = `${folder}/${tableName(table)}`;
  if (fileSystem.stat(path) === null) return false;
  return withFile(fileSystem, path, { access: 'read' }, (file) => hasFooter(file, table.bytes));
}

/** Reads the whole table. Adds parity to a sound table that lacks it, if the file is writable. */
export function repairTable(folder: string, table: NamedTable, deps: TableDeps): TableFinding {
  const path = `${folder}/${tableName(table)}`;
  const finding = repairFile(path, table, deps);
  if (finding === 'repaired') {
    deps.repaired?.({ kind: 'table', path, what: 'damaged pages were restored' });
  }
  return finding;
}

function repairFile(path: string, table: NamedTable, deps: TableDeps): TableFinding {
  const { fileSystem, tableFiles } = deps;
  if ((fileSystem.stat(path)?.bytes ?? 0) < table.bytes) return 'damaged';
  const condition = tableFiles?.repair(path) ?? 'without parity';
  if (condition === 'repaired in memory') return 'repaired';
  if (condition === 'sound' || condition === 'repaired') {
    // Another table's file would pass its own checksums.
    return passes(path, deps, (file) => isOwnFile(file, table, deps)) ? condition : 'damaged';
  }
  // The damage may lie in the parity alone.
  const isSound = (file: FileHandle) => checkTable(file, deps.kernel, table).kind === 'sound';
  if (!passes(path, deps, isSound)) return 'damaged';
  try {
    tableFiles?.addParity(path, table.bytes);
  } catch (error) {
    // A full or read-only disk. The next pass of the audit tries again.
    if (!isThemisError(error)) throw error;
  }
  return condition === 'beyond repair' ? 'repaired' : 'sound';
}

/** By its length, its footer, and the stamp of its first block. */
function isOwnFile(file: FileHandle, table: NamedTable, { kernel }: TableDeps): boolean {
  // A table that a salvage has emptied has no block.
  const firstBlocks = dataBlocks(file, kernel, table, 1);
  return firstBlocks?.every((block) => blockEntries(file, kernel, block) !== null) === true;
}

function passes(path: string, deps: TableDeps, check: (file: FileHandle) => boolean): boolean {
  try {
    return withFile(deps.fileSystem, path, { access: 'read' }, check);
  } catch (error) {
    if (codeOf(error) === 'EIO') return false;
    throw error;
  }
}
