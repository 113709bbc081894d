/**
 * The folder of a cluster in one process, and whose its nodes' folders are.
 *
 *   cluster            this file: how many nodes and groups, and which incarnation each node has
 *   node-<n>/member    which node of which cluster lies there; written when the node is complete
 *   node-<n>/          a node's folder (folder.ts), with `shards/group-<g>/` for each state
 *
 * Both files are one 4 KiB block, written aside, synced and renamed:
 *
 *   offset  size  field
 *        0    16  magic ("THEMISCL" or "THEMISME"), format version 1, checksum algorithm
 *       16    16  clusterId
 *       32     1  cluster: 1 while it is being created, 2 after; member: the node's number
 *       33     1  nodes
 *       34     2  groups, the metadata shard included
 *       36     4  member: its incarnation; cluster: 1 while nodes take over (`isTakenOver`)
 *       40   4*n  cluster: incarnation of each node
 *       40  12*n  member: the newest start of each node that it heard of: incarnation (4), boot (8)
 *     4092     4  CRC32C of bytes [0, 4092)
 *
 * All integers are little-endian. A node whose folder is gone comes back as its next incarnation,
 * which is written here first: files of an older one are not used any more. What members remember
 * of each other's starts tells files that were put back to an older copy (node-boots.ts).
 */
import {
  bufferOf,
  codeOf,
  isThemisError,
  readU64,
  ThemisError,
  viewOf,
  writeU64,
} from '../base/index.js';
import { limits } from '../config/index.js';
import { type FileSystem, readDamaged, writeWhole } from '../io/index.js';
import { type BlockFormat, checkSeal, type Kernel, sealBlock } from '../kernel/index.js';
import type { NodeBoot } from '../metadata/index.js';
import type { Backend } from '../store/index.js';

const clusterFormat: BlockFormat = { magic: 'THEMISCL', version: 1 };
const memberFormat: BlockFormat = { magic: 'THEMISME', version: 1 };
export const clusterName = 'cluster';
/** Of the file that says which node of which cluster lies in a folder. */
export const memberName = 'member';
const states = { creating: 1, created: 2 } as const;
const heardOffset = 40;
const heardBytes = 12;

export interface ClusterManifest {
  readonly clusterId: Uint8Array;
  readonly state: keyof typeof states;
  readonly nodes: number;
  readonly groups: number;
  /** Of node 1, 2, ... */
  readonly incarnations: readonly number[];
  /**
   * A majority was given up, because the nodes that are left have all that was accepted. True until
   * they lead every group, so that an open that is interrupted in between is continued.
   */
  readonly isTakenOver: boolean;
}

export interface MemberFile {
  readonly clusterId: Uint8Array;
  readonly node: number;
  readonly incarnation: number;
  readonly nodes: number;
  readonly groups: number;
  /** The newest start of node 1, 2, ... that this one heard of; zeros for none. */
  readonly heard: readonly NodeBoot[];
}

export interface ClusterPorts {
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
}

export function portsOf({ fileSystem, kernel }: Pick<Backend, 'fileSystem' | 'kernel'>) {
  return { fileSystem, kernel: kernel.kernel };
}

export function nodeFolder(location: string, node: number): string {
  return `${location}/node-${node}`;
}

export function shardFolder(nodeDirectory: string, group: number): string {
  return `${nodeDirectory}/shards/group-${group}`;
}

/** Whether a cluster lies in this folder, as far as names tell. */
export function holdsCluster(fileSystem: FileSystem, location: string): boolean {
  if (fileSystem.stat(location)?.kind !== 'directory') return false;
  const names = fileSystem.list(location);
  if (names.includes(clusterName)) return true;
  return names.some(
    (name) => isNodeName(name) && !isEmptyFolder(fileSystem, `${location}/${name}`),
  );
}

export function isNodeName(name: string): boolean {
  return /^node-\d$/.test(name);
}

/** Whether a folder, or the drive that a link leads to, has nothing but what a file system makes. */
export function isEmptyFolder(fileSystem: FileSystem, path: string): boolean {
  if (fileSystem.stat(path)?.kind !== 'directory') return false;
  return fileSystem.list(path).every((name) => name === 'lost+found');
}

/** Null when there is none; THEMIS_FOLDER_INVALID when it is damaged and no member can tell. */
export function readCluster(ports: ClusterPorts, location: string): ClusterManifest | null {
  const block = readBlock(ports, `${location}/${clusterName}`, clusterFormat);
  if (block === null) return null;
  const view = viewOf(block);
  const nodes = view.getUint8(33);
  return {
    clusterId: block.slice(16, 32),
    state: view.getUint8(32) === states.created ? 'created' : 'creating',
    nodes,
    groups: view.getUint16(34, true),
    incarnations: Array.from({ length: nodes }, (_, i) => view.getUint32(40 + 4 * i, true)),
    isTakenOver: view.getUint32(36, true) === 1,
  };
}

export function writeCluster(
  ports: ClusterPorts,
  location: string,
  manifest: ClusterManifest,
): void {
  const block = new Uint8Array(limits.blockBytes);
  const view = viewOf(block);
  block.set(manifest.clusterId, 16);
  view.setUint8(32, states[manifest.state]);
  view.setUint8(33, manifest.nodes);
  view.setUint16(34, manifest.groups, true);
  view.setUint32(36, manifest.isTakenOver ? 1 : 0, true);
  for (const [i, incarnation] of manifest.incarnations.entries()) {
    view.setUint32(40 + 4 * i, incarnation, true);
  }
  writeBlock(ports, location, clusterName, block, clusterFormat);
}

