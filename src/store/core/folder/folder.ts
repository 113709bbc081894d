/**
 * Creates the folder of a store or a node (folder-kind.ts), and keeps its identity.
 *
 * `identity` is one 4 KiB block, twice. Only its version ever changes, which is that of the folder:
 *
 *   offset  size  field
 *        0     8  magic            "THEMISID"
 *        8     4  format version   2; 1 has the same fields, and is raised (migrations.ts)
 *       12     4  checksum         algorithm: 1 = CRC32C
 *       16    16  clusterId        random
 *       32    16  nodeId           random
 *       48     8  createdMs        wall clock, for people
 *       56  4036  zero
 *     4092     4  CRC32C of bytes [0, 4092)
 *
 * All integers are little-endian. It is written as `identity.partial`, synced and renamed, so a
 * crash leaves none or a whole one; a damaged copy is repaired from the other.
 */

import { bufferOf, isZero, readU64, viewOf, writeU64 } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  deadLink,
  type FileHandle,
  type FileSystem,
  makeFolder,
  makeWithParents,
  parentOf,
  type Runtime,
  readDamaged,
  withFile,
  writeWhole,
} from '../../../runtime/io/index.ts';
import {
  type BlockFormat,
  checkSeal,
  type Kernel,
  type LoadedKernel,
  sealBlock,
} from '../../../runtime/kernel/index.ts';
import { isSound, writeTwin } from '../../../storage/device/index.ts';
import { type Identity, identityBytes, releaseReserve } from '../../../storage/wal/index.ts';
import { checkFolderAt, type FolderFlags, invalidFolder, unusable } from './folder-doors.ts';
import { identityName, subfolders } from './folder-kind.ts';
import { migrateFolder } from './migrations.ts';

const format: BlockFormat = { magic: 'THEMISID', version: 2 };
const firstFormat: BlockFormat = { ...format, version: 1 };
const fieldsEnd = 56;
const crcOffset = limits.blockBytes - 4;
const copies = 2;

interface FolderPorts extends Pick<Runtime, 'clock' | 'random'> {
  readonly fileSystem: FileSystem;
  readonly kernel: LoadedKernel;
}
type FolderOptions = FolderFlags & { readonly location: string };

export interface Folder extends Identity {
  readonly createdMs: number;
  /** True when this call created it. */
  readonly isNew: boolean;
  /** Copies of the identity that were damaged and were written again. */
  readonly repaired: number;
}

/**
 * Makes a folder ready to be locked: creates it and its subfolders as far as they are missing, but
 * not its identity. Throws like `checkFolderAt`, and THEMIS_FOLDER_INVALID if it is not writable.
 */
export function prepareFolder({ fileSystem }: FolderPorts, options: FolderOptions): void {
  const { location } = options;
  const { kind } = checkFolderAt('files', fileSystem, location, options);
  const names = kind === 'missing' ? [] : writable(location, () => fileSystem.list(location));
  refuseDeadLinks(fileSystem, location, names);
  writable(location, () => makeFolders(fileSystem, location, names));
  if (names.includes(identityName)) requireWritable(fileSystem, location, identityName);
}

/** Throws THEMIS_FOLDER_INVALID, with the way out, when a file of the folder can only be read. */
export function requireWritable(fileSystem: FileSystem, location: string, name: string): void {
  const path = `${location}/${name}`;
  writable(location, () => fileSystem.open(path, { access: 'read-write' }).close());
}

/**
 * Prepares the folder, and reads its identity and migrates it, or gives it an identity. On a full
 * disk it gives up what the log keeps in reserve: an open writes. The caller holds the lock, so
 * that two processes cannot both create the folder.
 *
 * `clusterId`: of the cluster that a new folder belongs to; absent makes a cluster of its own.
 * Throws what prepareFolder throws, THEMIS_FORMAT_NEWER, THEMIS_FOLDER_INVALID when both copies of
 * the identity are damaged, and the system's errors.
 */
export function openFolder(
  ports: FolderPorts,
  options: FolderOptions,
  clusterId?: Uint8Array,
): Folder {
  const { fileSystem, kernel } = ports;
  prepareFolder(ports, options);
  const path = `${options.location}/${identityName}`;
  if (fileSystem.stat(path) === null) return create(ports, options.location, clusterId);
  const folder = writable(options.location, () => readIdentity(fileSystem, path, kernel.kernel));
  releaseReserve(fileSystem, options.location);
  writable(options.location, () => migrateFolder(fileSystem, options.location));
  return folder;
}

