/**
 * Parity across tables, so that a linked snapshot survives the loss of a whole file, which it
 * shares with the state. The file `<number of the group's first table>.parity` is the XOR of the
 * group's tables, each filled up with zeros to the length of the longest. The snapshot's
 * description has its CRC32C (linked-snapshot.ts).
 *
 * A group lives as long as all its tables. Its tables are neighbours in one level, because
 * compaction replaces neighbours together: so each snapshot encodes little more than the new
 * tables.
 */
import { compareBytes, MiB, must, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { type FileHandle, readDamaged, withFile, writeWhole } from '../../runtime/io/index.js';
import type { LiveTable } from './leveldb-version.js';
import { type NamedTable, repairTable, type TableDeps, tableName } from './table-repair.js';

/** Plain data, stored in the snapshot's description. */
export interface TableGroup {
  readonly tables: readonly NamedTable[];
  /** CRC32C of the parity file. */
  readonly crc: number;
}

/** A file, and how many of its bytes count. */
interface XorSource {
  readonly path: string;
  readonly bytes: number;
}

const chunkBytes = MiB;

export function parityName({ tables }: Pick<TableGroup, 'tables'>): string {
  return `${must(tables[0], 'a group has a table').number}.parity`;
}

export function parityBytesOf({ tables }: Pick<TableGroup, 'tables'>): number {
  return Math.max(...tables.map(({ bytes }) => bytes));
}

/** Divides tables into groups of about equal size. */
export function groupsOf(tables: readonly LiveTable[]): NamedTable[][] {
  const sorted = tables.toSorted((a, b) => a.level - b.level || compareBytes(a.first, b.first));
  const count = Math.ceil(sorted.length / limits.groupTablesMax);
  const startOf = (group: number): number => Math.floor((group * sorted.length) / count);
  return Array.from({ length: count }, (_, group) =>
    sorted
      .slice(startOf(group), startOf(group + 1))
      .map(({ number, bytes }) => ({ number, bytes })),
  );
}

/**
 * Verifies the tables and writes their parity, synced. `check` is called between reads; throwing
 * aborts the work. Throws THEMIS_STATE_CORRUPT for a table that is beyond repair.
 */
export function encodeGroup(
  folder: string,
  tables: readonly NamedTable[],
  deps: TableDeps & { readonly check: () => void },
): TableGroup {
  const damaged = tables.find((table) => {
    deps.check();
    return repairTable(folder, table, deps) === 'damaged';
  });
  const path = `${folder}/${parityName({ tables })}`;
  const crc =
    damaged === undefined
      ? withFile(deps.fileSystem, path, { access: 'read-write', create: true }, (file) =>
          writeXor(file, parityBytesOf({ tables }), sourcesOf(folder, tables), deps),
        )
      : null;
  if (crc !== null) return { tables, crc };
  const names = (damaged === undefined ? tables : [damaged]).map(tableName).join(' or ');
  const message = `The table ${names} of the state is damaged; try again when it is rebuilt.`;
  throw new ThemisError('THEMIS_STATE_CORRUPT', message);
}

export function hasSoundParity(
  folder: string,
  group: TableGroup,
  deps: Omit<TableDeps, 'tableFiles'>,
): boolean {
  const source = paritySourceOf(folder, group);
  if (deps.fileSystem.stat(source.path) === null) return false;
  return xor([source], source.bytes, deps, () => undefined) === group.crc;
}

/**
 * Recomputes a table from the rest of its group and overwrites the damaged file, or replaces a
 * symbolic link to it. Returns false, with nothing written, if the rest is damaged too.
 */
export function rebuildTable(
  table: NamedTable,
  group: TableGroup,
  folders: { readonly tables: string; readonly parity: string },
  deps: TableDeps,
): boolean {
  const { fileSystem } = deps;
  const others = group.tables.filter(({ number }) => number !== table.number);
  if (others.some((other) => repairTable(folders.tables, other, deps) === 'damaged')) return false;
  if (!hasSoundParity(folders.parity, group, deps)) return false;
  const sources = [paritySourceOf(folders.parity, group), ...sourcesOf(folders.tables, others)];
  const path = `${folders.tables}/${tableName(table)}`;
  if (fileSystem.stat(path)?.isLink === true) fileSystem.unlink(path);
  const create = fileSystem.stat(path) === null;
  withFile(fileSystem, path, { access: 'read-write', create }, (file) => {
    // The rest of the file may be stale parity.
    file.truncate(table.bytes);
    writeXor(file, table.bytes, sources, deps);
  });
  return repairTable(folders.tables, table, deps) !== 'damaged';
}

function sourcesOf(folder: string, tables: readonly NamedTable[]): XorSource[] {
  return tables.map((table) => ({ path: `${folder}/${tableName(table)}`, bytes: table.bytes }));
}

function paritySourceOf(folder: string, group: TableGroup): XorSource {
  return { path: `${folder}/${parityName(group)}`, bytes: parityBytesOf(group) };
}

function writeXor(
  file: FileHandle,
  bytes: number,
  sources: readonly XorSource[],
  deps: TableDeps & { readonly check?: () => void },
): number | null {
  const crc = xor(sources, bytes, deps, (chunk, at) => {
    deps.check?.();
    writeWhole(file, chunk, chunk.length, at);
  });
  file.sync();
  return crc;
}

/** Passes the XOR to `take` in chunks. Returns its CRC32C, or null if a source cannot be read. */
function xor(
  sources: readonly XorSource[],
  bytes: number,
  { fileSystem, kernel }: Omit<TableDeps, 'tableFiles'>,
  take: (chunk: Uint8Array, at: number) => void,
): number | null {
  const [sum, read] = [new Int32Array(chunkBytes / 4), new Int32Array(chunkBytes / 4)];
  const [sumBytes, readBytes] = [new Uint8Array(sum.buffer), new Uint8Array(read.buffer)];
  let crc = 0;
  for (let at = 0; at < bytes; at += chunkBytes) {
    sum.fill(0);
    for (const source of sources) {
      const length = Math.min(chunkBytes, source.bytes - at);
      if (length <= 0) continue;
      const readChunk = (file: FileHandle) => readDamaged(file, readBytes, length, at);
      if (!withFile(fileSystem, source.path, { access: 'read' }, readChunk)) return null;
      const words = Math.ceil(length / 4);
      readBytes.fill(0, length, 4 * words);
      addWords(sum, read, words);
    }
    const chunk = sumBytes.subarray(0, Math.min(chunkBytes, bytes - at));
    crc = kernel.crc32c(chunk, 0, chunk.length, crc);
    take(chunk, at);
  }
  return crc;
}

function addWords(sum: Int32Array, words: Int32Array, count: number): void {
  for (let i = 0; i < count; i++) sum[i] = (sum[i] as number) ^ (words[i] as number);
}
