/**
 * Keeps gets right without the addon, where LevelDB may separate the versions of a key
 * (table-borders.ts), and where tables of an unknown writer may have them separated.
 *
 *   before an open   stale keys are written again, into a log of LevelDB. The new version is the
 *                    first that a get finds, and replaces all others on its way down
 *   while open       a separation fails all reads with THEMIS_STATE_CORRUPT: the state is rebuilt
 *
 * The file `ORDER` in the state's folder spares the next open the search, as a sealed block:
 *
 *   offset  size  field
 *        0     8  magic      "THEMISOR"
 *        8     4  version    1
 *       12     4  checksum   1 = CRC32C
 *       16     8  manifest   number of the MANIFEST that began without a stale key; 0 for none
 *       24     8  sequence   keys that are split up to this write were written again
 *       32     4  CRC32C of everything before
 *
 * Every open of LevelDB begins a new MANIFEST, so the file expires when another program opens the
 * folder. It is not synced: if it is lost or torn, the search is repeated.
 */
import { compareKeys, keyAfter, latin1 } from '../../runtime/base/index.ts';
import { withFile } from '../../runtime/io/index.ts';
import type { BlockFormat } from '../../runtime/kernel/index.ts';
import { checkLog, LogFileWriter } from './leveldb-log.ts';
import { decodeWrite, encodeWrite } from './leveldb-sequence.ts';
import type { TableEntry } from './leveldb-table.ts';
import { manifestName } from './leveldb-unused.ts';
import type { LevelDbVersion, LiveTable } from './leveldb-version.ts';
import { SortedRunCursor, sortedRuns } from './sorted-run-cursor.ts';
import { type FolderFiles, readStateNote, writeStateNote } from './state-note.ts';
import { TableBorders } from './table-borders.ts';

interface OrderNote {
  readonly manifest: number;
  readonly sequence: number;
}

const format: BlockFormat = { magic: 'THEMISOR', version: 1 };

/** For a closed folder whose files are verified. Returns why it must be rebuilt instead, or null. */
export function rewriteStaleKeys(folder: string, files: FolderFiles): string | null {
  const note = readNote(folder, files);
  const manifest = currentManifest(folder, files);
  const isChecked = note.manifest === manifest.number;
  return withFile(files.fileSystem, manifest.path, { access: 'read' }, (file) => {
    const borders = new TableBorders(file, files.kernel, isChecked ? note.sequence : 0);
    const failure = borders.update();
    // The snapshots of a checked folder predate the failure. Those of another may share it.
    if (isChecked && (failure !== null || borders.splitKeys.length === 0)) return failure;
    const sequence = writeLog(folder, borders, files);
    writeNote(folder, { manifest: 0, sequence }, files);
    return null;
  });
}

/** For a folder that LevelDB has just opened, and that is new or has passed `rewriteStaleKeys`. */
export function watchBorders(folder: string, files: FolderFiles): TableBorders {
  const { sequence, manifest: noted } = readNote(folder, files);
  const { number: manifest, path } = currentManifest(folder, files);
  if (noted !== manifest) writeNote(folder, { manifest, sequence }, files);
  const file = files.fileSystem.open(path, { access: 'read' });
  return new TableBorders(file, files.kernel, sequence);
}

/** Returns the sequence number of the last write before the new log, which may not be needed. */
function writeLog(folder: string, borders: TableBorders, files: FolderFiles): number {
  const { fileSystem, kernel } = files;
  const { version, splitKeys } = borders;
  const logged = readLogs(folder, version, files);
  const partial = `${folder}/ORDER.partial`;
  if (fileSystem.stat(partial) !== null) fileSystem.unlink(partial);
  let log: LogFileWriter | null = null;
  try {
    let { sequence } = logged;
    for (const entry of staleKeys(folder, version.liveTables, splitKeys, files)) {
      if (logged.keys.has(latin1(entry.key))) continue;
      log ??= new LogFileWriter(fileSystem, partial, kernel);
      log.append(encodeWrite({ ...entry, sequence: ++sequence }));
    }
    log?.file.sync();
  } finally {
    log?.file.close();
  }
  if (log !== null) {
    const number = fileSystem
      .list(folder)
      .reduce((most, name) => Math.max(most, numberIn(name)), 0);
    fileSystem.rename(partial, `${folder}/${String(number + 1).padStart(6, '0')}.log`);
    fileSystem.syncDirectory(folder);
  }
  return logged.sequence;
}