/** Null for a folder without a sound one. Writes nothing. */
export function identityIn(
  fileSystem: FileSystem,
  location: string,
  kernel: Kernel,
): Identity | null {
  const path = `${location}/${identityName}`;
  if (fileSystem.stat(path)?.kind !== 'file') return null;
  const read = (file: FileHandle) => copiesIn(file, path, kernel);
  const found = withFile(fileSystem, path, { access: 'read' }, read);
  return found.find((identity) => identity !== null) ?? null;
}

function refuseDeadLinks(fileSystem: FileSystem, location: string, names: readonly string[]): void {
  for (const name of ['log', 'shards', 'snapshots']) {
    const path = `${location}/${name}`;
    if (!names.includes(name) || writable(location, () => fileSystem.stat(path)) !== null) continue;
    throw deadLink(path);
  }
}

/** Makes the folder, those above it, and its subfolders, as far as they are missing. */
function makeFolders(fileSystem: FileSystem, location: string, names: readonly string[]): void {
  if (fileSystem.stat(location) === null) {
    makeWithParents(fileSystem, parentOf(location));
    makeFolder(fileSystem, location);
  }
  const missing = subfolders.filter((name) => !names.includes(name));
  for (const name of missing) makeFolder(fileSystem, `${location}/${name}`);
  // The names of a new folder are synced with its identity.
  if (missing.length > 0 && names.includes(identityName)) fileSystem.syncDirectory(location);
}

function create(
  { fileSystem, clock, random, kernel }: FolderPorts,
  location: string,
  given: Uint8Array | undefined,
): Folder {
  const clusterId = given ?? new Uint8Array(identityBytes);
  const nodeId = new Uint8Array(identityBytes);
  if (given === undefined) random.stream('cluster id').fill(clusterId);
  random.stream('node id').fill(nodeId);
  const identity = { clusterId, nodeId, createdMs: Math.floor(clock.wallMs()) };
  const block = encode(kernel.kernel, identity);
  writable(location, () => {
    writeTwin(fileSystem, `${location}/${identityName}`, block);
    // The process that made the folder may have been killed before this sync.
    fileSystem.syncDirectory(parentOf(location));
  });
  return { ...identity, isNew: true, repaired: 0 };
}

/** Null for a damaged copy. */
function copiesIn(file: FileHandle, path: string, kernel: Kernel) {
  return Array.from({ length: copies }, (_, copy) => {
    const block = new Uint8Array(limits.blockBytes);
    const whole = readDamaged(file, block, block.length, copy * block.length);
    return whole ? decode(path, kernel, block) : null;
  });
}

/** Opened for writing even when nothing is repaired: a folder that cannot be written is refused. */
function readIdentity(fileSystem: FileSystem, path: string, kernel: Kernel): Folder {
  return withFile(fileSystem, path, { access: 'read-write' }, (file) => {
    const found = copiesIn(file, path, kernel);
    const good = found.find((identity) => identity !== null);
    if (good === undefined || good === null) {
      throw invalidFolder(path, 'is damaged in both copies. Restore this file from a backup.');
    }
    const block = encode(kernel, good);
    const equal = found.every(
      (identity) => identity === null || bufferOf(encode(kernel, identity)).equals(block),
    );
    if (!equal) throw invalidFolder(path, 'holds two identities. Restore this file from a backup.');
    const damaged = [...found.keys()].filter((copy) => found[copy] === null);
    // One after the other, so that a crash leaves a whole copy.
    for (const copy of damaged) {
      writeWhole(file, block, block.length, copy * block.length);
      file.sync();
    }
    return { ...good, isNew: false, repaired: damaged.length };
  });
}

type StoredIdentity = Identity & { readonly createdMs: number };

function encode(kernel: Kernel, identity: StoredIdentity): Uint8Array {
  const block = new Uint8Array(limits.blockBytes);
  const view = viewOf(block);
  block.set(identity.clusterId, 16);
  block.set(identity.nodeId, 32);
  writeU64(view, 48, identity.createdMs);
  sealBlock(kernel, block, format);
  return block;
}

/** The identity in a copy, or null when the copy is damaged. Throws THEMIS_FORMAT_NEWER. */
function decode(path: string, kernel: Kernel, block: Uint8Array): StoredIdentity | null {
  const isCurrent = isSound(kernel, block, format, path);
  if (!isCurrent && checkSeal(kernel, block, firstFormat).kind !== 'sound') return null;
  if (!isZero(block.subarray(fieldsEnd, crcOffset))) return null;
  const view = viewOf(block);
  return {
    clusterId: block.slice(16, 16 + identityBytes),
    nodeId: block.slice(32, 32 + identityBytes),
    createdMs: readU64(view, 48),
  };
}

function writable<T>(location: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw unusable(location, error);
  }
}
