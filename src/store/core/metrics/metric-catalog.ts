/**
 * Every metric of the embedded engine: name, unit, help and buckets, defined once at start.
 *
 * Names are `themis_<subsystem>_<what>_<unit>[_total]` in base units (seconds, bytes). Other
 * threads find their instruments by name in their region (telemetry's attachRegion): themis_log_*
 * in region `log`, themis_state_* in region `state`.
 */

import { defineSagaMetrics } from '../../../protocols/saga/index.ts';
import { defineTransactionMetrics } from '../../../protocols/transaction/index.ts';
import { codeOf, type ErrorCode, errorCodes, isErrorCode } from '../../../runtime/base/index.ts';
import {
  type Counter,
  type Gauge,
  logLinearBounds,
  type MetricsArena,
} from '../../../runtime/telemetry/index.ts';
import { defineRepairMetrics, shardId } from '../../../storage/blob/index.ts';
import type { ReadCacheMeter } from '../../../storage/state/index.ts';
import type { Health } from '../../contract/index.ts';
import { verdictCodes } from '../../health/index.ts';
import { type LeaseKind, pinKinds, type SnapshotPins } from '../../scans/index.ts';

/** The values of the label `operation`. */
export const operationKinds = [
  'put',
  'delete',
  'batch',
  'clear',
  'get',
  'get_many',
  'scan',
  'snapshot',
] as const;

export type OperationKind = (typeof operationKinds)[number];

export type EngineMetrics = Readonly<ReturnType<typeof defineMetrics>>;

/** Syncs take from a few microseconds (a disk with a battery) to seconds (a failing one). */
const syncSeconds = logLinearBounds(0.00001, 10);
const batchBytes = [4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048, 4096, 32768].map(
  (kibibytes) => kibibytes * 1024,
);
const batchRecords = Array.from({ length: 14 }, (_, power) => 2 ** power);

/** `failed` receives every error that `countFailure` does. */
export function defineMetrics(arena: MetricsArena, failed?: (error: unknown) => void) {
  const gauge = (name: string, help: string): Gauge => arena.gauge(name, help);
  const counter = (name: string, help: string): Counter => arena.counter(name, help);
  return {
    logSyncSeconds: arena.histogram(
      'themis_log_sync_seconds',
      'Time to write one batch of the log and make it durable.',
      syncSeconds,
    ),
    logBatchBytes: arena.histogram(
      'themis_log_batch_bytes',
      'Size of the batches written to the log.',
      batchBytes,
    ),
    logBatchRecords: arena.histogram(
      'themis_log_batch_records',
      'Records in the batches written to the log.',
      batchRecords,
    ),
    ...defineBacklogs(gauge),
    appliedBatches: counter(
      'themis_state_applied_batches_total',
      'Atomic batches applied to LevelDB.',
    ),
    computeQueued: gauge('themis_compute_queued_tasks', 'Tasks that wait for a compute thread.'),
    operations: defineOperations(arena),
    recoverySeconds: gauge('themis_recovery_duration_seconds', 'Time the last recovery took.'),
    recoveryRecords: gauge('themis_recovery_records', 'Log records read by the last recovery.'),
    recoveryCutBytes: gauge(
      'themis_recovery_cut_bytes',
      'Bytes of a torn tail that the last recovery cut and kept aside.',
    ),
    showPins: definePins(arena),
    showHealth: defineHealthGauges(arena),
    snapshotsTaken: counter('themis_snapshot_taken_total', 'Snapshots of the state written.'),
    stateRebuilds: counter(
      'themis_state_rebuilds_total',
      'Times the applied state was rebuilt from snapshot and log.',
    ),
    rangeRepairBytes: counter(
      'themis_state_fetched_bytes_total',
      'Bytes of records that damaged replicas took from other replicas.',
    ),
    stateDivergences: counter(
      'themis_state_divergences_total',
      'States of replicas that differed from those of a quorum and were replaced.',
    ),
    comparisons: defineComparisons(arena),
    cachedReads: defineCachedReads(arena),
    cacheBytes: gauge('themis_state_cache_bytes', 'Memory of what was read and is kept.'),
    repair: defineRepairMetrics(arena, shardId),
    sagas: defineSagaMetrics(arena),
    transactions: defineTransactionMetrics(arena),
    ...defineFailures(arena, failed),
  };
}

