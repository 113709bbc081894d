/**
 * Parity across tables, so that a linked snapshot survives the loss of a whole file, which it
 * shares with the state. The file `<number of the group's first table>.parity` is the XOR of the
 * group's tables, each filled up with zeros to the length of the longest. The snapshot's
 * description has its CRC32C (linked-snapshot.ts).
 *
 * A group lives as long as all its tables. Its tables are neighbours in one level, because
 * compaction replaces neighbours together: so each snapshot encodes little more than the new
 * tables. That needs tables which are short beside a compaction (docs/internals/STATE.md).
 */
import { compareBytes, MiB, must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type FileHandle,
  type FileSystem,
  readDamaged,
  readWhole,
  unlessRefused,
  withFile,
  writeWhole,
} from '../../runtime/io/index.ts';
import type { LiveTable, NamedTable } from './leveldb-version.ts';
import { tablesDamaged } from './state-damage.ts';
import type { FolderFiles } from './state-note.ts';
import { repairTable, type TableDeps, tableName } from './table-repair.ts';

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
const retiredSuffix = '.suspect';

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
  const names = (damaged === undefined ? tables : [damaged]).map(tableName);
  const message = `The table ${names.join(' or ')} of the state is damaged; try again when it is rebuilt.`;
  throw tablesDamaged(message, names);
}

export function hasSoundParity(folder: string, group: TableGroup, deps: FolderFiles): boolean {
  const source = paritySourceOf(folder, group, deps.fileSystem);
  if (deps.fileSystem.stat(source.path) === null) return false;
  return xor([source], source.bytes, deps, () => undefined) === group.crc;
}

/**
 * Keeps the next snapshot from reusing a parity file that has failed its check. The file is renamed
 * and not deleted: a read error may pass, and a rebuild checks it again.
 */
export function retireParity(folder: string, group: TableGroup, fileSystem: FileSystem): void {
  const path = `${folder}/${parityName(group)}`;
  if (fileSystem.stat(path) !== null) fileSystem.rename(path, path + retiredSuffix);
}

/**
 * Recomputes a table from the rest of its group, verifies it, and only then overwrites the damaged
 * file. Returns false, with that file unchanged, if the rest is damaged too.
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
  const sources = [
    paritySourceOf(folders.parity, group, fileSystem),
    ...sourcesOf(folders.tables, others),
  ];
  const path = `${folders.tables}/${tableName(table)}`;
  const trial = `${folders.tables}/rebuilt`;
  const rebuilt = `${trial}/${tableName(table)}`;
  fileSystem.removeTree(trial);
  fileSystem.makeDirectory(trial);
  try {
    withFile(fileSystem, rebuilt, { access: 'read-write', create: true }, (file) =>
      writeXor(file, table.bytes, sources, deps),
    );
    if (repairTable(trial, table, deps) === 'damaged') return false;
    deps.repaired?.({ kind: 'table', path, what: 'it was rebuilt from the parity of its group' });
    const old = fileSystem.stat(path);
    if (old !== null && old.isLink !== true) {
      unlessRefused(() => copyFile(fileSystem, rebuilt, path), 'EIO');
      if (repairTable(folders.tables, table, deps) !== 'damaged') return true;
    }
    // The file is missing or a symbolic link, or the disk still cannot read it.
    fileSystem.rename(rebuilt, path);
    return true;
  } finally {
    fileSystem.removeTree(trial);
  }
}

/** Writes over the target, if there is one, so that all its hard links get the bytes. */
export function copyFile(fileSystem: FileSystem, from: string, to: string): void {
  const chunk = new Uint8Array(chunkBytes);
  const create = fileSystem.stat(to) === null;
  withFile(fileSystem, from, { access: 'read' }, (source) => {
    withFile(fileSystem, to, { access: 'read-write', create }, (target) => {
      const size = source.size();
      for (let at = 0; at < size; at += chunk.length) {
        writeWhole(target, chunk, readWhole(source, chunk, chunk.length, at), at);
      }
      target.truncate(size);
      target.sync();
    });
  });
}

function sourcesOf(folder: string, tables: readonly NamedTable[]): XorSource[] {
  return tables.map((table) => ({ path: `${folder}/${tableName(table)}`, bytes: table.bytes }));
}

function paritySourceOf(folder: string, group: TableGroup, fileSystem: FileSystem): XorSource {
  const path = `${folder}/${parityName(group)}`;
  const isRetired = fileSystem.stat(path) === null;
  return { path: isRetired ? path + retiredSuffix : path, bytes: parityBytesOf(group) };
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
  { fileSystem, kernel }: FolderFiles,
  take: (chunk: Uint8Array, at: number) => void,
): number | null {
  const [sum, read] = [new Int32Array(chunkBytes / 4), new Int32Array(chunkBytes / 4)];
  const [sumBytes, readBytes] = [new Uint8Array(sum.buffer), new Uint8Array(read.buffer)];
  let crc = 0;
  for (let at = 0; at < bytes; at += chunkBytes) {
    sumBytes.fill(0);
    for (const source of sources) {
      const length = Math.min(chunkBytes, source.bytes - at);
      if (length <= 0) continue;
      const readChunk = (file: FileHandle) => readDamaged(file, readBytes, length, at);
      if (!withFile(fileSystem, source.path, { access: 'read' }, readChunk)) return null;
      const words = 4 * Math.ceil(length / 16);
      readBytes.fill(0, length, 4 * words);
      addWords(sum, read, words);
    }
    const chunk = sumBytes.subarray(0, Math.min(chunkBytes, bytes - at));
    crc = kernel.crc32c(chunk, 0, chunk.length, crc);
    take(chunk, at);
  }
  return crc;
}

/**
 * `count` is a multiple of 4. Not a BigInt64Array: V8 compiles that loop well only at times, and
 * otherwise allocates for each word, which takes 30 times as long.
 */
function addWords(sum: Int32Array, words: Int32Array, count: number): void {
  for (let i = 0; i < count; i += 4) {
    sum[i] = (sum[i] as number) ^ (words[i] as number);
    sum[i + 1] = (sum[i + 1] as number) ^ (words[i + 1] as number);
    sum[i + 2] = (sum[i + 2] as number) ^ (words[i + 2] as number);
    sum[i + 3] = (sum[i + 3] as number) ^ (words[i + 3] as number);
  }
}
