/** Gauges of the nodes in this process, sampled before each read of the metrics. */
import { showRedundancy, sumOfReports } from '../blob/index.js';
import type { SnapshotLeases } from '../shard/index.js';
import type { EngineMetrics } from '../store/index.js';
import type { ClusterNode } from './cluster-node.js';

export function sampleNodes(
  metrics: Pick<EngineMetrics, 'showLeases' | 'repair' | 'applyLagOperations'>,
  nodes: readonly ClusterNode[],
  leases: SnapshotLeases,
): void {
  metrics.showLeases(leases);
  metrics.applyLagOperations.set(nodes.reduce((sum, { applyLag }) => sum + applyLag, 0));
  // A leader that was just elected has no report yet.
  const shards = nodes
    .flatMap(({ redundancies }) => redundancies)
    .filter(({ report }) => report.lastScan !== null);
  const { status } = sumOfReports(shards.map(({ report }) => report));
  showRedundancy(
    metrics.repair,
    status,
    shards.flatMap(({ spares }) => spares),
  );
}
