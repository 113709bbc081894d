/** Gauges of the nodes in this process, sampled before each read of the metrics. */
import { showRedundancy, sumOfReports } from '../../storage/blob/index.js';
import type { SnapshotLeases } from '../../store/contract/index.js';
import type { EngineMetrics } from '../../store/core/index.js';
import type { ClusterNode } from './cluster-node.js';

export function sampleNodes(
  metrics: EngineMetrics,
  nodes: readonly ClusterNode[],
  leases: SnapshotLeases,
): void {
  metrics.showLeases(leases);
  const sum = (read: (node: ClusterNode) => number) =>
    nodes.reduce((all, one) => all + read(one), 0);
  const most = (read: (node: ClusterNode) => number) => Math.max(0, ...nodes.map(read));
  const replicas = nodes.flatMap(({ hosts }) => hosts).flatMap(({ replica }) => replica ?? []);
  metrics.applyLagOperations.set(sum(({ applyLag }) => applyLag));
  metrics.ringUsedBytes.set(sum(({ ringUsedBytes }) => ringUsedBytes));
  metrics.pendingOperations.set(replicas.reduce((all, one) => all + one.pendingOperations, 0));
  metrics.cacheBytes.set(replicas.reduce((all, one) => all + one.cacheBytes, 0));
  // The nodes of a process share their compute threads, and open side by side.
  metrics.computeQueued.set(most(({ computeQueued }) => computeQueued));
  metrics.recoverySeconds.set(most(({ openMs }) => openMs) / 1000);
  metrics.recoveryRecords.set(sum(({ report }) => report.records));
  metrics.recoveryCutBytes.set(sum(({ report }) => report.torn?.bytes ?? 0));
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
