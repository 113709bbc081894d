/**
 * Which node's files are from yesterday. An acceptor that forgets what it promised and accepted
 * breaks consensus, and a folder that was put back to an older copy has forgotten.
 *
 * Every start of a node gives it a higher boot number, durable in its superblock. Before any node
 * takes part, all write down the starts of all, in their files `member`. So whatever a node did
 * in a start, the others know of that start, and files that know less are older:
 *
 *   crash while               superblock   heard by others   the next start finds
 *   the boot is raised        new or old   old               superblock >= heard: its own
 *   the others write it down  new          new or old        the same
 *   the node takes part       new          new               the same; an older copy: < heard
 *
 * All files of all nodes, restored together, agree with each other and are taken. A copy that was
 * made of a running node, and is put back before its next start, cannot be told by this.
 */
import { bufferOf } from '../../base/index.js';
import { isOlderStart, type NodeBoot } from '../../metadata/index.js';
import type { ClusterManifest, MemberFile } from '../../node/index.js';

/** The newest start of each node that any member of the cluster knows of, itself included. */
export function newestBoots(
  { clusterId, incarnations }: ClusterManifest,
  members: readonly (MemberFile | null)[],
): NodeBoot[] {
  const newest = incarnations.map((incarnation) => ({ incarnation, boot: 0 }));
  const hear = (at: number, heard: NodeBoot): void => {
    const known = newest[at];
    if (known !== undefined && isOlderStart(known, heard)) newest[at] = { ...heard };
  };
  for (const [at, member] of members.entries()) {
    if (member === null || !bufferOf(member.clusterId).equals(clusterId)) continue;
    if (member.node === at + 1) hear(at, { incarnation: member.incarnation, boot: 0 });
    for (const [i, heard] of member.heard.entries()) hear(i, heard);
  }
  return newest;
}