/** The member file of a node's folder; null when there is none, or none that can be read. */
export function readMember(ports: ClusterPorts, nodeDirectory: string): MemberFile | null {
  const block = readBlock(ports, `${nodeDirectory}/${memberName}`, memberFormat);
  if (block === null) return null;
  const view = viewOf(block);
  const nodes = view.getUint8(33);
  return {
    clusterId: block.slice(16, 32),
    node: view.getUint8(32),
    nodes,
    groups: view.getUint16(34, true),
    incarnation: view.getUint32(36, true),
    heard: Array.from({ length: nodes }, (_, i) => {
      const at = heardOffset + heardBytes * i;
      return { incarnation: view.getUint32(at, true), boot: readU64(view, at + 4) };
    }),
  };
}

export function writeMember(ports: ClusterPorts, nodeDirectory: string, member: MemberFile): void {
  const block = new Uint8Array(limits.blockBytes);
  const view = viewOf(block);
  block.set(member.clusterId, 16);
  view.setUint8(32, member.node);
  view.setUint8(33, member.nodes);
  view.setUint16(34, member.groups, true);
  view.setUint32(36, member.incarnation, true);
  for (const [i, { incarnation, boot }] of member.heard.entries()) {
    view.setUint32(heardOffset + heardBytes * i, incarnation, true);
    writeU64(view, heardOffset + heardBytes * i + 4, boot);
  }
  writeBlock(ports, nodeDirectory, memberName, block, memberFormat);
}

/** The member files of node 1, 2, ...; null for those that are missing or damaged. */
export function readMembers(
  ports: ClusterPorts,
  location: string,
  nodes: number,
): (MemberFile | null)[] {
  return Array.from({ length: nodes }, (_, i) => {
    try {
      return readMember(ports, nodeFolder(location, i + 1));
    } catch (error) {
      // A drive that does not answer: whoever opens the node says so.
      if (isThemisError(error) || codeOf(error) === undefined) throw error;
      return null;
    }
  });
}

/** The cluster as its members know it, when the file `cluster` is lost; null without any. */
export function clusterOfMembers(members: readonly (MemberFile | null)[]): ClusterManifest | null {
  const known = members.find((member) => member !== null);
  if (known === undefined || known === null) return null;
  const { clusterId, nodes, groups } = known;
  const incarnations = new Array<number>(nodes).fill(1);
  return { clusterId, state: 'created', nodes, groups, incarnations, isTakenOver: false };
}

/** Throws THEMIS_FOLDER_FOREIGN when a folder is not the one of this node in this cluster. */
export function checkMember(
  path: string,
  member: MemberFile,
  manifest: ClusterManifest,
  node: number,
): void {
  if (!bufferOf(member.clusterId).equals(manifest.clusterId)) {
    const own = bufferOf(manifest.clusterId).toString('hex');
    const its = bufferOf(member.clusterId).toString('hex');
    throw foreign(`${path} belongs to cluster ${its}, not to ${own}`);
  }
  if (member.node !== node) throw foreign(`${path} is a copy of the folder of node ${member.node}`);
}

function foreign(what: string): ThemisError {
  const advice = 'Put its own folder back, or remove it: the node then joins anew.';
  return new ThemisError('THEMIS_FOLDER_FOREIGN', `${what}. ${advice}`);
}

/** Null when the file is missing or damaged; THEMIS_FORMAT_NEWER. */
export function readBlock(
  { fileSystem, kernel }: ClusterPorts,
  path: string,
  format: BlockFormat,
): Uint8Array | null {
  if (fileSystem.stat(path)?.kind !== 'file') return null;
  const file = fileSystem.open(path, { access: 'read' });
  try {
    const block = new Uint8Array(limits.blockBytes);
    if (!readDamaged(file, block, block.length, 0)) return null;
    const seal = checkSeal(kernel, block, format);
    if (seal.kind === 'sound') return block;
    if (seal.kind === 'bad') return null;
    const message = `${path} has format ${seal.version}; open it with the newer Themis.`;
    throw new ThemisError('THEMIS_FORMAT_NEWER', message);
  } finally {
    file.close();
  }
}

/** Seals a block and puts it in the place of the file, whole or not at all. */
export function writeBlock(
  { fileSystem: fs, kernel }: ClusterPorts,
  directory: string,
  name: string,
  block: Uint8Array,
  format: BlockFormat,
): void {
  sealBlock(kernel, block, format);
  const partial = `${directory}/${name}.partial`;
  if (fs.stat(partial) !== null) fs.unlink(partial);
  const file = fs.open(partial, { access: 'read-write', create: true });
  try {
    writeWhole(file, block, block.length, 0);
    file.sync();
  } finally {
    file.close();
  }
  fs.rename(partial, `${directory}/${name}`);
  fs.syncDirectory(directory);
}

/** The files of a cluster before any node is opened. */
export interface FoundCluster {
  readonly manifest: ClusterManifest;
  /** The file `member` of node 1, 2, ...; null where it is missing or damaged. */
  readonly members: readonly (MemberFile | null)[];
  /** The newest start of each node that anybody heard of. */
  readonly newest: readonly NodeBoot[];
  /** The file `cluster` is gone, and members say what was in it. */
  readonly isManifestLost: boolean;
}
