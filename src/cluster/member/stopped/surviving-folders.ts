/** The folders of the stopped nodes that are left of a cluster, before any of them is opened. */

import type { NodeMembership, NodeRecord } from '../../../protocols/metadata/index.js';
import { ThemisError } from '../../../runtime/base/index.js';
import { superblockPath } from '../../../storage/wal/index.js';
import { nodeFileName, checkFolderAt } from '../../../store/core/index.js';
import { type NodeMachine, portsOf, readNodeFile } from '../../replica/index.js';
import { staleness } from '../directory/handshake.js';

export interface SurvivingFolder {
  readonly directory: string;
  readonly membership: NodeMembership;
}

/** Throws THEMIS_FOLDER_INVALID and THEMIS_FOLDER_FOREIGN unless they can go on together. */
export function readFolders(
  machine: NodeMachine,
  directories: readonly string[],
): SurvivingFolder[] {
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
    for (const earlier of folders.slice(0, at)) checkPair(earlier, folder);
  }
  const all = folders.map(({ membership }) => membership);
  for (const { directory, membership } of folders) {
    const why = staleness(membership.self, all);
    if (why !== null) throw invalid(`${directory} cannot be used: ${why}. Use only other nodes.`);
  }
  return folders;
}

function checkPair(a: SurvivingFolder, b: SurvivingFolder): void {
  const both = `${a.directory} and ${b.directory}`;
  if (a.membership.clusterId !== b.membership.clusterId) {
    const message = `${both} are of different clusters. Name the folders of one.`;
    throw new ThemisError('THEMIS_FOLDER_FOREIGN', message);
  }
  const { node } = a.membership.self;
  if (node === b.membership.self.node) throw invalid(`${both} are both node ${node}. Name one.`);
}

/** The newest copy of the cluster's directory among the folders. */
export function newestOf(folders: readonly SurvivingFolder[]): NodeMembership {
  const all = folders.map(({ membership }) => membership);
  return all.reduce((newest, one) => (one.revision > newest.revision ? one : newest));
}

/** The nodes of the cluster that have none of the folders. */
export function absentNodes(
  nodes: readonly NodeRecord[],
  folders: readonly SurvivingFolder[],
): NodeRecord[] {
  return nodes.filter(({ node, state }) => {
    return state !== 'LEFT' && folders.every(({ membership }) => membership.self.node !== node);
  });
}

function invalid(message: string): ThemisError {
  return new ThemisError('THEMIS_FOLDER_INVALID', message);
}
