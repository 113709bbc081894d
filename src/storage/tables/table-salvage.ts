/**
 * Makes a sound LevelDB folder of what is readable in a damaged one, which stays as it is.
 *
 * Sound tables are linked. A damaged table is taken from a snapshot or its parity if possible.
 * Otherwise it is copied with an empty block in the place of each damaged one, or is emptied if its
 * index is lost. The copy has the same length, so the MANIFEST stays valid.
 */
import { compareKeys, ThemisError } from '../../runtime/base/index.ts';
import { type FileHandle, readDamaged, withFile, writeSmallFile } from '../../runtime/io/index.ts';
import { rewriteStaleKeys } from './classic-order.ts';
import { repairLevelDb } from './leveldb-audit.ts';
import {
  blockEntries,
  dataBlocks,
  emptyBlock,
  emptyTable,
  hideMetaBlocks,
} from './leveldb-table.ts';
import { tablesIn } from './leveldb-unused.ts';
import type { LiveTable } from './leveldb-version.ts';
import { type LinkedSnapshot, linkedManifest } from './linked-snapshot.ts';
import { groupOf, type LinkingDeps, linkTables, rebuildIn } from './linked-snapshot-restore.ts';
import type { DamagedKeyRange, TableLosses } from './state-damage.ts';
import { copyFile } from './table-groups.ts';
import { repairTable, type TableDeps, tableName } from './table-repair.ts';

/**
 * Reads every table of a folder that may be in use. Repairs it by its own parity, or by that of a
 * snapshot which shares its file. `check` is called between tables; throwing aborts the work.
 */
export function verifyTables(
  folder: string,
  snapshots: readonly LinkedSnapshot[],
  check: () => void,
  deps: TableDeps,
): TableLosses {
  const live = () => liveTablesIn(folder, deps);
  const all = live();
  const damaged = all.filter((table) => {
    check();
    // A compaction may delete the table at any time.
    const isLive = () => live().some(({ number }) => number === table.number);
    try {
      if (repairTable(folder, table, deps) !== 'damaged' || !isLive()) return false;
      const holder = holderOf(table, snapshots);
      if (holder !== undefined) rebuildIn(holder.path, table, holder, deps);
      return repairTable(folder, table, deps) === 'damaged' && isLive();
    } catch (error) {
      if (isLive()) throw error;
      return false;
    }
  });
  const ranges = damaged.flatMap((table) =>
    readSoundBlocks(folder, table, deps).spans.map((span) => rangeOf(span, table, all)),
  );
  return { tables: damaged.map(tableName), ranges };
}

/**
 * `from` is the folder of a state or of a linked snapshot. Throws THEMIS_STATE_CORRUPT if its list
 * of tables is lost, and the system's errors.
 */
export function salvageTables(
  from: string,
  to: string,
  snapshots: readonly LinkedSnapshot[],
  deps: LinkingDeps,
): TableLosses {
  const { fileSystem } = deps;
  copyLists(from, to, deps);
  const all = liveTablesIn(to, deps);
  linkTables(all, from, to, deps);
  const losses = { tables: [] as string[], ranges: [] as DamagedKeyRange[] };
  for (const table of all) {
    if (repairTable(to, table, deps) !== 'damaged') continue;
    const holder = holderOf(table, snapshots);
    if (holder !== undefined && takeFrom(holder, table, to, deps)) continue;
    const { bytes, spans } = readSoundBlocks(from, table, deps);
    const path = `${to}/${tableName(table)}`;
    if (fileSystem.stat(path) !== null) fileSystem.unlink(path);
    writeSmallFile(fileSystem, path, bytes);
    losses.tables.push(tableName(table));
    for (const span of spans) losses.ranges.push(rangeOf(span, table, all, holder?.index));
  }
  fileSystem.syncDirectory(to);
  if (deps.tableFiles === null) rewriteStaleKeys(to, deps);
  return losses;
}

/** Copies the files that LevelDB changes, and cuts the copies of its logs at damage. */
function copyLists(from: string, to: string, { fileSystem, kernel }: TableDeps): void {
  fileSystem.removeTree(to);
  fileSystem.makeDirectory(to);
  const names = fileSystem.list(from);
  for (const name of names.filter((one) => /^(CURRENT|MANIFEST-\d+|\d+\.log)$/.test(one))) {
    copyFile(fileSystem, `${from}/${name}`, `${to}/${name}`);
  }
  if (names.includes('description')) {
    writeSmallFile(fileSystem, `${to}/CURRENT`, Buffer.from(`${linkedManifest}\n`));
  }
  if (repairLevelDb(fileSystem, to, kernel, { skipsTables: true }).kind !== 'sound') {
    throw listLost(from);
  }
}

