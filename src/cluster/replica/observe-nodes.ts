/** The metrics and the objectives of one node, or of all nodes of an embedded cluster. */
import type { ValidatedOptions } from '../../runtime/config/index.js';
import type { EventRecorder } from '../../runtime/events/index.js';
import { type MonitoredStore, SloMonitor } from '../../runtime/slo/index.js';
import {
  type ArchiveSlot,
  durabilityOf,
  type Health,
  type SnapshotLeases,
} from '../../store/contract/index.js';
import { type Backend, Metrics, unjudgedNode } from '../../store/core/index.js';
import type { ClusterNode } from './cluster-node.js';
import type { NodeTelemetry } from './node-telemetry.js';
import { replicationFamilies } from './replication-meter.js';
import { sampleNodes } from './sample-nodes.js';

export interface ObservedNodesDeps {
  /** The node's number; 0 for an embedded cluster. */
  readonly node: number;
  readonly nodes: () => readonly ClusterNode[];
  /** Null until there is a verdict. */
  readonly health: () => Health | null;
  readonly archive?: ArchiveSlot;
  readonly backend: Backend;
  /** Those of a node. */
  readonly events?: EventRecorder | undefined;
  readonly options: ValidatedOptions;
  readonly telemetry: NodeTelemetry;
  readonly leases: SnapshotLeases;
}

/** The caller starts the monitor. */
export function observeNodes(deps: ObservedNodesDeps): Metrics {
  const { node, nodes, health, backend, options, telemetry, leases } = deps;
  const { clock, timers, host } = backend;
  const running = () => nodes().filter(({ isRunning }) => isRunning);
  const store: MonitoredStore = {
    node,
    calls: telemetry.calls,
    states: () => statesOf(nodes()),
    lags: () => lagsOf(running(), clock.monotonicMs()),
    durability: () => durabilityOf(health(), node),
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
      sampleNodes(telemetry.metrics, nodes(), leases);
    },
    families: () => {
      const meters = running().map(({ replication }) => replication);
      return replicationFamilies(meters, clock.monotonicMs());
    },
  });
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

/** A replica that is down lowers the durability instead, and one that joins is meant to lag. */
function lagsOf(nodes: readonly ClusterNode[], nowMs: number): Map<number, number> {
  const lags = new Map<number, number>();
  for (const { replication, replicaNode } of nodes) {
    for (const { group, node, ms } of replication.lags(nowMs)) {
      const { members = [] } = replicaNode?.replica(group)?.membership ?? {};
      const isVoter = members.some((one) => one.node === node && one.role === 'voter');
      if (group === 0 || !isVoter || replicaNode?.hears(node) !== true) continue;
      lags.set(group, Math.max(lags.get(group) ?? 0, ms));
    }
  }
  return lags;
}
