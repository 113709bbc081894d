/** The metrics and the objectives of one node, or of all nodes of an embedded cluster. */
import type { ValidatedOptions } from '../../runtime/config/index.ts';
import type { EventRecorder } from '../../runtime/events/index.ts';
import { type MonitoredStore, SloMonitor } from '../../runtime/slo/index.ts';
import { familyOf, type MetricFamily } from '../../runtime/telemetry/index.ts';
import { showRedundancy, sumOfReports } from '../../storage/blob/index.ts';
import type { ArchiveBinding, CopyReport, Health } from '../../store/contract/index.ts';
import { type Backend, type EngineMetrics, Metrics, unjudgedNode } from '../../store/core/index.ts';
import { durabilityOf } from '../../store/health/index.ts';
import type { SnapshotPins } from '../../store/scans/index.ts';
import type { ClusterNode } from './cluster-node.ts';
import { unplannedCauses } from './driver/leader-losses.ts';
import type { NodeTelemetry } from './node-telemetry.ts';
import { replicationFamilies } from './replication-meter.ts';

export interface ObservedNodesDeps {
  /** The node's number; 0 for an embedded cluster. */
  readonly node: number;
  readonly nodes: () => readonly ClusterNode[];
  /** Null until there is a verdict. */
  readonly health: () => Health | null;
  readonly archive?: ArchiveBinding;
  readonly backend: Backend;
  /** Absent in an embedded cluster. */
  readonly events?: EventRecorder | undefined;
  readonly options: ValidatedOptions;
  readonly telemetry: NodeTelemetry;
  readonly pins: SnapshotPins;
}

/** The caller starts the monitor. */
export function observeNodes(deps: ObservedNodesDeps): Metrics {
  const { node, nodes, health, backend, options, telemetry, pins } = deps;
  const { clock, timers, host } = backend;
  const running = () => nodes().filter(({ isRunning }) => isRunning);
  const store: MonitoredStore = {
    node,
    calls: telemetry.calls,
    states: () => statesOf(nodes()),
    lags: () => lagsOf(running(), clock.monotonicMs()),
    durability: () => durabilityOf(health(), node),
    syncs: () => telemetry.arena.totals('themis_log_sync_seconds'),
    rounds: () => telemetry.arena.totals('themis_paxos_accept_latency_seconds'),
  };
  const ofEmbedded = options.readOnly ? 'none' : 'used';
  const monitor = new SloMonitor({
    store,
    clock,
    timers,
    host,
    events: deps.events,
    objectives: options.slo,
    directory: options.location,
    saves: node === 0 ? ofEmbedded : 'all',
  });
  return new Metrics({
    backend,
    monitor,
    arena: telemetry.arena,
    archive: deps.archive,
    sample: () => {
      telemetry.metrics.showHealth(health() ?? (node === 0 ? null : unjudgedNode));
      sampleNodes(telemetry.metrics, nodes(), pins);
    },
    families: () => {
      const meters = running().map(({ replication }) => replication);
      const copies = copyFamilies(running().flatMap((one) => one.copies));
      return [
        ...replicationFamilies(meters, clock.monotonicMs()),
        ...copies,
        lossesFamily(nodes()),
      ];
    },
  });
}

function copyFamilies(all: readonly CopyReport[]): MetricFamily[] {
  // Two nodes of an embedded cluster may send to one member.
  const copies = [...new Map(all.map((one) => [`${one.shard} ${one.node}`, one])).values()];
  const family = (name: string, key: Exclude<keyof CopyReport, 'unit'>, help: string) => {
    const series = copies.map(({ shard, node, unit, [key]: value }) => {
      return [{ shard_id: `${shard}`, node: `${node}`, unit }, value ?? Number.NaN] as const;
    });
    return familyOf(`themis_copy_${name}`, help, series);
  };
  return [
    family('done', 'done', 'Bytes of a state, or entries, that a lagging replica has received.'),
    family('size', 'total', 'Bytes or entries that it needs in all.'),
    family('attempt', 'attempt', 'Copies that were begun for it.'),
    family('left_seconds', 'secondsLeft', 'Estimated time until it has them.'),
    family('stalled_seconds', 'stalledSeconds', 'Time for which it has come no nearer.'),
  ];
}

function lossesFamily(nodes: readonly ClusterNode[]): MetricFamily {
  const series = unplannedCauses.map((cause) => {
    const counts = nodes.map(({ driver }) => driver?.losses.counts[cause] ?? 0);
    return [{ cause }, counts.reduce((all, count) => all + count, 0)] as const;
  });
  const help = 'Times that this node lost the shards that it led, without a plan.';
  return familyOf('themis_leader_losses_total', help, series);
}

/** A shard works while a running replica has a leader. The metadata shard serves no calls. */
function statesOf(nodes: readonly ClusterNode[]): Map<number, boolean> {
  const states = new Map<number, boolean>();
  for (const { replication, isRunning } of nodes) {
    for (const { group, hasLeader } of replication.leaders()) {
      if (group > 0) states.set(group, states.get(group) === true || (isRunning && hasLeader));
    }
  }
  return states;
}

/** Only live voters count: a replica that is down lowers the durability, and learners may lag. */
function lagsOf(nodes: readonly ClusterNode[], nowMs: number): Map<number, number> {
  const lags = new Map<number, number>();
  for (const { replication, driver } of nodes) {
    for (const { group, node, ms } of replication.lags(nowMs)) {
      const { members = [] } = driver?.replica(group)?.membership ?? {};
      const isVoter = members.some((one) => one.node === node && one.role === 'voter');
      if (group === 0 || !isVoter || driver?.hears(node) !== true) continue;
      lags.set(group, Math.max(lags.get(group) ?? 0, ms));
    }
  }
  return lags;
}

/** Sets the gauges of the nodes in this process, before each read of the metrics. */
function sampleNodes(
  metrics: EngineMetrics,
  nodes: readonly ClusterNode[],
  pins: SnapshotPins,
): void {
  metrics.showPins(pins);
  const sum = (read: (node: ClusterNode) => number) =>
    nodes.reduce((all, one) => all + read(one), 0);
  const most = (read: (node: ClusterNode) => number) => Math.max(0, ...nodes.map(read));
  const replicas = nodes.flatMap(({ hosts }) => hosts).flatMap(({ replica }) => replica ?? []);
  metrics.applyLagOperations.set(sum(({ applyLag }) => applyLag));
  metrics.ringUsedBytes.set(sum(({ log }) => log.usedBytes));
  metrics.pendingOperations.set(replicas.reduce((all, one) => all + one.pendingOperations, 0));
  metrics.cacheBytes.set(replicas.reduce((all, one) => all + one.cacheBytes, 0));
  const expiryLagsMs = replicas.map(({ store }) => store.expiries.lagMs);
  metrics.expiryLagSeconds.set(Math.max(0, ...expiryLagsMs) / 1000);
  const commitAgesMs = nodes.flatMap(({ commitAges }) => commitAges.map(({ ms }) => ms));
  metrics.oldestCommitSeconds.set(Math.max(0, ...commitAgesMs) / 1000);
  // The nodes of a process share their compute threads, and open side by side.
  metrics.computeQueued.set(most(({ backend }) => backend.computeQueued()));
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