/** The keys in the logs that LevelDB will replay, which are newer than all tables. */
function readLogs(folder: string, version: LevelDbVersion, { fileSystem, kernel }: FolderFiles) {
  const logged = { keys: new Set<string>(), sequence: version.lastSequence ?? 0 };
  for (const name of fileSystem.list(folder)) {
    if (!/^\d+\.log$/.test(name) || numberIn(name) < (version.logNumber ?? 0)) continue;
    withFile(fileSystem, `${folder}/${name}`, { access: 'read' }, (file) =>
      checkLog(file, kernel, (record) => {
        for (const { key, sequence } of decodeWrite(record)) {
          logged.keys.add(latin1(key));
          logged.sequence = Math.max(logged.sequence, sequence);
        }
      }),
    );
  }
  return logged;
}

function numberIn(name: string): number {
  return Number(/\d+/.exec(name)?.[0] ?? 0);
}

function currentManifest(folder: string, { fileSystem }: FolderFiles) {
  const name = manifestName(fileSystem, folder) ?? 'MANIFEST';
  return { number: numberIn(name), path: `${folder}/${name}` };
}

function readNote(folder: string, files: FolderFiles): OrderNote {
  const [manifest = 0, sequence = 0] = readStateNote(`${folder}/ORDER`, format, files);
  return { manifest, sequence };
}

function writeNote(folder: string, { manifest, sequence }: OrderNote, files: FolderFiles): void {
  writeStateNote(`${folder}/ORDER`, format, [manifest, sequence], files);
}

/**
 * Finds the keys of a closed LevelDB folder that a get would read wrongly, now or after a
 * compaction of classic-level's LevelDB. The addon has its own search (native/leveldb/order.h).
 *
 * The newest version of each of `splitKeys`, and of each key that has an older version in a table
 * that a get reads first. Throws THEMIS_STATE_CORRUPT for a damaged table.
 */
function* staleKeys(
  folder: string,
  tables: readonly LiveTable[],
  splitKeys: readonly Uint8Array[],
  files: FolderFiles,
): Generator<TableEntry> {
  const runs = sortedRuns(tables).map((run) => new SortedRunCursor(folder, run, files));
  // The last run has most keys, and hides none.
  const upper = runs.slice(0, -1);
  try {
    let from: Uint8Array = new Uint8Array(0);
    for (let splits = 0; ;) {
      let split = splitKeys[splits];
      while (split !== undefined && compareKeys(split, from) < 0) split = splitKeys[++splits];
      let key = split;
      for (const run of upper) {
        const next = run.seek(from)?.key;
        if (next !== undefined && (key === undefined || compareKeys(next, key) < 0)) key = next;
      }
      if (key === undefined) return;
      const versions = versionsOf(key, runs);
      from = keyAfter(key);
      // A salvage has emptied the blocks of a split key.
      if (versions.length === 0) continue;
      const newest = versions.reduce((a, b) => (b.sequence > a.sequence ? b : a));
      if (key === split || newest !== versions[0]) yield newest;
    }
  } finally {
    for (const run of runs) run.close();
  }
}

/** The newest version in each run that has the key. */
function versionsOf(key: Uint8Array, runs: readonly SortedRunCursor[]): TableEntry[] {
  const versions: TableEntry[] = [];
  for (const run of runs) {
    const entry = run.seek(key);
    if (entry !== undefined && compareKeys(entry.key, key) === 0) versions.push(entry);
  }
  return versions;
}
