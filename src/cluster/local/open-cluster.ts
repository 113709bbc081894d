/**
 * Opens a cluster in this process, step by step:
 *
 *   1  lock        the folder as a whole
 *   2  manifest    the file `cluster`, or what the members know, or a new cluster
 *   3  nodes       each node's folder, states and log; what is lost, damaged or old waits
 *   4  rejoin      with a majority there, lost nodes come back as their next incarnation
 *   5  start       members write down each other's starts; then all take part, and a leader for
 *                  every group is waited for
 *   6  directory   nodes, shards and slots are in the metadata shard
 */

import { ThemisError, Undo } from '../../base/index.js';
import type { ValidatedOptions } from '../../config/index.js';
import { systemFailure } from '../../io/index.js';
import { sampleNodes } from '../../node/index.js';
import { createLeases, type RecoveryReport } from '../../shard/index.js';
import { type ClusterBackends, damageText, defineMetrics, Metrics } from '../../store/index.js';
import { MetricsArena } from '../../telemetry/index.js';
import { Cluster } from './cluster.js';
import { findOrCreate, prepareLocation } from './cluster-location.js';
import { ClusterStore } from './cluster-store.js';
import { openDirectory } from './open-directory.js';
import { openNodes } from './open-nodes.js';
import type { Opening } from './opening.js';
import { startNodes } from './start-nodes.js';

export async function openClusterOn(
  { own: backend, member, network }: ClusterBackends,
  options: ValidatedOptions,
): Promise<ClusterStore> {
  const undo = new Undo();
  undo.add(() => backend.close());
  const beganMs = backend.clock.monotonicMs();
  const arena = new MetricsArena();
  const metrics = defineMetrics(arena);
  const opening = { options, member, network, backend, undo, arena, metrics, notes: [], beganMs };
  try {
    checkOptions(options);
    return await openAll(opening);
  } catch (error) {
    await undo.runAfterFailure();
    throw systemFailure(`Opening ${options.location}`, error);
  }
}

function checkOptions({ durability, devices, spares }: ValidatedOptions): void {
  const wrong =
    durability === 'sync'
      ? 'devices are given; a cluster keeps no values on devices.'
      : 'durability is "buffered"; replicas need "sync", or a power cut breaks promises.';
  if (durability === 'sync' && devices === undefined && spares === undefined) return;
  throw new ThemisError('THEMIS_CONFIG_INVALID', wrong);
}

async function openAll(opening: Opening): Promise<ClusterStore> {
  const { backend, options, undo, notes } = opening;
  prepareLocation(backend, options);
  undo.add(await backend.lock(options.location));
  const found = findOrCreate(backend, options);
  if (found.isManifestLost) notes.push('The file cluster was lost and was written again.');
  const cluster = new Cluster(found.manifest, backend);
  undo.add(() => cluster.close());
  const joined = await openNodes(opening, cluster, found);
  await startNodes(opening, cluster, joined);
  const slots = await openDirectory(cluster, joined.manifest);
  const leases = createLeases(backend, options, opening.metrics);
  const sample = () => {
    const nodes = cluster.nodes.filter((node) => node !== null);
    sampleNodes(opening.metrics, nodes, leases);
  };
  const metrics = new Metrics({ arena: opening.arena, backend, sample });
  undo.add(() => metrics.close());
  await metrics.listen(options, () => {
    const group = cluster.groups().find(({ leader }) => leader === null);
    return group === undefined ? null : `Group ${group.group} has no leader.`;
  });
  const { sagas: sagaMeter, transactions } = opening.metrics;
  const store = new ClusterStore({
    options,
    backend,
    cluster,
    slots,
    leases,
    sagaMeter,
    conflicted: transactions.percolator.conflicted,
    metrics,
    recovery: recoveryReport(opening, cluster),
    notes,
    shutDown: () => undo.run(),
  });
  cluster.keepMembers();
  await store.whenServed();
  return store;
}

function recoveryReport({ backend, beganMs }: Opening, cluster: Cluster): RecoveryReport {
  const reports = cluster.nodes.flatMap((node) => (node === null ? [] : [node.report]));
  const sum = (of: (report: (typeof reports)[number]) => number) =>
    reports.reduce((total, report) => total + of(report), 0);
  return {
    durationMs: backend.clock.monotonicMs() - beganMs,
    logRecords: sum(({ records }) => records),
    logBytes: sum(({ bytes }) => bytes),
    replayedRecords: 0,
    tornTail: null,
    damages: reports.flatMap(({ damages }) => damages.map(damageText)),
    rebuilt: null,
    setAside: [],
  };
}
