/** Where a cluster that was given five replicas falls short of their promise. */
import { replicasWantedIn } from '../../protocols/metadata/index.js';
import { limits } from '../../runtime/config/index.js';
import type { ClusterReport } from '../contract/index.js';
import { parityOf } from './blob-findings.js';

/** A finding. Three replicas are only a default, so one or two nodes do not get it. */
export function lackOfNodes(cluster: ClusterReport): string[] {
  const wanted = replicasWantedIn(cluster);
  const { length } = cluster.nodes.filter(({ isSpare }) => !isSpare);
  if (wanted === limits.replicasDefault || length >= wanted) return [];
  const advice = 'add nodes, or run themis cluster replicas 3';
  return [`${wanted} replicas need ${wanted} nodes, and the cluster has ${length}: ${advice}.`];
}

export function replicaCaveats(cluster: ClusterReport): string[] {
  if (replicasWantedIn(cluster) === limits.replicasDefault) return [];
  const narrow =
    'Some large values were written with one fragment of parity, and can lose only one node. ' +
    'Write them again.';
  return parityOf(cluster) === 1 ? [narrow] : [];
}
