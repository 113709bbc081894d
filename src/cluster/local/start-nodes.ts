/**
 * Starts the nodes of a cluster. First each member that has its data writes down the newest start
 * of every node, so that a folder that is put back to an older copy is recognized (node-boots.ts).
 */
import { messageOf } from '../../base/index.js';
import type { Membership } from '../../consensus/index.js';
import {
  type ClusterNode,
  isAway,
  nodeFolder,
  portsOf,
  writeCluster,
  writeMember,
} from '../../node/index.js';
import { firstMembership } from '../../store/index.js';
import type { Cluster } from './cluster.js';
import { awayNote, type Joined, type Opening } from './opening.js';

export async function startNodes(
  opening: Opening,
  cluster: Cluster,
  { manifest, newest, anew, forced }: Joined,
): Promise<void> {
  const { backend, options } = opening;
  const all = cluster.nodes.flatMap((node) => (node === null ? [] : [node]));
  const first = firstMembership(all.map(({ self }) => self));
  const known = (group: number): Membership => {
    if (manifest.state === 'creating') return first;
    return newestMembership(all, group) ?? first;
  };
  const isNew = manifest.state === 'creating';
  const ports = portsOf(backend);
  const { clusterId, nodes, groups } = manifest;
  const heard = manifest.incarnations.map((incarnation, at) => {
    const boot = cluster.nodes[at]?.report.boot;
    return boot === undefined ? (newest[at] ?? { incarnation, boot: 0 }) : { incarnation, boot };
  });
  const remember = (node: ClusterNode): void => {
    const { self } = node;
    // Known ends of a damaged log belong to the previous start; store them for this one.
    if (!incomplete.includes(node) && !node.areEndsKnown) node.writeLogEnds();
    const directory = nodeFolder(options.location, self.node);
    writeMember(ports, directory, { clusterId, ...self, nodes, groups, heard });
  };
  const incomplete = isNew ? all : all.filter(({ self }) => anew.includes(self.node));
  // First: whoever is put back to what it was before this start is known by it (node-boots.ts).
  const complete = all.filter((node) => !incomplete.includes(node));
  const able = await eachAble(opening, isNew, complete, async (node) => remember(node));
  const started = await eachAble(opening, isNew, [...able, ...incomplete], (node) =>
    node.start(known, forced.get(node)),
  );
  await eachAble(
    opening,
    isNew,
    started.filter((node) => incomplete.includes(node)),
    async (node) => {
      await node.whenJournalled();
      remember(node);
    },
  );
  await Promise.all(cluster.numbers.map((group) => cluster.whenServed(group)));
  if (!isNew && !manifest.isTakenOver) return;
  writeCluster(ports, options.location, { ...manifest, state: 'created', isTakenOver: false });
}

/**
 * Does something for each node; those whose drives refuse it take no part, and are left out. A new
 * cluster needs all its nodes.
 */
async function eachAble(
  { notes }: Opening,
  isNew: boolean,
  nodes: readonly ClusterNode[],
  work: (node: ClusterNode) => Promise<void>,
): Promise<ClusterNode[]> {
  const able: ClusterNode[] = [];
  for (const node of nodes) {
    try {
      await work(node);
      able.push(node);
    } catch (error) {
      const why = node.failure ?? error;
      if (isNew || !isAway(why)) throw why;
      notes.push(awayNote(node.self.node, messageOf(why)));
      // The error of its drive was reported already.
      await node.stop().catch(() => undefined);
    }
  }
  return able;
}

/** Members of a group, as far as the participating nodes know. */
function newestMembership(nodes: readonly ClusterNode[], group: number): Membership | null {
  let newest: Membership | null = null;
  for (const node of nodes) {
    const recovered = node.recovered(group);
    if (recovered === null) continue;
    const { membership } = recovered;
    if (newest === null || membership.epoch > newest.epoch) newest = membership;
  }
  return newest;
}
