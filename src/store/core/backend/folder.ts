/**
 * The data folder: whose it is, and what belongs into it.
 *
 *   identity      this file; written last, so its presence says that the folder is complete
 *   superblock    what the node has promised (wal)
 *   log/          segments (wal)
 *   snapshots/    snapshots of the state (wal)
 *   state/        the applied state, LevelDB (state); `state.1`, ... after it had no space
 *   aside/        what was damaged, kept for people to look at
 *   lock/         one process at a time (folder-lock.ts)
 *   lost/         only of a cluster's node: what was left when it began anew (lost-nodes.ts)
 *
 * `identity` is one 4 KiB block, twice. Only its version ever changes, which is that of the folder:
 *
 *   offset  size  field
 *        0     8  magic            "THEMISID"
 *        8     4  format version   2: tables have parity, and snapshots may be links; 1 is raised
 *       12     4  checksum         algorithm: 1 = CRC32C
 *       16    16  clusterId        random
 *       32    16  nodeId           random
 *       48     8  createdMs        wall clock, for people
 *       56  4036  zero
 *     4092     4  CRC32C of bytes [0, 4092)
 *
 * All integers are little-endian. It is written as `identity.partial`, synced and renamed, so a
 * crash leaves none or a whole one; a damaged copy is repaired from the other.
 *
 *   what is there                             what happens
 *   nothing, or an empty folder               created
 *   subfolders without data, no identity      a creation that was interrupted: completed
 *   an identity                               opened; missing subfolders are made again
 *   data, but no identity                     refused: with another identity, data is foreign
 *   other files, but no identity              refused: not a Themis folder, unless it has `lost/`
 */

import {
  bufferOf,
  codeOf,
  isZero,
  messageOf,
  readU64,
  ThemisError,
  viewOf,
  writeU64,
} from '../../../runtime/base/index.js';
import { limits, type ValidatedOptions } from '../../../runtime/config/index.js';
import { eventFileName } from '../../../runtime/events/index.js';
import {
  deadLink,
  type FileHandle,
  type FileSystem,
  isIgnoredName,
  makeFolder,
  makeWithParents,
  parentOf,
  readDamaged,
  readSmallFile,
  writeWhole,
} from '../../../runtime/io/index.js';
import {
  type BlockFormat,
  checkSeal,
  type Kernel,
  sealBlock,
} from '../../../runtime/kernel/index.js';
import { type Identity, identityBytes, releaseReserve } from '../../../storage/wal/index.js';
import type { Backend } from './backend.js';

const format: BlockFormat = { magic: 'THEMISID', version: 2 };
const firstFormat: BlockFormat = { ...format, version: 1 };
const fieldsEnd = 56;
const crcOffset = limits.blockBytes - 4;
const copies = 2;

const subfolders = ['log', 'snapshots', 'state', 'aside', 'lock'] as const;
export const identityName = 'identity';
/** Holds the former files of a node that rejoined without them (lost-nodes.ts). */
export const lostName = 'lost';
/** A node's name, and its copy of the cluster's directory (node-folder.ts). */
export const nodeFileName = 'node';
/** A node's administrative calls; full files get a number. It may be older than the identity. */
export const auditFileName = 'audit.log';
/** For a node's folder that lacks a file which says whose data it holds. */
export const rejoinAdvice =
  'If its cluster has other nodes, start the node on an empty folder with their addresses in ' +
  'peers (--peers): it gets its data from them. A node that ran alone has the only copy: keep ' +
  'the folder, and restore a backup.';
/** All that a store or a node keeps at the top of its folder, and that belongs to its identity. */
const dataNames = [
  /^(?:identity|superblock|devices|ends|scrub|objectives|member)(?:\.partial)?$/,
  /^(?:log|snapshots|aside|shards|device-\d+)$/,
  /^state(?:\.(?:\d+|copying|doubt))?$/,
];
const partialName = 'identity.partial';
/** Of whoever runs the process; also while it is written, under a longer name. */
const settingsName = 'settings.json';

type FolderPorts = Pick<Backend, 'fileSystem' | 'clock' | 'random' | 'kernel'>;
type FolderOptions = Pick<ValidatedOptions, 'location' | 'createIfMissing' | 'errorIfExists'>;

export interface Folder extends Identity {
  readonly createdMs: number;
  /** True when this call created it. */
  readonly isNew: boolean;
  /** Copies of the identity that were damaged and were written again. */
  readonly repaired: number;
}

/**
 * Checks that the folder can be opened, or creates it with its subfolders, but not its identity:
 * what has to be done before it can be locked. Changes nothing when it is called again.
 *
 * Throws THEMIS_FOLDER_INVALID when it is not a folder, not writable, not Themis's, missing without
 * `createIfMissing`, or there with `errorIfExists`.
 */
