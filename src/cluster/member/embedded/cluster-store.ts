/** The store of a cluster whose nodes are all in this process. */

import type { SlotMap } from '../../../protocols/metadata/index.ts';
import type { BackgroundScheduler } from '../../../runtime/background/index.ts';
import { harmless, type ThemisEvent } from '../../../runtime/base/index.ts';
import type { ValidatedOptions } from '../../../runtime/config/index.ts';
import { type EventQuery, selectEvents } from '../../../runtime/events/index.ts';
import type { CallMeter, Measurements, SloQuestion } from '../../../runtime/slo/index.ts';
import type { Scrape } from '../../../runtime/telemetry/index.ts';
import {
  type ArchiveBinding,
  ErasureWaits,
  type Health,
  type RecoveryReport,
  requireErased,
  type ShardComparison,
  type StoreStatus,
} from '../../../store/contract/index.ts';
import {
  type Backend,
  type EngineMetrics,
  inWords,
  type Metrics,
  type WatchHistory,
} from '../../../store/core/index.ts';
import { caveatsOf, judge } from '../../../store/health/index.ts';
import type { SnapshotPins } from '../../../store/scans/index.ts';
import type { HistoryKeeper } from '../../../store/watch/index.ts';
import { type OpenReplica, tooWideFor } from '../../replica/index.ts';
import { eraseNodes, RoutedStore } from '../../router/index.ts';
import { placedShards } from '../observe/health-watch.ts';
import type { Cluster } from './cluster.ts';

export interface ClusterStoreDeps {
  readonly options: ValidatedOptions;
  readonly backend: Pick<
    Backend,
    'spool' | 'clock' | 'timers' | 'keepAlive' | 'kernel' | 'events' | 'background'
  >;
  readonly cluster: Cluster;
  /** Hexadecimal. */
  readonly clusterId: string;
  /** Constant: only clusters of separate processes split shards. */
  readonly slots: SlotMap;
  readonly pins: SnapshotPins;
  readonly meters: EngineMetrics;
  readonly metrics: Metrics;
  readonly archive: ArchiveBinding;
  readonly recovery: RecoveryReport;
  readonly findings: readonly string[];
  /** Findings about nodes that have rejoined empty. The store removes them once it is whole. */
  readonly rejoins: string[];
  /** Closes the nodes and their shared resources. */
  readonly shutDown: () => Promise<void>;
}

export class ClusterStore extends RoutedStore {
  readonly cluster: Cluster;
  readonly archive: ArchiveBinding;
  readonly servedLeaders = this.serveEmbedded();
  readonly #deps: ClusterStoreDeps;

  constructor(deps: ClusterStoreDeps) {
    const { cluster, backend, slots, pins, meters } = deps;
    super({
      form: 'embedded',
      kernel: backend.kernel.kernel,
      clock: backend.clock,
      timers: backend.timers,
      keepAlive: () => backend.keepAlive(),
      services: (shard) => cluster.servicesOf(shard),
      source: { slots, refresh: async () => undefined },
      clusterId: deps.clusterId,
      pins,
      sagaMeter: meters.sagas,
      conflicted: meters.transactions.percolator.conflicted,
      inlineBytesMax: deps.options.inlineBytesMax,
      spool: backend.spool,
    });
    this.cluster = cluster;
    this.archive = deps.archive;
    this.#deps = deps;
    // A node may have rejoined empty, or been stopped at the first watch.
    const isWatched = this.#histories.some((history) => history.isWatched);
    if (isWatched && !deps.options.readOnly) void this.history.markWatched();
  }

