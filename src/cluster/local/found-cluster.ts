/** What the files of a cluster say of it before any node is opened. Nothing is changed. */
import { bufferOf, ThemisError } from '../../base/index.js';
import { limits } from '../../config/index.js';
import {
  type ClusterManifest,
  type ClusterPorts,
  clusterOfMembers,
  type FoundCluster,
  holdsCluster,
  type MemberFile,
  readCluster,
  readMembers,
} from '../../node/index.js';
import { newestBoots } from './node-boots.js';

/**
 * Null when there is none yet. Throws THEMIS_FOLDER_INVALID when there are nodes, and nothing says
 * what they were, and THEMIS_FORMAT_NEWER.
 */
export function findCluster(ports: ClusterPorts, location: string): FoundCluster | null {
  const members = readMembers(ports, location, limits.nodesOfClusterMax);
  const written = readCluster(ports, location);
  const known = written ?? clusterOfMembers(members);
  if (known === null) {
    if (!holdsCluster(ports.fileSystem, location)) return null;
    const message =
      `${location} holds nodes, but neither its file cluster nor any node's file member can be ` +
      'read. Restore one of them from a backup; if no open has ever ended here, delete the folder.';
    throw new ThemisError('THEMIS_FOLDER_INVALID', message);
  }
  const newest = newestBoots(known, members);
  const incarnations = newest.map(({ incarnation }) => incarnation);
  const state = isCreated(known, members) ? 'created' : 'creating';
  const manifest = { ...known, state, incarnations } as const;
  return { manifest, members, newest, isManifestLost: written === null };
}

/**
 * Members are complete shortly before the file `cluster` says so; one that says otherwise beside a
 * majority of them is an older copy, or its last write was cut off.
 */
function isCreated(
  { state, clusterId, nodes }: ClusterManifest,
  members: readonly (MemberFile | null)[],
): boolean {
  const complete = members.filter((member) => {
    return member !== null && bufferOf(member.clusterId).equals(clusterId);
  });
  return state === 'created' || 2 * complete.length > nodes;
}