export function prepareFolder({ fileSystem }: FolderPorts, options: FolderOptions): void {
  const { location } = options;
  const found = writable(location, () => fileSystem.stat(location));
  if (found !== null && found.kind !== 'directory') {
    throw invalid(location, 'is not a folder. Choose another location.');
  }
  const names = found === null ? [] : writable(location, () => fileSystem.list(location));
  refuseDeadLinks(fileSystem, location, names);
  refuseNamesakes(fileSystem, location);
  const exists = names.includes(identityName);
  if (exists && options.errorIfExists) {
    throw invalid(location, 'already exists, and errorIfExists is true. Choose another location.');
  }
  if (!exists) {
    refuseData(fileSystem, location, names);
    if (!options.createIfMissing) {
      const advice = 'Check the location, or set it to true to create a database there.';
      throw invalid(
        location,
        `does not exist as a database, and createIfMissing is false. ${advice}`,
      );
    }
  }
  writable(location, () => makeFolders(fileSystem, location, names));
  if (exists) requireWritable(fileSystem, location, identityName);
}

/** Throws THEMIS_FOLDER_INVALID, with the way out, when a file of the folder can only be read. */
export function requireWritable(fileSystem: FileSystem, location: string, name: string): void {
  const path = `${location}/${name}`;
  writable(location, () => fileSystem.open(path, { access: 'read-write' }).close());
}

/**
 * Reads the identity of the folder, or gives it one; prepares it first. On a full disk it gives up
 * what the log keeps in reserve: an open writes. The caller holds the lock, so that two processes
 * cannot both create the folder.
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
  const file = fileSystem.open(path, { access: 'read' });
  try {
    return copiesIn(file, path, kernel).find((identity) => identity !== null) ?? null;
  } finally {
    file.close();
  }
}

/** Whether an open that writes would raise the folder's version. Verifies nothing. */
export function hasOlderVersion(fileSystem: FileSystem, location: string): boolean {
  const path = `${location}/${identityName}`;
  const bytes = fileSystem.stat(path)?.kind === 'file' ? readSmallFile(fileSystem, path) : null;
  return bytes?.length === copies * limits.blockBytes && bytes.readUInt32LE(8) < format.version;
}

/** A folder may hold this before it has an identity. */
export function isNameOfNewFolder(name: string): boolean {
  const known: readonly string[] = [
    ...subfolders,
    partialName,
    nodeFileName,
    `${nodeFileName}.partial`,
    'superblock',
    lostName,
    eventFileName,
    `${eventFileName}.partial`,
  ];
  const isOwn = [settingsName, auditFileName].some((start) => name.startsWith(start));
  return isOwn || known.includes(name) || isIgnoredName(name);
}

export function isNameOfData(name: string): boolean {
  return dataNames.some((pattern) => pattern.test(name));
}

/** False for a file. A mount point with its `lost+found` counts as empty. */
export function isEmptyFolder(fileSystem: FileSystem, path: string): boolean {
  return fileSystem.stat(path)?.kind === 'directory' && fileSystem.list(path).every(isIgnoredName);
}

function refuseDeadLinks(fileSystem: FileSystem, location: string, names: readonly string[]): void {
  for (const name of ['log', 'shards', 'snapshots']) {
    const path = `${location}/${name}`;
    if (!names.includes(name) || writable(location, () => fileSystem.stat(path)) !== null) continue;
    throw deadLink(path);
  }
}

/** Refuses files of others that have one of our names, before anything is made beside them. */
export function refuseNamesakes(fileSystem: FileSystem, location: string): void {
  const found = (name: string) => writable(location, () => fileSystem.stat(`${location}/${name}`));
  // Among the other files of a store, one of the wrong length is damaged, and has other advice.
  const isFolder = (name: string): boolean => found(name)?.kind === 'directory';
  const isUsed = isFolder('log') || isFolder('lock') || found('superblock') !== null;
  const isForeignFile = (name: string): boolean => {
    const entry = found(name);
    if (entry === null) return false;
    if (entry.kind !== 'file') return name === identityName || found(identityName) === null;
    return !isUsed && (entry.bytes === 0 || entry.bytes % limits.blockBytes !== 0);
  };
  const name =
    [identityName, nodeFileName].find(isForeignFile) ??
    subfolders.find((one) => !isUsed && found(one)?.kind === 'file');
  if (name !== undefined) throw notOurs(location, name);
}

function notOurs(location: string, name: string): ThemisError {
  const advice = 'Choose an empty folder, or one that Themis created.';
  return invalid(location, `holds ${name}, but no Themis database. ${advice}`);
}