function defineBacklogs(gauge: (name: string, help: string) => Gauge) {
  return {
    ringUsedBytes: gauge(
      'themis_log_ring_used_bytes',
      'Room of the ring between the threads that is in use.',
    ),
    pendingOperations: gauge(
      'themis_engine_pending_operations',
      'Operations accepted and not yet applied to the state.',
    ),
    applyLagOperations: gauge(
      'themis_state_apply_lag_operations',
      'Operations acknowledged and not yet applied to LevelDB.',
    ),
    oldestCommitSeconds: gauge(
      'themis_oldest_commit_seconds',
      'Age of the oldest unfinished commit over several shards, without the time of a long commit.',
    ),
    expiryLagSeconds: gauge(
      'themis_expiry_lag_seconds',
      'Time since the expiry of the oldest value that waits for its deletion.',
    ),
  };
}

function defineFailures(arena: MetricsArena, failed: ((error: unknown) => void) | undefined) {
  const checksumFailures = arena.counter(
    'themis_state_checksum_failures_total',
    'Reads of the applied state whose checksum did not match.',
  );
  const help = 'Operations that failed, by code.';
  const codes = [...(Object.keys(errorCodes) as ErrorCode[]), 'other' as const];
  const errors = arena.counters('themis_engine_errors_total', help, ['code', codes]);
  const countError = (code: string): void => errors[isErrorCode(code) ? code : 'other'].inc();
  // A damaged record also counts as a checksum failure.
  const countFailure = (error: unknown): void => {
    const code = codeOf(error) ?? 'other';
    countError(code);
    failed?.(error);
    if (code === 'THEMIS_STATE_CORRUPT') checksumFailures.inc();
  };
  return { checksumFailures, countError, countFailure };
}

function defineComparisons(arena: MetricsArena) {
  const help = 'Comparisons of the replicas of a shard, by result.';
  const results = ['equal', 'different', 'incomplete'] as const;
  return arena.counters('themis_replica_comparisons_total', help, ['result', results]);
}

function defineCachedReads(arena: MetricsArena): ReadCacheMeter {
  const define = (name: string, help: string) => ({
    hits: arena.counter(name, help, { result: 'hit' }),
    misses: arena.counter(name, help, { result: 'miss' }),
  });
  return {
    values: define('themis_state_cache_reads_total', 'Reads that looked into the cache of values.'),
    ranges: define('themis_state_cache_scans_total', 'Reads of ranges from the cache of blocks.'),
  };
}

function defineOperations(arena: MetricsArena): Record<OperationKind, Counter> {
  const help = 'Operations asked for, by kind.';
  return arena.counters('themis_engine_operations_total', help, ['operation', operationKinds]);
}

/** The returned function updates the age gauges of open snapshots, iterators and streams. */
function definePins(arena: MetricsArena): (pins: Pick<SnapshotPins, 'agesMs'>) => void {
  const help = 'Age of the oldest open one of a kind; what was replaced since stays on disk.';
  const define = (kind: LeaseKind) => {
    return [kind, arena.gauge('themis_oldest_snapshot_age_seconds', help, { kind })] as const;
  };
  const gauges = pinKinds.map(define);
  return ({ agesMs }) => {
    for (const [kind, gauge] of gauges) gauge.set(agesMs[kind] / 1_000);
  };
}

/** Null: there is no verdict yet, because the store is being opened. */
type ShowHealth = (health: Pick<Health, 'verdict' | 'mayFail'> | null) => void;

/**
 * The gauges of a node that has no verdict yet. It serves nothing, so it must not look healthier
 * than nodes that report `failed`.
 */
export const unjudgedNode = { verdict: 'failed', mayFail: 0 } as const;

/** The verdict as gauges, for alerts. */
export function defineHealthGauges(arena: MetricsArena): ShowHealth {
  const verdict = arena.gauge(
    'themis_health_verdict',
    'The verdict: 0 healthy, 1 degraded, 2 failed.',
  );
  const mayFail = arena.gauge(
    'themis_health_nodes_may_fail',
    'Nodes that may fail while all data stays available.',
  );
  return (health) => {
    verdict.set(verdictCodes[health?.verdict ?? 'degraded']);
    mayFail.set(health?.mayFail ?? 0);
  };
}
