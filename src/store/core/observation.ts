/** The metrics of a running store, their optional port, and its status. */

import type { ReplicatedLog } from '../../protocols/consensus/index.js';
import type { ThemisError } from '../../runtime/base/index.js';
import type { ValidatedOptions } from '../../runtime/config/index.js';
import { type CallMeter, type MonitoredStore, SloMonitor } from '../../runtime/slo/index.js';
import type { MetricsArena } from '../../runtime/telemetry/index.js';
import type { PendingIndex } from '../../storage/state/index.js';
import type { Log, SpaceLevel } from '../../storage/wal/index.js';
import {
  ArchiveBinding,
  type Health,
  type RecoveryReport,
  type StoreStatus,
} from '../contract/index.js';
import { durabilityOf } from '../health/index.js';
import type { SnapshotPins } from '../scans/index.js';
import type { Backend } from './backend/backend.js';
import type { EngineMetrics } from './backend/metric-catalog.js';
import { Metrics } from './backend/metrics.js';
import type { StateClient } from './backend/state-client.js';
import type { StateRenewal } from './backend/state-renewal.js';
import type { BlobLayer } from './blob-layer.js';
import type { Checkpoint } from './checkpoint.js';
import { type StoreRedundancy, storeRedundancy } from './store-redundancy.js';

export interface ObservedDeps {
  readonly options: ValidatedOptions;
  readonly backend: Backend;
  readonly arena: MetricsArena;
  readonly metrics: EngineMetrics;
  readonly log: Log;
  readonly replicated: ReplicatedLog;
  readonly state: StateClient;
  readonly pending: PendingIndex;
  readonly liveSnapshots: { readonly count: number };
  readonly pins: SnapshotPins;
  readonly checkpoint: Checkpoint;
  readonly recovery: RecoveryReport;
  /** Rebuilds of the state since the open. */
  readonly rebuilds: Pick<StateRenewal, 'rebuilds' | 'lastRebuild'>;
  /** The sync mode of the log. */
  readonly syncMode: string;
  readonly openWriters: () => number;
  /** Why the store cannot serve, or null. */
  readonly failure: () => ThemisError | null;
  readonly calls: CallMeter;
  readonly blobs: Pick<BlobLayer, 'sample'>;
}

export class Observation {
  readonly archive: ArchiveBinding;
  /** Set once the store exists. */
  health: (() => Health) | null = null;
  readonly #deps: ObservedDeps;
  readonly #redundancy: StoreRedundancy;
  readonly metrics: Metrics;

  constructor(deps: ObservedDeps) {
    this.#deps = deps;
    this.#redundancy = storeRedundancy(deps.backend, deps.options);
    const { arena, backend, metrics, recovery } = deps;
    this.archive = new ArchiveBinding(backend.events);
    this.metrics = new Metrics({
      archive: this.archive,
      arena,
      backend,
      monitor: monitorOf(deps, () => this.health?.() ?? null),
      sample: () => this.#sample(),
    });
    metrics.recoverySeconds.set(recovery.durationMs / 1000);
    metrics.recoveryRecords.set(recovery.logRecords);
    metrics.recoveryCutBytes.set(recovery.tornTail?.bytes ?? 0);
    if (recovery.rebuilt !== null) metrics.stateRebuilds.inc();
  }

  /** Starts the objectives, and opens the port if there is one. Throws THEMIS_PORT_UNAVAILABLE. */
  listen(): Promise<void> {
    const { options, failure } = this.#deps;
    this.metrics.monitor.start();
    return this.metrics.listen(options, () => failure()?.message ?? null);
  }

  get spaceLevel(): SpaceLevel {
    return this.#deps.log.spaceLevel;
  }

  status(): StoreStatus {
    const { options, backend, log, replicated, state, pending, checkpoint, recovery } = this.#deps;
    const { rebuilds, lastRebuild } = this.#deps.rebuilds;
    return {
      location: options.location,
      kernel: { name: backend.kernel.kernel.name, reason: backend.kernel.reason },
      durability: options.durability,
      syncMode: this.#deps.syncMode,
      ...this.#redundancy,
      committedIndex: replicated.committedIndex,
      appliedIndex: state.appliedIndex,
      pendingOperations: pending.size,
      openWriters: this.#deps.openWriters(),
      ringUsedBytes: log.usedBytes,
      ringBytes: log.memory.length,
      liveSnapshots: this.#deps.liveSnapshots.count,
      oldestSnapshot: this.#deps.pins.oldest,
      snapshotIndex: checkpoint.index,
      stateRebuilds: rebuilds + (recovery.rebuilt === null ? 0 : 1),
      lastRebuild: lastRebuild ?? recovery.rebuilt,
      recovery,
      ...this.archive.fields,
    };
  }

  close(): Promise<void> {
    return this.metrics.close();
  }

  #sample(): void {
    const { backend, metrics, log, pending, replicated, state } = this.#deps;
    metrics.ringUsedBytes.set(log.usedBytes);
    metrics.pendingOperations.set(pending.size);
    metrics.cacheBytes.set(pending.cache?.bytes ?? 0);
    metrics.showPins(this.#deps.pins);
    metrics.computeQueued.set(backend.computeQueued);
    metrics.applyLagOperations.set(replicated.committedIndex - state.appliedIndex);
    this.#deps.blobs.sample();
    metrics.showHealth(this.health?.() ?? null);
  }
}

/** A plain store has one shard, number 1, which works unless its log or state has failed. */
function monitorOf(
  { calls, failure, options, backend, arena }: ObservedDeps,
  health: () => Health | null,
): SloMonitor {
  const { clock, timers, host } = backend;
  // A closing store has not failed; its last measurement runs during the close.
  const works = (): boolean => (failure()?.code ?? 'THEMIS_CLOSED') === 'THEMIS_CLOSED';
  const store: MonitoredStore = {
    node: 0,
    isOneShard: true,
    calls,
    states: () => new Map([[1, works()]]),
    lags: () => new Map(),
    syncs: () => arena.totals('themis_log_sync_seconds'),
    durability: () => durabilityOf(health()),
  };
  const { slo: objectives, location: directory, readOnly } = options;
  const saves = readOnly ? 'none' : 'used';
  return new SloMonitor({ store, objectives, directory, saves, clock, timers, host });
}