  /** The mark is durable once one node has it: a node that hangs must not hold up a watch. */
  readonly history: HistoryKeeper = {
    retain: () => {
      for (const history of this.#histories) history.retain();
    },
    markWatched: () => {
      const histories = this.#histories;
      if (this.#deps.options.readOnly && histories.some(({ isWatched }) => isWatched)) return null;
      const markings = histories.map((history) => history.markWatched());
      if (markings.length === 0 || markings.includes(null)) return null;
      const marking = Promise.any(markings as Promise<void>[]).catch(
        () => markings[0] as Promise<void>,
      );
      marking.catch(harmless('a watch that is read rejects with the error'));
      return marking;
    },
  };

  get #histories(): WatchHistory[] {
    return this.cluster.nodes.flatMap((node) => (node?.isRunning === true ? node.history : []));
  }

  get background(): BackgroundScheduler {
    return this.#deps.backend.background;
  }

  async takeSnapshot(): Promise<void> {
    for (const host of this.cluster.runningHosts()) await host.replica?.checkpoint.take();
  }

  async erase(): Promise<void> {
    const { backend } = this.#deps;
    const erased = eraseNodes({
      nodes: this.cluster.erasingNodes,
      waits: new ErasureWaits(backend),
      flushArchive: () => this.archive.running?.flush(),
    });
    requireErased(await erased.finally(backend.keepAlive()));
  }

  compareReplicas(shard: number | null): Promise<ShardComparison[]> {
    return this.cluster.compareReplicas(shard);
  }

  status(): StoreStatus {
    const { cluster } = this;
    const { options, backend, recovery } = this.#deps;
    const leaders = cluster.numbers.flatMap((group) => cluster.leaderOf(group) ?? []);
    const sum = (of: (replica: OpenReplica) => number) =>
      leaders.reduce((total, replica) => total + of(replica), 0);
    return {
      location: options.location,
      kernel: { name: backend.kernel.kernel.name, reason: backend.kernel.reason },
      durability: options.durability,
      syncMode: cluster.nodes.find((node) => node !== null)?.report.mode ?? '',
      redundancy: `${cluster.nodes.length} replicas`,
      redundancyByPrefix: inWords(options.redundancyByPrefix ?? {}),
      committedIndex: sum(({ log }) => log.committedIndex),
      appliedIndex: sum(({ appliedIndex }) => appliedIndex),
      pendingOperations: sum(({ pendingOperations }) => pendingOperations),
      openWriters: sum(({ openWriters }) => openWriters),
      ringUsedBytes: sum(({ log }) => log.usedBytes),
      ringBytes: options.ringBytes,
      // A snapshot over several shards counts at each of them, so a sum would be too high.
      liveSnapshots: Math.max(0, ...leaders.map(({ liveSnapshots }) => liveSnapshots)),
      oldestSnapshot: this.pins.oldest,
      snapshotIndex: sum(({ checkpoint }) => checkpoint.index),
      stateRebuilds: 0,
      recovery,
      groups: cluster.groups(),
      ...this.archive.fields,
    };
  }

  async events(query: EventQuery): Promise<ThemisEvent[]> {
    return selectEvents(this.#deps.backend.events.all, query);
  }

  metrics(): Promise<string> {
    return this.#deps.metrics.metricsText();
  }

  scrape(): Promise<Scrape> {
    return this.#deps.metrics.scrape();
  }

  observe(question: SloQuestion): Promise<Measurements> {
    return this.#deps.metrics.monitor.observe(question);
  }

  get calls(): CallMeter {
    return this.#deps.metrics.monitor.calls;
  }

  health(): Health {
    const { cluster } = this;
    const { backend, slots, options, rejoins } = this.#deps;
    const notes = [...this.#deps.findings, ...this.archive.findings];
    const { name } = backend.kernel.kernel;
    const caveats = [
      ...caveatsOf(name, 'This store'),
      ...tooWideFor(cluster.nodes.length, options),
    ];
    const nodes = cluster.reports();
    const members = nodes.map(({ node }) => node);
    const shards = placedShards({
      slots,
      shards: cluster.numbers.map((shard) => ({ shard, members, epoch: 0 })),
    });
    const areWritesPaused = this.archive.pausesWrites;
    const report = { kind: 'cluster', nodes, shards, areWritesPaused } as const;
    const health = judge({ ...report, embedded: { notes, caveats } });
    if (health.verdict === 'healthy') rejoins.length = 0;
    if (rejoins.length === 0) return health;
    return judge({ ...report, embedded: { notes: [...rejoins, ...notes], caveats } });
  }

  override async close(): Promise<void> {
    const { timers } = this.#deps.backend;
    const hosts = this.cluster.nodes.flatMap((node) => node?.hosts ?? []);
    try {
      await Promise.all(hosts.map(({ replica }) => replica?.store.expiries.finish(timers)));
      const unshipped = this.archive.running && (await this.archive.running.close());
      await super.close();
      if (unshipped !== null) throw unshipped;
    } finally {
      // The nodes wait for their timers, which hold no process.
      await this.#deps.shutDown().finally(this.#deps.backend.keepAlive());
    }
  }
}
