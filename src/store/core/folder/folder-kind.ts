/**
 * Classifies a folder by the names in it, without opening a file. folder-doors.ts says which kinds
 * each caller accepts.
 *
 *   identity      of a store or a node; written last, so its presence says that creation has ended
 *   superblock    the node's promises (wal)
 *   log/          segments (wal)
 *   snapshots/    snapshots of the state (wal)
 *   state/        the applied state, LevelDB (state); `state.1`, ... after it had no space
 *   aside/        damaged files, kept for inspection
 *   lock/         one process at a time (folder-lock.ts)
 *   node          of a cluster's node: its name, and its copy of the cluster's directory
 *   member        in place of `node`, until the node is migrated (migrations.ts)
 *   shards/       of a node: `group-<g>/` has the state and the snapshots of each replica
 *   lost/         of a node: its former files, after it rejoined without them
 *   cluster       of a store with replicas, beside `node-<n>/` for each of its nodes
 *   .themis-new/  of a restore into this folder, which brings `identity` or `cluster` last
 */
import { codeOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { eventFileName } from '../../../runtime/events/index.ts';
import { type FileSystem, isIgnoredName } from '../../../runtime/io/index.ts';

export const identityName = 'identity';
export const nodeFileName = 'node';
export const memberName = 'member';
export const clusterName = 'cluster';
export const lostName = 'lost';
/** Temporary folder of a state that is being copied or rebuilt. */
export const stateCopyingName = 'state.copying';
export const workName = '.themis-new';
/** A node's log of administrative calls; full files get a number. It may precede the identity. */
export const auditFileName = 'audit.log';
export const subfolders = ['log', 'snapshots', 'state', 'aside', 'lock'] as const;

/** The entries at the top of a store's or a node's folder that are valid only with its identity. */
const dataNames = [
  /^(?:identity|superblock|devices|ends|scrub|objectives|member)(?:\.partial)?$/,
  /^(?:log|snapshots|aside|shards|device-\d+)$/,
  /^state(?:\.(?:\d+|copying|doubt))?$/,
];
/** The command line's settings of a node. Its temporary file has a longer name. */
const settingsName = 'settings.json';

export type FolderKind =
  /** A system call failed. */
  | { readonly kind: 'unreadable'; readonly error: unknown }
  | { readonly kind: 'missing' | 'not a folder' }
  /** Has at most a lock, empty subfolders, and files of the operating system. */
  | { readonly kind: 'empty' }
  /** `name` is not a file of Themis. */
  | { readonly kind: 'foreign'; readonly name: string }
  /** A backup or a restore is to be renamed to this path, or to be moved into it. */
  | { readonly kind: 'unfinished copy' }
  /** Has no data, but `name` is left from an interrupted creation of that form, or a rejoin. */
  | { readonly kind: 'partial store' | 'partial replicas'; readonly name: string }
  | { readonly kind: 'store' | 'replicas' }
  /** A plain store that also has entries of a store with replicas. */
  | { readonly kind: 'store and replicas'; readonly strays: readonly string[] }
  /** `new node`: it has its file `node`, and no data yet. */
  | { readonly kind: 'new node' | 'node' | 'node of format 1' | 'node without its file' }
  /** `name` holds data. */
  | { readonly kind: 'store without identity' | 'node without identity'; readonly name: string };

/** A listed folder. */
interface FolderListing {
  readonly fileSystem: FileSystem;
  readonly path: string;
  readonly names: readonly string[];
}

export function inspectFolder(fileSystem: FileSystem, path: string): FolderKind {
  try {
    const found = fileSystem.stat(path);
    if (found === null)
      return { kind: isCopyBegun(fileSystem, path) ? 'unfinished copy' : 'missing' };
    if (found.kind !== 'directory') return { kind: 'not a folder' };
    return classify({ fileSystem, path, names: fileSystem.list(path) });
  } catch (error) {
    if (codeOf(error) === undefined) throw error;
    return { kind: 'unreadable', error };
  }
}

/** The first rule that applies decides, so a node stays one whatever lies beside its files. */
function classify(folder: FolderListing): FolderKind {
  if (isBeingFilled(folder.names)) return { kind: 'unfinished copy' };
  const hasIdentity = folder.names.includes(identityName);
  const node = nodeKindOf(folder);
  if (node === null && holdsReplicas(folder)) {
    const strays = folder.names.filter((name) => name === clusterName || isNodeName(name));
    return hasIdentity ? { kind: 'store and replicas', strays } : { kind: 'replicas' };
  }
  if (node === null && !hasIdentity && isCopyBegun(folder.fileSystem, folder.path)) {
    return { kind: 'unfinished copy' };
  }
  const namesake = namesakeIn(folder);
  if (namesake !== undefined) return { kind: 'foreign', name: namesake };
  return hasIdentity ? { kind: node ?? 'store' } : classifyWithoutIdentity(folder, node !== null);
}

/** Whether a restore into the folder with these entries has begun, and has not completed a store. */
export function isBeingFilled(names: readonly string[]): boolean {
  return names.includes(workName) && !names.some(completesStore);
}

export function completesStore(name: string): boolean {
  return name === identityName || name === clusterName;
}

function nodeKindOf(folder: FolderListing) {
  if (entryOf(folder, nodeFileName)?.kind === 'file') return 'node';
  if (entryOf(folder, memberName)?.kind === 'file') return 'node of format 1';
  if (entryOf(folder, 'shards')?.kind !== 'directory') return null;
  const shards = folder.fileSystem.list(`${folder.path}/shards`);
  return shards.some((name) => /^group-\d+$/.test(name)) ? 'node without its file' : null;
}

/** Empty folders `node-<n>` do not count: users link them to drives before the first open. */
function holdsReplicas(folder: FolderListing): boolean {
  const isUsedNode = (name: string): boolean => isNodeName(name) && !isEmptyIn(folder, name);
  return folder.names.includes(clusterName) || folder.names.some(isUsedNode);
}

function isCopyBegun(fileSystem: FileSystem, path: string): boolean {
  try {
    return fileSystem.stat(`${workFolderOf(path)}/store`) !== null;
  } catch (error) {
    // No copy can have worked there, as when the longer name is too long.
    if (isUnusablePath(error)) return false;
    throw error;
  }
}

/** An entry of another program that has one of the names of Themis. */
function namesakeIn(folder: FolderListing): string | undefined {
  const kindOf = (name: string) => entryOf(folder, name)?.kind;
  // Among the other files of a store, a file of the wrong length is damaged, not foreign.
  const isUsed =
    kindOf('log') === 'directory' ||
    kindOf('lock') === 'directory' ||
    kindOf('superblock') !== undefined;
  const isForeignFile = (name: string): boolean => {
    const entry = entryOf(folder, name);
    if (entry === null) return false;
    if (entry.kind !== 'file') return name === identityName || kindOf(identityName) === undefined;
    return !isUsed && (entry.bytes === 0 || entry.bytes % limits.blockBytes !== 0);
  };
  return (
    [identityName, nodeFileName].find(isForeignFile) ??
    subfolders.find((name) => !isUsed && kindOf(name) === 'file')
  );
}

/** Data must not get a new identity, which would make it foreign for good. */
function classifyWithoutIdentity(folder: FolderListing, isNode: boolean): FolderKind {
  const { names } = folder;
  const unknown = unknownNameIn(folder);
  const leftovers = names.filter((name) => {
    // Ignored entries are never read: `lost+found` is for root only.
    if (name === 'lock' || isIgnoredName(name)) return false;
    return !(isNameOfNewFolder(name) && isEmptyIn(folder, name));
  });
  const isOfNode = [nodeFileName, 'shards', 'log'].every((name) => names.includes(name));
  if (unknown !== undefined && !names.includes('superblock') && !isOfNode) {
    const stranger = leftovers.find((one) => one !== `${clusterName}.partial` && !isNodeName(one));
    return { kind: stranger === undefined ? 'partial replicas' : 'foreign', name: unknown };
  }
  const filled = subfolders.find((name) => {
    return name !== 'lock' && leftovers.includes(name) && entryOf(folder, name) !== null;
  });
  const data = names.includes('superblock') ? 'superblock' : (filled ?? unknown);
  if (data !== undefined) {
    return { kind: isNode ? 'node without identity' : 'store without identity', name: data };
  }
  if (isNode) return { kind: 'new node' };
  const [name] = leftovers;
  return name === undefined ? { kind: 'empty' } : { kind: 'partial store', name };
}

/** An entry that neither the creation of a store nor the rejoin of a node leaves behind. */
function unknownNameIn(folder: FolderListing): string | undefined {
  const hasLock = folder.names.includes('lock');
  const hasRejoined = hasLock && folder.names.includes(lostName);
  return folder.names.find((name) => {
    // A node would replace this file, and writes its own only under the lock.
    if (name === eventFileName) return !hasLock;
    // After a rejoin, two kinds of entry are expected: the user's files, and empty data folders.
    const isLeftByRejoin = hasRejoined && (!isNameOfData(name) || isEmptyIn(folder, name));
    return !isNameOfNewFolder(name) && !isLeftByRejoin;
  });
}

/** Null also for a dangling link. */
function entryOf({ fileSystem, path, names }: FolderListing, name: string) {
  return names.includes(name) ? fileSystem.stat(`${path}/${name}`) : null;
}

function isEmptyIn({ fileSystem, path }: FolderListing, name: string): boolean {
  return isEmptyFolder(fileSystem, `${path}/${name}`);
}

/** False for a file. A mount point with its `lost+found` counts as empty. */
export function isEmptyFolder(fileSystem: FileSystem, path: string): boolean {
  return fileSystem.stat(path)?.kind === 'directory' && fileSystem.list(path).every(isIgnoredName);
}

/** Whether a folder may hold this entry before it has an identity. */
export function isNameOfNewFolder(name: string): boolean {
  const known: readonly string[] = [
    ...subfolders,
    `${identityName}.partial`,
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

export function isNodeName(name: string): boolean {
  return /^node-\d$/.test(name);
}

/** The folder in which a backup or a restore writes its copy, before the rename to `folder`. */
export function workFolderOf(folder: string): string {
  return folder + workName;
}

/** Whether a system error is about the path or its permissions, and not about the drive. */
export function isUnusablePath(error: unknown): boolean {
  const codes = ['EACCES', 'EPERM', 'EROFS', 'ENOTDIR', 'EISDIR', 'ENAMETOOLONG', 'ELOOP'];
  return codes.includes(codeOf(error) ?? '');
}
