/**
 * Finds tables that LevelDB's MANIFEST does not list. LevelDB keeps them after a failure, and an
 * open deletes them only after writing a new table, for which they may leave no space.
 */
import { type FileSystem, readWhole, unlessRefused, withFile } from '../../runtime/io/index.ts';
import type { Kernel } from '../../runtime/kernel/index.ts';
import { checkLog } from './leveldb-log.ts';
import { LevelDbVersion, type LiveTable } from './leveldb-version.ts';

const currentBytesMax = 64;

export interface FolderTables {
  readonly live: readonly LiveTable[];
  /** Paths of tables that are being written, were abandoned, or are kept for a reader. */
  readonly unused: readonly string[];
  /** Paths of logs whose writes are all in tables. */
  readonly unusedLogs: readonly string[];
  /** LevelDB's sequence number of the newest write when the tables last changed. */
  readonly lastSequence: number;
  /** Live tables without a file. */
  readonly missing: readonly LiveTable[];
  /** False if a listed file is missing: a MANIFEST that lost its end looks like a crash. */
  readonly isComplete: boolean;
}

/** Null where there is no sound MANIFEST. */
export function tablesIn(
  fileSystem: FileSystem,
  path: string,
  kernel: Kernel,
): FolderTables | null {
  const read = () => {
    const name = manifestName(fileSystem, path);
    const version = name === undefined ? null : readVersion(fileSystem, `${path}/${name}`, kernel);
    return version && folderTables(path, version, fileSystem.list(path));
  };
  // The audit reports these as damage.
  return unlessRefused(read, 'ENOENT', 'EIO');
}

/** Compares a MANIFEST with the names in its folder. */
export function folderTables(
  path: string,
  version: LevelDbVersion,
  names: readonly string[],
): FolderTables {
  const live = version.liveTables;
  const numbers = new Set(live.map(({ number }) => number));
  const unused = names.flatMap((name) => {
    const number = /^(\d+)\.(?:ldb|sst)$/.exec(name)?.[1];
    return number === undefined || numbers.has(Number(number)) ? [] : `${path}/${name}`;
  });
  const present = new Set(names.map((name) => Number.parseInt(name, 10)));
  const missing = live.filter(({ number }) => !present.has(number));
  const hasLog = !version.logNumber || present.has(version.logNumber);
  const isFlushed = (name: string) => Number.parseInt(name, 10) < (version.logNumber ?? 0);
  const logs = names.filter((name) => /^\d+\.log$/.test(name) && isFlushed(name));
  const unusedLogs = logs.map((name) => `${path}/${name}`);
  const isComplete = hasLog && missing.length === 0;
  return { live, unused, unusedLogs, lastSequence: version.lastSequence ?? 0, missing, isComplete };
}

/** Deletes the unused tables. The LevelDB must be closed, or accept no more writes. */
export function removeUnusedTables(
  fileSystem: FileSystem,
  path: string,
  kernel: Kernel,
  tables = tablesIn(fileSystem, path, kernel),
): void {
  if (tables?.isComplete === true) for (const table of tables.unused) fileSystem.unlink(table);
}

/** Null for a damaged MANIFEST. Throws the system's errors. */
export function readVersion(
  fileSystem: FileSystem,
  path: string,
  kernel: Kernel,
): LevelDbVersion | null {
  const version = new LevelDbVersion();
  let isKnown = true;
  const verdict = withFile(fileSystem, path, { access: 'read' }, (manifest) =>
    checkLog(manifest, kernel, (record) => {
      isKnown &&= version.apply(record) === null;
    }),
  );
  return isKnown && verdict.kind !== 'damaged' && version.missing() === null ? version : null;
}

export function manifestName(fileSystem: FileSystem, path: string): string | undefined {
  return withFile(fileSystem, `${path}/CURRENT`, { access: 'read' }, (current) => {
    const bytes = Buffer.alloc(currentBytesMax);
    const length = readWhole(current, bytes, bytes.length, 0);
    return /^(MANIFEST-\d{6,})\n$/.exec(bytes.toString('latin1', 0, length))?.[1];
  });
}