function liveTablesIn(folder: string, { fileSystem, kernel }: TableDeps): readonly LiveTable[] {
  const tables = tablesIn(fileSystem, folder, kernel);
  if (tables === null) throw listLost(folder);
  return tables.live;
}

function listLost(folder: string): ThemisError {
  const message = `The list of the files in ${folder} is damaged; the state has to be rebuilt.`;
  return new ThemisError('THEMIS_STATE_CORRUPT', message);
}

function holderOf(table: LiveTable, snapshots: readonly LinkedSnapshot[]) {
  return snapshots.find(({ tables }) => tables.some((one) => isSameTable(one, table)));
}

/** The number alone does not suffice: a rebuilt state reuses numbers. */
function isSameTable(a: LiveTable, b: LiveTable): boolean {
  const hasSameEnd = compareKeys(a.last, b.last) === 0 && a.lastSequence === b.lastSequence;
  return a.number === b.number && a.bytes === b.bytes && hasSameEnd;
}

/** Puts the snapshot's file of a table into the folder, rebuilt by its group if necessary. */
function takeFrom(
  snapshot: LinkedSnapshot,
  table: LiveTable,
  folder: string,
  deps: LinkingDeps,
): boolean {
  const own = `${folder}/${tableName(table)}`;
  if (deps.fileSystem.stat(own) !== null) deps.fileSystem.unlink(own);
  linkTables([table], snapshot.path, folder, deps);
  if (repairTable(folder, table, deps) !== 'damaged') return true;
  // LevelDB deletes the members that its MANIFEST does not list.
  linkTables(groupOf(table, snapshot)?.tables ?? [], snapshot.path, folder, deps);
  return rebuildIn(folder, table, snapshot, deps);
}

type BlockKeys = Pick<DamagedKeyRange, 'first' | 'last'>;

/** A sound table with the readable blocks of a damaged one, and the keys of the other blocks. */
function readSoundBlocks(
  folder: string,
  table: LiveTable,
  { fileSystem, kernel }: TableDeps,
): { readonly bytes: Uint8Array; readonly spans: readonly BlockKeys[] } {
  const path = `${folder}/${tableName(table)}`;
  const bytes = new Uint8Array(table.bytes);
  if (fileSystem.stat(path) !== null) {
    withFile(fileSystem, path, { access: 'read' }, (file) => readPages(file, bytes));
  }
  const copy = { read: readerOf(bytes) };
  const blocks = dataBlocks(copy, kernel, table);
  if (blocks === null) return { bytes: emptyTable(table.bytes, kernel), spans: [table] };
  hideMetaBlocks(bytes, copy, blocks, kernel);
  const spans: BlockKeys[] = [];
  let isAfterDamage = false;
  for (const [at, block] of blocks.entries()) {
    const isDamaged = blockEntries(copy, kernel, block) === null;
    if (isDamaged) {
      bytes.set(emptyBlock(block.size, kernel), block.offset);
      const before = isAfterDamage ? spans.pop()?.first : blocks[at - 1]?.bound;
      const last = at === blocks.length - 1 ? table.last : block.bound;
      spans.push({ first: before ?? table.first, last });
    }
    isAfterDamage = isDamaged;
  }
  return { bytes, spans };
}

const pageBytes = 4096;

/** Pages that the disk cannot read, or that the file lacks, stay zero. */
function readPages(file: FileHandle, bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length; at += pageBytes) {
    const page = bytes.subarray(at, at + pageBytes);
    readDamaged(file, page, page.length, at);
  }
}

function readerOf(bytes: Uint8Array): FileHandle['read'] {
  return (target, offset, length, position) => {
    const part = bytes.subarray(position, position + length);
    target.set(part, offset);
    return part.length;
  };
}

function rangeOf(
  { first, last }: BlockKeys,
  { level, number }: LiveTable,
  all: readonly LiveTable[],
  newestVersion = Number.POSITIVE_INFINITY,
): DamagedKeyRange {
  const hidesOlder = all.some((other) => {
    const isOlder = other.level > level || (level === 0 && other.number < number);
    return isOlder && compareKeys(other.first, last) <= 0 && compareKeys(first, other.last) <= 0;
  });
  return { first: Uint8Array.from(first), last: Uint8Array.from(last), hidesOlder, newestVersion };
}
