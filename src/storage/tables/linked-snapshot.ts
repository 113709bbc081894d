/**
 * A linked snapshot: the tables of the state at one index of the log, as hard links. It costs what
 * has changed since the one before, and takes space only for tables that compaction has replaced.
 *
 *   snapshots/<16 hex digits of index>-<serial>.linked/
 *     <number>.ldb      the tables, each with its own checksums and parity
 *     MANIFEST-000001   LevelDB's list of them, with its checksums
 *     <number>.parity   across tables (table-groups.ts); a replica has other nodes instead
 *     description       a sealed block (sealed-block.ts) of any length:
 *
 *   offset  size  field
 *        0     8  magic      "THEMISLS"
 *        8     4  version    1
 *       12     4  checksum   1 = CRC32C
 *       16    16  clusterId
 *       32    16  nodeId
 *       48        JSON       { "index": 7, "ballot": 2, "group": 1, "groups": [
 *                              { "tables": [{ "number": 5, "bytes": 900 }], "crc": 17 }] }
 *  end - 4     4  CRC32C of everything before
 *
 * The serial tells snapshots of one index apart. Nothing can be torn: the folder has the ending
 * `.partial` until all of it is synced, and again before it is removed.
 */
import { codeOf, ThemisError } from '../../runtime/base/index.ts';
import {
  type FileSystem,
  readWhole,
  unlessRefused,
  withFile,
  writeSmallFile,
} from '../../runtime/io/index.ts';
import { type BlockFormat, checkSeal, sealBlock } from '../../runtime/kernel/index.ts';
import { checkIdentity, type Identity, identityBytes } from '../wal/index.ts';
import { readVersion } from './leveldb-unused.ts';
import type { LiveTable } from './leveldb-version.ts';
import type { FolderFiles } from './state-note.ts';
import type { TableGroup } from './table-groups.ts';

const format: BlockFormat = { magic: 'THEMISLS', version: 1 };
const jsonAt = 48;
const crcBytes = 4;
const linkedName = /^[0-9a-f]{16}-(\d+)\.linked$/;

export const linkedManifest = 'MANIFEST-000001';

export interface LinkedDescription extends Identity {
  /** The tables hold everything up to this record, and nothing after. */
  readonly index: number;
  readonly ballot: number;
  readonly groups: readonly TableGroup[];
  /** Tells copies for other nodes apart, whose files have the same names. */
  readonly copyId?: number;
  /** Of a replica: a second copy of the shard's own records, as a RepairPage in base64. */
  readonly shardRecords?: string | undefined;
}

export interface LinkedSnapshot extends LinkedDescription {
  readonly path: string;
  readonly tables: readonly LiveTable[];
}

/** The linked snapshots of a data folder, sound or not; the newest first. */
export function linkedPaths(fileSystem: FileSystem, directory: string): string[] {
  const folder = `${directory}/snapshots`;
  const names = fileSystem.stat(folder) === null ? [] : fileSystem.list(folder);
  const linked = names.filter((name) => linkedName.test(name));
  return linked.sort((a, b) => serialOf(b) - serialOf(a)).map((name) => `${folder}/${name}`);
}

/** Whether a linked snapshot of this data folder was set aside as damaged. */
export function hasLinkedAside(fileSystem: FileSystem, directory: string): boolean {
  const folder = `${directory}/aside`;
  const names = fileSystem.stat(folder) === null ? [] : fileSystem.list(folder);
  return names.some((name) => linkedName.test(name));
}

export function nextLinkedPath(fileSystem: FileSystem, directory: string, index: number): string {
  const [newest] = linkedPaths(fileSystem, directory);
  const serial = newest === undefined ? 1 : serialOf(newest) + 1;
  return `${directory}/snapshots/${index.toString(16).padStart(16, '0')}-${serial}.linked`;
}

/** Path of the snapshot folder that is being created or removed; there is at most one. */
export function partialLinkedPath(directory: string): string {
  return `${directory}/snapshots/linked.partial`;
}

export function removeLinked(fileSystem: FileSystem, directory: string, path: string): void {
  const partial = partialLinkedPath(directory);
  fileSystem.removeTree(partial);
  // overlayfs renames no folder of a container's image. A crash then leaves a damaged snapshot.
  if (unlessRefused(() => fileSystem.rename(path, partial), 'EXDEV') === null) {
    fileSystem.removeTree(path);
  }
  fileSystem.syncDirectory(`${directory}/snapshots`);
  fileSystem.removeTree(partial);
}

export function writeDescription(
  path: string,
  { clusterId, nodeId, ...fields }: LinkedDescription,
  { fileSystem, kernel }: FolderFiles,
): void {
  const json = Buffer.from(JSON.stringify(fields));
  const block = Buffer.concat([Buffer.alloc(16), clusterId, nodeId, json, Buffer.alloc(crcBytes)]);
  sealBlock(kernel, block, format);
  writeSmallFile(fileSystem, `${path}/description`, block);
}

/**
 * Reads the description and the MANIFEST, and no table. Throws THEMIS_SNAPSHOT_CORRUPT,
 * THEMIS_FOLDER_FOREIGN and THEMIS_FORMAT_NEWER.
 */
export function readLinked(path: string, owner: Identity, files: FolderFiles): LinkedSnapshot {
  const block = readDescription(path, files.fileSystem);
  const seal = block.length > jsonAt ? checkSeal(files.kernel, block, format) : null;
  if (seal?.kind === 'newer') {
    const message = `${path} has format ${seal.version}; open it with the newer Themis.`;
    throw new ThemisError('THEMIS_FORMAT_NEWER', message);
  }
  if (seal?.kind !== 'sound') throw linkedCorrupt(path, 'its description');
  const description: LinkedDescription = {
    ...JSON.parse(block.toString('utf8', jsonAt, block.length - crcBytes)),
    clusterId: block.subarray(16, 16 + identityBytes),
    nodeId: block.subarray(32, 32 + identityBytes),
  };
  checkIdentity(path, description, owner);
  return { ...description, path, tables: linkedTables(path, files) };
}

function readDescription(path: string, fileSystem: FileSystem): Buffer {
  try {
    return withFile(fileSystem, `${path}/description`, { access: 'read' }, (file) => {
      const block = Buffer.alloc(file.size());
      return block.subarray(0, readWhole(file, block, block.length, 0));
    });
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' && codeOf(error) !== 'EIO') throw error;
    throw linkedCorrupt(path, 'its description', error);
  }
}

/** Throws THEMIS_SNAPSHOT_CORRUPT. */
export function linkedTables(path: string, { fileSystem, kernel }: FolderFiles): LiveTable[] {
  try {
    const version = readVersion(fileSystem, `${path}/${linkedManifest}`, kernel);
    if (version !== null) return version.liveTables;
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' && codeOf(error) !== 'EIO') throw error;
    throw linkedCorrupt(path, 'its MANIFEST', error);
  }
  throw linkedCorrupt(path, 'its MANIFEST');
}

export function linkedCorrupt(path: string, what: string, cause?: unknown): ThemisError {
  const message = `The snapshot ${path} is damaged: ${what}.`;
  return new ThemisError('THEMIS_SNAPSHOT_CORRUPT', message, cause);
}

function serialOf(path: string): number {
  return Number(linkedName.exec(path.slice(path.lastIndexOf('/') + 1))?.[1]);
}
