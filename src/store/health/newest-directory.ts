/**
 * The directory reaches nodes and clients at different times. A judge with an old copy would take a
 * replica that was given up for one that is missing, so it uses the newest copy in the reports.
 */
import type { ClusterReport } from '../contract/index.js';

export function withNewestDirectory(cluster: ClusterReport): ClusterReport {
  const [newest] = cluster.nodes
    .flatMap(({ report }) => report?.directory ?? [])
    .sort((a, b) => b.revision - a.revision);
  if (newest === undefined) return cluster;
  const placed = new Map(newest.placed.map(([shard, ...nodes]) => [shard, nodes]));
  return {
    ...cluster,
    replicasWanted: newest.replicasWanted,
    nodes: cluster.nodes.map((one) => {
      return { ...one, ...newest.departing.find(({ node }) => node === one.node) };
    }),
    shards: cluster.shards.map((one) => ({ ...one, nodes: placed.get(one.shard) ?? one.nodes })),
  };
}
