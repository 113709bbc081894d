/**
 * Opens the folders of a cluster's nodes, and decides who takes part:
 *
 *   as expected     takes part as the member that it was
 *   lost, damaged   comes back as its next incarnation when a majority is there
 *   away            takes no part until the next open; it keeps its incarnation
 */
import { messageOf, must } from '../../base/index.js';
import {
  type ConsensusTiming,
  consensusTiming,
  defineConsensusMetrics,
  type MemberName,
} from '../../consensus/index.js';
import {
  type ClusterNode,
  endsOf,
  type FoundCluster,
  forcedGroups,
  haveAll,
  isAway,
  isDamage,
  type LostNode,
  majorityLost,
  nodeFolder,
  openClusterNode,
  portsOf,
  setAside,
  type VerdictOptions,
  whyLost,
  writeCluster,
} from '../../node/index.js';
import { routedCommits } from '../../router/index.js';
import type { Cluster } from './cluster.js';
import { awayNote, type Joined, type Opening } from './opening.js';

export async function openNodes(
  opening: Opening,
  cluster: Cluster,
  found: FoundCluster,
): Promise<Joined> {
  const { manifest } = found;
  const { options } = opening;
  const { location } = options;
  const ports = portsOf(opening.backend);
  const open = nodeOpener(opening, cluster, found);
  const { lost, away } = await openFound(opening, cluster, found, open);
  const missing = [...lost, ...away].sort((a, b) => a.node - b.node);
  const left = manifest.nodes - missing.length;
  const isMajorityLost = 2 * left <= manifest.nodes;
  const lostEnds = isMajorityLost ? endsOf(ports, location, found, lost) : new Map();
  const isUnsafe = options.recovery === 'unsafe-recover';
  // Nodes that are away have what they knew, and may come back with it.
  const mayTakeOver = isMajorityLost && left > 0 && away.length === 0;
  const isTakenOver =
    manifest.isTakenOver || (mayTakeOver && haveAllOf(opening, cluster, lostEnds));
  const isForced = left > 0 && (isTakenOver || (isMajorityLost && isUnsafe));
  if (isMajorityLost && !isForced) throw majorityLost(manifest.nodes, missing);
  // An unreachable node keeps its incarnation, unless unsafe recovery replaced it.
  const anew = isForced ? missing : lost;
  const newest = found.newest.map((boot, at) =>
    anew.some(({ node }) => node === at + 1)
      ? { incarnation: boot.incarnation + 1, boot: 0 }
      : boot,
  );
  const incarnations = manifest.incarnations.map((first, at) => newest[at]?.incarnation ?? first);
  const next = { ...manifest, incarnations, isTakenOver };
  // Throws before anything changes: each lost file that is put back may let the next open succeed.
  const forced = forcedGroups({
    backend: opening.backend,
    nodes: openedNodes(cluster),
    missing,
    isAnyAway: away.length > 0,
    lostEnds,
    groups: manifest.groups,
    isMajorityLost: isForced,
    haveAll: isTakenOver,
    isUnsafe,
    notes: opening.notes,
  });
  // First: whatever happens to the new folder, the old incarnation does not come back.
  if (anew.length > 0) writeCluster(ports, location, next);
  for (const { node, why } of anew) {
    try {
      const aside = setAside(ports, nodeFolder(location, node));
      const self = { node, incarnation: incarnations[node - 1] ?? 1 };
      cluster.nodes[node - 1] = await open(self, false);
      const kept = aside === null ? '' : `; what was left of it lies in ${aside}`;
      opening.notes.push(`Node ${node} came back without its data (${why})${kept}.`);
    } catch (error) {
      if (!isAway(error)) throw error;
      if (!away.some((other) => other.node === node)) away.push({ node, why: messageOf(error) });
    }
  }
  for (const { node, why } of away) {
    opening.notes.push(awayNote(node, why));
  }
  return { manifest: next, newest, anew: anew.map(({ node }) => node), forced };
}

function openedNodes({ nodes }: Cluster): ClusterNode[] {
  return nodes.filter((node) => node !== null);
}

/** Whether the nodes that are open have all that was accepted. */
function haveAllOf(
  { backend }: Opening,
  cluster: Cluster,
  lostEnds: VerdictOptions['lostEnds'],
): boolean {
  const { length: groups } = cluster.numbers;
  return haveAll({ backend, nodes: openedNodes(cluster), lostEnds, groups });
}

/** Opens all nodes at once whose folders are as expected; returns the others, and why. */
async function openFound(
  opening: Opening,
  cluster: Cluster,
  found: FoundCluster,
  open: OpenNode,
): Promise<{ readonly lost: LostNode[]; readonly away: LostNode[] }> {
  const { manifest } = found;
  const ports = portsOf(opening.backend);
  const isNew = manifest.state === 'creating';
  const lost: LostNode[] = [];
  const away: LostNode[] = [];
  const names: MemberName[] = [];
  for (const [at, incarnation] of manifest.incarnations.entries()) {
    const node = at + 1;
    try {
      const why = isNew ? null : whyLost(ports, opening.options.location, found, node);
      if (why === null) names.push({ node, incarnation });
      else lost.push({ node, why });
    } catch (error) {
      if (!isAway(error)) throw error;
      away.push({ node, why: messageOf(error) });
    }
  }
  const opened = await Promise.allSettled(names.map((name) => open(name, !isNew)));
  const failures: unknown[] = [];
  for (const [i, { node }] of names.entries()) {
    const result = opened[i] as (typeof opened)[number];
    if (result.status === 'fulfilled') cluster.nodes[node - 1] = result.value;
    else if (!isNew && isDamage(result.reason)) {
      lost.push({ node, why: messageOf(result.reason) });
    } else if (!isNew && isAway(result.reason)) {
      away.push({ node, why: messageOf(result.reason) });
    } else failures.push(result.reason);
  }
  // Closing the cluster closes the stores that were opened.
  if (failures.length > 0) throw failures[0];
  return { lost, away };
}

/** Nodes of one process answer within a turn or two, so that two candidates seldom meet. */
const nearbyTiming: ConsensusTiming = { ...consensusTiming, electionMinMs: 5, electionMaxMs: 60 };

type OpenNode = (self: MemberName, isComplete: boolean) => Promise<ClusterNode>;

function nodeOpener(
  opening: Opening,
  cluster: Cluster,
  { manifest, newest }: FoundCluster,
): OpenNode {
  const { options, arena, metrics, member, network } = opening;
  const { location } = options;
  const consensus = defineConsensusMetrics(arena, cluster.numbers);
  return (self, isComplete) =>
    openClusterNode({
      backend: member(),
      options,
      self,
      completeGroups: isComplete ? manifest.groups : 0,
      directory: nodeFolder(location, self.node),
      clusterId: manifest.clusterId,
      groups: manifest.groups,
      lastBoot: newest[self.node - 1] ?? { incarnation: self.incarnation, boot: 0 },
      network,
      others: () => cluster.fragmentsBeside(self.node),
      timing: nearbyTiming,
      metrics,
      arena,
      consensus,
      peerOf: (shard) => routedCommits(must(cluster.leaders[shard], 'the cluster has the shard')),
      changed: ({ group }) => cluster.changed(group),
      failed: () => undefined, // `health` names the node, and the others go on.
    });
}
