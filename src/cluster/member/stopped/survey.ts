/**
 * Reads the folders of stopped nodes, without opening a log, and finds which are usable. The
 * handshake applies the same rules, but it writes, and a refusal must change no folder.
 *
 * A store with replicas knows where its nodes lie, and continues without the unusable ones. For
 * nodes of processes an operator names the folders, so an unusable one is an error.
 */

import {
  type NodeMembership,
  type NodeRecord,
  storeIdOf,
} from '../../../protocols/metadata/index.ts';
import { messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { deadLink } from '../../../runtime/io/index.ts';
import type { FolderFiles } from '../../../storage/tables/index.ts';
import { superblockPath } from '../../../storage/wal/index.ts';
import {
  checkFolderAt,
  clusterName,
  identityName,
  nodeFileName,
} from '../../../store/core/index.ts';
import {
  checkRemains,
  isAway,
  lastBootOf,
  type NodeMachine,
  portsOf,
  readNodeFile,
} from '../../replica/index.ts';
import { fenceBoot, newestStarts, staleness, withLastBoot } from '../directory/handshake.ts';
import {
  type ClusterManifest,
  foundingMembership,
  initialManifest,
  nodeFolder,
  nodeName,
  readCluster,
} from './cluster-folder.ts';
import type { MissingNode } from './findings.ts';

export interface FoundCluster {
  readonly manifest: ClusterManifest;
  /** The file `cluster` is missing, and was reconstructed from the nodes' files. */
  readonly isManifestLost: boolean;
}

export interface StoppedFolder {
  readonly directory: string;
  readonly membership: NodeMembership;
}

export interface ReplicasSurvey {
  /** Each membership has the newest starts that any node has stored. */
  readonly present: readonly StoppedFolder[];
  readonly missing: readonly MissingNode[];
}

/**
 * Null when there is no cluster yet. Throws THEMIS_FOLDER_INVALID when there are nodes but no file
 * identifies their cluster, and THEMIS_FORMAT_NEWER.
 */
export function findCluster(ports: FolderFiles, location: string): FoundCluster | null {
  const written = readCluster(ports, location);
  const memberships = readMemberships(ports, location);
  const known = written ?? manifestOf(memberships);
  if (known === null) {
    if (checkFolderAt('replicas', ports.fileSystem, location).kind !== 'replicas') return null;
    const message =
      `${location} holds nodes, but neither its file cluster nor any node's file node can be ` +
      'read. Restore one of them from a backup; if no open has ever succeeded, move the folder away.';
    throw new ThemisError('THEMIS_FOLDER_INVALID', message);
  }
  // The file `cluster` may still say `creating`: it is written last, and may be an older copy.
  const complete = memberships.filter(({ clusterId, phase }) => {
    return clusterId === known.clusterId && phase === 'member';
  });
  const state = 2 * complete.length > known.nodes ? 'created' : known.state;
  return { manifest: { ...known, state }, isManifestLost: written === null };
}

/**
 * Changes nothing, except that it repairs damaged copies in superblocks.
 * Throws THEMIS_FOLDER_FOREIGN and
 * THEMIS_FORMAT_NEWER, and the errors of a drive while the cluster is being created.
 */
export function surveyReplicas(
  ports: FolderFiles,
  location: string,
  manifest: ClusterManifest,
): ReplicasSurvey {
  const peers = readMemberships(ports, location).filter(({ clusterId }) => {
    return clusterId === manifest.clusterId;
  });
  const present: StoppedFolder[] = [];
  const missing: MissingNode[] = [];
  for (let node = 1; node <= manifest.nodes; node++) {
    try {
      const found = findNode(ports, { location, manifest, peers }, node);
      if ('why' in found) missing.push({ kind: 'lost', node, ...found });
      else present.push({ directory: nodeFolder(location, node), membership: found });
    } catch (error) {
      if (manifest.state === 'creating' || !isAway(error)) throw error;
      missing.push({ kind: 'away', node, why: messageOf(error) });
    }
  }
  return { present, missing };
}

function readMemberships(ports: FolderFiles, location: string): NodeMembership[] {
  return Array.from({ length: limits.nodesOfClusterMax }, (_, at) => {
    try {
      return readNodeFile(ports, nodeFolder(location, at + 1)) ?? [];
    } catch (error) {
      // `findNode` reports the drive.
      if (isAway(error)) return [];
      throw error;
    }
  }).flat();
}

function manifestOf(memberships: readonly NodeMembership[]): ClusterManifest | null {
  const known = memberships.find(({ replicas }) => replicas !== undefined);
  if (known === undefined) return null;
  const { clusterId, founders: nodes, groups } = known;
  return initialManifest({ clusterId, nodes, groups }, 'created');
}

interface ClusterFiles {
  readonly location: string;
  readonly manifest: ClusterManifest;
  readonly peers: readonly NodeMembership[];
}

/** The node's membership, or why its data cannot be used. */
function findNode(
  ports: FolderFiles,
  { location, manifest, peers }: ClusterFiles,
  node: number,
): NodeMembership | Omit<MissingNode, 'kind' | 'node'> {
  const directory = nodeFolder(location, node);
  const isThere = ports.fileSystem.stat(directory) !== null;
  if (!isThere && ports.fileSystem.list(location).includes(nodeName(node))) {
    throw deadLink(directory);
  }
  const founding = manifest.state === 'creating' ? foundingMembership(manifest, node) : null;
  const stored = readNodeFile(ports, directory);
  if (stored === null) checkRemains(ports, directory, manifest.clusterId);
  const read = stored ?? founding;
  if (read === null) {
    return { why: isThere ? 'its file node is missing or damaged' : 'its folder is missing' };
  }
  checkOwner(ports, location, read, { ...manifest, node });
  if (read.phase === 'joining') return { why: 'it was interrupted while it came back' };
  const booted = withLastBoot(read, () => lastBootOf(ports, directory));
  if (typeof booted === 'string') return { why: booted };
  const hasIdentity = ports.fileSystem.stat(`${directory}/${identityName}`) !== null;
  if (read.phase === 'member' && !hasIdentity) return { why: 'its identity is missing' };
  // The manifest fences the incarnations that were used up, as by a recovery from old copies.
  const fences = manifest.incarnations.flatMap((lowest, at) => {
    return lowest > 1 ? [{ node: at + 1, incarnation: lowest - 1, boot: fenceBoot }] : [];
  });
  const starts = [fences, ...peers.map((peer) => peer.starts)].reduce(newestStarts, read.starts);
  const witnesses = [...peers, { ...read, starts }, { ...read, starts: manifest.starts }];
  return staleness(booted.self, witnesses) ?? { ...read, starts };
}

/** Refuses the folder of another node. Advises to remove it only if the store does not need it. */
function checkOwner(
  ports: FolderFiles,
  location: string,
  { clusterId, self }: NodeMembership,
  wanted: { readonly clusterId: string; readonly node: number },
): void {
  if (clusterId === wanted.clusterId && self.node === wanted.node) return;
  const directory = nodeFolder(location, wanted.node);
  const all = readMemberships(ports, location);
  const alike = all.filter((one) => one.clusterId === clusterId);
  const remove = 'Put its own folder back, or move it away: the node then joins anew.';
  const refusal = (message: string) => new ThemisError('THEMIS_FOLDER_FOREIGN', message);
  if (clusterId !== wanted.clusterId) {
    const what = `${directory} belongs to cluster ${clusterId}, not to ${wanted.clusterId}.`;
    if (2 * alike.length <= all.length) throw refusal(`${what} ${remove}`);
    throw refusal(
      `${what} So do most node folders here: if they are the right ones, delete the file ` +
        `${location}/${clusterName}, which is written again from them.`,
    );
  }
  if (alike.filter((one) => one.self.node === self.node).length > 1) {
    throw refusal(`${directory} is a copy of the folder of node ${self.node}. ${remove}`);
  }
  throw refusal(
    `${directory} is the only folder of node ${self.node}, and belongs at ` +
      `${nodeFolder(location, self.node)}. Are drives or links swapped? Delete nothing.`,
  );
}

export const recoveringName = 'recovering';

export function isRecovering(fileSystem: NodeMachine['fileSystem'], directory: string): boolean {
  return fileSystem.stat(`${directory}/${recoveringName}`) !== null;
}

/** Throws THEMIS_FOLDER_INVALID and THEMIS_FOLDER_FOREIGN unless all are usable together. */
export function surveyFolders(
  machine: NodeMachine,
  directories: readonly string[],
): StoppedFolder[] {
  const folders = directories.map((directory) => {
    checkFolderAt('recover', machine.fileSystem, directory);
    const membership = readNodeFile(portsOf(machine), directory);
    if (membership?.phase === 'member') return { directory, membership };
    if (membership !== null) throw invalid(`${directory} has no data: its node was still joining.`);
    throw invalid(`${directory} has a damaged file ${nodeFileName}.`);
  });
  for (const [at, folder] of folders.entries()) {
    const path = superblockPath(folder.directory);
    if (machine.fileSystem.stat(path) === null) {
      throw invalid(`${path} is missing. Put it back, or use the folders of other nodes.`);
    }
    for (const earlier of folders.slice(0, at)) checkPair(machine, earlier, folder);
  }
  const all = folders.map(({ membership }) => membership);
  for (const { directory, membership } of folders) {
    const stale = staleness(membership.self, all);
    if (stale === null) continue;
    throw invalid(`${directory} cannot be used: ${stale.why}. Use only other nodes.`);
  }
  return folders;
}

function checkPair({ fileSystem }: NodeMachine, a: StoppedFolder, b: StoppedFolder): void {
  const both = `${a.directory} and ${b.directory}`;
  // An interrupted recovery may have given its id to only some of the folders.
  const isResumed = [a, b].every(({ directory }) => isRecovering(fileSystem, directory));
  const [one, other] = [a, b].map(({ membership: { clusterId } }) => {
    return isResumed ? storeIdOf(clusterId) : clusterId;
  });
  if (one !== other) {
    const message = `${both} are of different clusters. Name the folders of one.`;
    throw new ThemisError('THEMIS_FOLDER_FOREIGN', message);
  }
  const { node } = a.membership.self;
  if (node === b.membership.self.node) throw invalid(`${both} are both node ${node}. Name one.`);
}

/** The newest copy of the cluster's directory among the folders. */
export function newestOf(folders: readonly StoppedFolder[]): NodeMembership {
  const all = folders.map(({ membership }) => membership);
  return all.reduce((newest, one) => (one.revision > newest.revision ? one : newest));
}

/** The nodes of the cluster that have none of the folders. */
export function absentNodes(
  nodes: readonly NodeRecord[],
  folders: readonly StoppedFolder[],
): NodeRecord[] {
  return nodes.filter(({ node, state }) => {
    return state !== 'LEFT' && folders.every(({ membership }) => membership.self.node !== node);
  });
}

function invalid(message: string): ThemisError {
  return new ThemisError('THEMIS_FOLDER_INVALID', message);
}