/** Refuses a folder without identity that holds anything but the remains of its creation. */
function refuseData(fileSystem: FileSystem, location: string, names: readonly string[]): void {
  // A rejoin leaves the files of others, and emptied folders on other drives.
  const hasRejoined = names.includes(lostName) && names.includes('lock');
  const isLeft = (name: string): boolean =>
    hasRejoined && (!isNameOfData(name) || isEmptyFolder(fileSystem, `${location}/${name}`));
  // A node would replace this file, and writes its own only under the lock.
  const isForeign = (name: string): boolean => name === eventFileName && !names.includes('lock');
  const unknown = names.find(
    (name) => isForeign(name) || (!isNameOfNewFolder(name) && !isLeft(name)),
  );
  const isOfNode = [nodeFileName, 'shards', 'log'].every((name) => names.includes(name));
  if (unknown !== undefined && !names.includes('superblock') && !isOfNode) {
    throw notOurs(location, unknown);
  }
  const filled = ['log', 'snapshots', 'state', 'aside'].find(
    (name) => names.includes(name) && !fileSystem.list(`${location}/${name}`).every(isIgnoredName),
  );
  const data = names.includes('superblock') ? 'superblock' : (filled ?? unknown);
  if (data === undefined) return;
  const advice = names.includes(nodeFileName)
    ? rejoinAdvice
    : 'Restore that file from a backup; a new one would make the data foreign.';
  throw invalid(
    location,
    `holds data (${data}), but the file ${identityName} is missing. ${advice}`,
  );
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
  const partial = `${location}/${partialName}`;
  writable(location, () => {
    if (fileSystem.stat(partial) !== null) fileSystem.unlink(partial);
    const file = fileSystem.open(partial, { access: 'read-write', create: true });
    try {
      for (let copy = 0; copy < copies; copy++) {
        writeWhole(file, block, block.length, copy * block.length);
      }
      file.sync();
    } finally {
      file.close();
    }
    fileSystem.rename(partial, `${location}/${identityName}`);
    fileSystem.syncDirectory(location);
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
  const file = fileSystem.open(path, { access: 'read-write' });
  try {
    const found = copiesIn(file, path, kernel);
    const good = found.find((identity) => identity !== null);
    if (good === undefined || good === null) {
      throw invalid(path, 'is damaged in both copies. Restore this file from a backup.');
    }
    const block = encode(kernel, good);
    const equal = found.every(
      (identity) => identity === null || bufferOf(encode(kernel, identity)).equals(block),
    );
    if (!equal) throw invalid(path, 'holds two identities. Restore this file from a backup.');
    const damaged = [...found.keys()].filter((copy) => found[copy] === null);
    const older = [...found.keys()].filter((copy) => found[copy]?.isOlder === true);
    // One after the other, so that a crash leaves a whole copy. One of the new version is enough
    // for an older Themis to refuse the folder.
    for (const copy of [...damaged, ...older]) {
      writeWhole(file, block, block.length, copy * block.length);
      file.sync();
    }
    const { clusterId, nodeId, createdMs } = good;
    return { clusterId, nodeId, createdMs, isNew: false, repaired: damaged.length };
  } finally {
    file.close();
  }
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
function decode(
  path: string,
  kernel: Kernel,
  block: Uint8Array,
): (StoredIdentity & { readonly isOlder: boolean }) | null {
  const seal = checkSeal(kernel, block, format);
  if (seal.kind === 'newer') {
    throw new ThemisError(
      'THEMIS_FORMAT_NEWER',
      `${path} has format ${seal.version}; this Themis reads up to ${format.version}. ` +
        'Open the folder with the newer Themis.',
    );
  }
  const isOlder = seal.kind === 'bad';
  if (isOlder && checkSeal(kernel, block, firstFormat).kind !== 'sound') return null;
  if (!isZero(block.subarray(fieldsEnd, crcOffset))) return null;
  const view = viewOf(block);
  return {
    clusterId: block.slice(16, 16 + identityBytes),
    nodeId: block.slice(32, 32 + identityBytes),
    createdMs: readU64(view, 48),
    isOlder,
  };
}

/** The system's errors that say that this place cannot be used, in words; others as they are. */
const unusable: ReadonlySet<string | undefined> = new Set([
  'EACCES',
  'EPERM',
  'EROFS',
  'ENOTDIR',
  'EISDIR',
  'ENAMETOOLONG',
  'ELOOP',
]);

function writable<T>(location: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!unusable.has(codeOf(error))) throw error;
    const advice =
      codeOf(error) === 'EROFS'
        ? 'Mount the disk for writing, or open the store with readOnly: true.'
        : 'Check its permissions and owner; readOnly: true needs no permission to write.';
    throw invalid(location, `cannot be used (${messageOf(error)}). ${advice}`, error);
  }
}

function invalid(path: string, what: string, cause?: unknown): ThemisError {
  return new ThemisError('THEMIS_FOLDER_INVALID', `${path} ${what}`, cause);
}
