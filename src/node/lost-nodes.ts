/**
 * Nodes of a cluster whose folders cannot be used as they are: why not, where what is left of them
 * goes, and what is said when they are too many.
 */

import { isThemisError, messageOf, ThemisError } from '../base/index.js';
import { systemFailure } from '../io/index.js';
import { isOlderStart } from '../metadata/index.js';
import { lostName, nodeFileName } from '../store/index.js';
import { readSuperblock, superblockPath } from '../wal/index.js';
import {
  type ClusterPorts,
  checkMember,
  type FoundCluster,
  memberName,
  nodeFolder,
} from './cluster-folder.js';
import { type LogEnd, readLogEnds } from './log-ends.js';

const staying: ReadonlySet<string> = new Set([lostName, 'lost+found', 'lock', nodeFileName]);

export interface LostNode {
  readonly node: number;
  /** In words, for people. */
  readonly why: string;
}

/**
 * Why a node's folder is not the one that is expected, or null. Changes nothing but a
 * superblock's copies that a crash or damage left behind.
 * Throws THEMIS_FOLDER_FOREIGN, THEMIS_FORMAT_NEWER, and what isAway tells.
 */
export function whyLost(
  ports: ClusterPorts,
  location: string,
  { manifest, members, newest }: FoundCluster,
  node: number,
): string | null {
  const directory = nodeFolder(location, node);
  if (!isFolderThere(ports, location, node)) return 'its folder is missing';
  const member = members[node - 1] ?? null;
  if (member === null) return 'its file member is missing or damaged';
  checkMember(directory, member, manifest, node);
  const expected = newest[node - 1] ?? { incarnation: 1, boot: 0 };
  const { incarnation } = member;
  if (incarnation !== expected.incarnation) {
    return `its files are of incarnation ${incarnation}, and ${expected.incarnation} is the newest`;
  }
  const boot = lastBootOf(ports, directory);
  if (typeof boot === 'string') return boot;
  if (!isOlderStart({ incarnation, boot }, expected)) return null;
  return `its files are an older copy, of start ${boot}, and it has made start ${expected.boot}`;
}

/** Whether a node has a folder. Throws THEMIS_IO when it is a link that leads nowhere. */
export function isFolderThere(
  { fileSystem }: Pick<ClusterPorts, 'fileSystem'>,
  location: string,
  node: number,
): boolean {
  const directory = nodeFolder(location, node);
  if (fileSystem.stat(directory) !== null) return true;
  if (!fileSystem.list(location).some((name) => directory.endsWith(`/${name}`))) return false;
  const message = `${directory} is a link that leads nowhere. Is its drive mounted and its folder made?`;
  throw new ThemisError('THEMIS_IO', message);
}

/** The last start of the node as its superblock tells it, or why that cannot be told. */
export function lastBootOf(
  { fileSystem, kernel }: ClusterPorts,
  directory: string,
): number | string {
  try {
    const read = readSuperblock(fileSystem, superblockPath(directory), kernel);
    return read.kind === 'absent' ? 'its superblock is missing' : read.superblock.sequence;
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_SUPERBLOCK_CORRUPT')) throw error;
    return messageOf(error);
  }
}

/** Where the logs of lost nodes ended, by node and group, as far as their folders still say it. */
export function endsOf(
  ports: ClusterPorts,
  location: string,
  { newest, manifest: { clusterId } }: FoundCluster,
  lost: readonly LostNode[],
): Map<number, readonly LogEnd[]> {
  const found = new Map<number, readonly LogEnd[]>();
  for (const { node } of lost) {
    const boot = newest[node - 1];
    if (boot === undefined) continue;
    const ends = readLogEnds(ports, nodeFolder(location, node), { clusterId, node, ...boot });
    if (ends !== null) found.set(node, ends);
  }
  return found;
}

/**
 * Errors that mean: the folder of a node, or its drive, does not answer, or LevelDB does not open a
 * state that was just checked or rebuilt. The node takes no part until the next open, and what lies
 * there may be whole.
 */
export function isAway(error: unknown): boolean {
  const typed = systemFailure('', error);
  return (
    isThemisError(typed, 'THEMIS_IO') ||
    isThemisError(typed, 'THEMIS_LOG_FAILED') ||
    isThemisError(typed, 'THEMIS_STATE_CORRUPT') ||
    isThemisError(typed, 'THEMIS_DISK_FULL') ||
    isThemisError(typed, 'THEMIS_FOLDER_INVALID')
  );
}

/**
 * Moves what is left in a node's folder to a place inside it; returns that, or null for nothing.
 * The folder stays where it is: it may be a drive of its own, or lead to one.
 */
export function setAside(
  { fileSystem }: Pick<ClusterPorts, 'fileSystem'>,
  directory: string,
): string | null {
  if (fileSystem.stat(directory)?.kind !== 'directory') return null;
  const names = fileSystem.list(directory).filter((name) => !staying.has(name));
  if (names.length === 0) return null;
  const lost = `${directory}/${lostName}`;
  if (fileSystem.stat(lost) === null) fileSystem.makeDirectory(lost);
  let number = 1;
  while (fileSystem.stat(`${lost}/${number}`) !== null) number++;
  const aside = `${lost}/${number}`;
  fileSystem.makeDirectory(aside);
  // First what makes it a member: whatever an interruption leaves is moved the next time.
  names.sort((a, b) => Number(b === memberName) - Number(a === memberName));
  for (const name of names) fileSystem.rename(`${directory}/${name}`, `${aside}/${name}`);
  for (const folder of [aside, lost, directory]) fileSystem.syncDirectory(folder);
  return aside;
}

export function majorityLost(nodes: number, lost: readonly LostNode[]): ThemisError {
  const what = lost.map(({ node, why }) => `node ${node}: ${why}`).join('; ');
  return new ThemisError(
    'THEMIS_UNAVAILABLE',
    `${lost.length} of ${nodes} nodes are lost, and a majority is needed (${what}). ` +
      'Put their newest folders back, or an older copy of the whole cluster; nothing changed. ' +
      "recovery: 'unsafe-recover' goes on without them, and may lose acknowledged writes.",
  );
}
