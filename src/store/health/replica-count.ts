/** Where a cluster that was given five replicas falls short of their promise. */
import { replicasWantedIn } from '../../protocols/metadata/index.js';
import { groupBy } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { ClusterReport, GroupHealth } from '../contract/index.js';
import { parityOf } from './blob-findings.js';
import { groupsName } from './words.js';

/** A finding. Three replicas are only a default, so one or two nodes do not get it. */
export function lackOfNodes(cluster: ClusterReport): string[] {
  const wanted = replicasWantedIn(cluster);
  const { length } = cluster.nodes.filter(({ isSpare }) => !isSpare);
  if (wanted === limits.replicasDefault || length >= wanted) return [];
  const advice = 'add nodes, or run themis cluster replicas 3';
  return [`${wanted} replicas need ${wanted} nodes, and the cluster has ${length}: ${advice}.`];
}

export function replicaCaveats(cluster: ClusterReport, groups: readonly GroupHealth[]): string[] {
  if (replicasWantedIn(cluster) === limits.replicasDefault) return [];
  const narrow =
    'Some large values were written with one fragment of parity, and can lose only one node. ' +
    'Write them again.';
  return [...(parityOf(cluster) === 1 ? [narrow] : []), ...crowdedZones(cluster, groups)];
}

/** Three replicas survive the loss of any of three zones. Five need zones with room for 2, 2, 1. */
function crowdedZones({ nodes }: ClusterReport, groups: readonly GroupHealth[]): string[] {
  const zones = groupBy(nodes, ({ zone }) => zone);
  if (zones.size < limits.replicasDefault) return [];
  return [...zones].flatMap(([zone, own]) => {
    const crowded = groups.filter(({ nodes: members }) => {
      return 2 * own.filter(({ node }) => members.includes(node)).length >= members.length;
    });
    if (crowded.length === 0) return [];
    const names = groupsName(crowded.map(({ group }) => group));
    return `The loss of zone ${zone} would stop ${names}. Add nodes in other zones.`;
  });
}
