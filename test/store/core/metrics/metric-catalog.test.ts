/** The catalog: what every instrument counts, and that all of it fits the arena. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { errorCodes } from '../../../../src/runtime/base/index.ts';
import { attachRegion, MetricsArena } from '../../../../src/runtime/telemetry/index.ts';
import {
  defineMetrics,
  operationKinds,
} from '../../../../src/store/core/metrics/metric-catalog.ts';

function readValue(arena: MetricsArena, name: string, label?: string): number | undefined {
  const { series } = arena.read(name);
  return series.find(({ labels }) => label === undefined || Object.values(labels).includes(label))
    ?.value;
}

test('every metric has its name, its kind and base units', () => {
  const arena = new MetricsArena();
  defineMetrics(arena);
  const kinds = arena.names().map((name) => `${name} ${arena.read(name).kind}`);
  assert.equal(kinds, [
    'themis_log_sync_seconds histogram',
    'themis_log_batch_bytes histogram',
    'themis_log_batch_records histogram',
    'themis_log_ring_used_bytes gauge',
    'themis_engine_pending_operations gauge',
    'themis_state_apply_lag_operations gauge',
    'themis_oldest_commit_seconds gauge',
    'themis_expiry_lag_seconds gauge',
    'themis_state_applied_batches_total counter',
    'themis_compute_queued_tasks gauge',
    'themis_engine_operations_total counter',
    'themis_recovery_duration_seconds gauge',
    'themis_recovery_records gauge',
    'themis_recovery_cut_bytes gauge',
    'themis_oldest_snapshot_age_seconds gauge',
    'themis_health_verdict gauge',
    'themis_health_nodes_may_fail gauge',
    'themis_snapshot_taken_total counter',
    'themis_state_rebuilds_total counter',
    'themis_state_fetched_bytes_total counter',
    'themis_state_divergences_total counter',
    'themis_replica_comparisons_total counter',
    'themis_state_cache_reads_total counter',
    'themis_state_cache_scans_total counter',
    'themis_state_cache_bytes gauge',
    'themis_shard_repair_scans_total counter',
    'themis_shard_repair_documents_scanned_total counter',
    'themis_shard_repair_attempts_total counter',
    'themis_shard_repair_successes_total counter',
    'themis_shard_repair_failures_total counter',
    'themis_shard_repair_duration_seconds histogram',
    'themis_shard_health gauge',
    'themis_shard_degraded_documents gauge',
    'themis_shard_fragments_verified_total counter',
    'themis_shard_fragments_damaged_total counter',
    'themis_shard_fragments_rebuilt_total counter',
    'themis_shard_repair_read_bytes_total counter',
    'themis_shard_scrub_age_seconds gauge',
    'themis_shard_redundancy_documents gauge',
    'themis_saga_steps_total counter',
    'themis_saga_compensations_total counter',
    'themis_saga_transactions_total counter',
    'themis_saga_duration_seconds histogram',
    'themis_2pc_transactions_total counter',
    'themis_2pc_prepare_phase_duration_seconds histogram',
    'themis_2pc_commit_phase_duration_seconds histogram',
    'themis_2pc_aborts_total counter',
    'themis_2pc_participant_response_latency_seconds histogram',
    'themis_active_transactions gauge',
    'themis_blocked_transactions gauge',
    'themis_transaction_timeouts_total counter',
    'themis_3pc_transactions_total counter',
    'themis_3pc_precommit_phase_duration_seconds histogram',
    'themis_3pc_timeouts_total counter',
    'themis_percolator_transactions_total counter',
    'themis_percolator_lock_acquisition_latency_seconds histogram',
    'themis_percolator_lock_releases_total counter',
    'themis_percolator_write_intents gauge',
    'themis_percolator_conflicts_total counter',
    'themis_state_checksum_failures_total counter',
    'themis_engine_errors_total counter',
  ]);
});

test('operations are counted by kind', () => {
  const arena = new MetricsArena();
  const metrics = defineMetrics(arena);
  for (const [index, kind] of operationKinds.entries()) metrics.operations[kind].add(index + 1);
  operationKinds.forEach((kind, index) => {
    assert.is(readValue(arena, 'themis_engine_operations_total', kind), index + 1, kind);
  });
});

test('errors are counted by code, and unknown codes together', () => {
  const arena = new MetricsArena();
  const metrics = defineMetrics(arena);
  for (const code of Object.keys(errorCodes)) metrics.countError(code);
  metrics.countError('LEVEL_NOT_FOUND');
  metrics.countError('anything');
  const counts = arena.read('themis_engine_errors_total').series;
  assert.is(counts.length, Object.keys(errorCodes).length + 1);
  for (const { labels, value } of counts) {
    assert.is(value, Object.values(labels)[0] === 'other' ? 2 : 1, JSON.stringify(labels));
  }
});

test('each instrument moves the metric of its name', () => {
  const arena = new MetricsArena();
  const metrics = defineMetrics(arena);
  metrics.logSyncSeconds.observe(0.5);
  metrics.logBatchBytes.observe(4096);
  metrics.logBatchRecords.observe(3);
  metrics.ringUsedBytes.set(4);
  metrics.pendingOperations.set(5);
  metrics.applyLagOperations.set(6);
  metrics.oldestCommitSeconds.set(6.25);
  metrics.expiryLagSeconds.set(6.5);
  metrics.appliedBatches.add(7);
  metrics.computeQueued.set(7.5);
  metrics.recoverySeconds.set(8);
  metrics.recoveryRecords.set(9);
  metrics.recoveryCutBytes.set(10);
  const agesMs = { snapshot: 10_500, iterator: 0, stream: 0, transaction: 0, backup: 0 };
  metrics.showPins({ agesMs });
  metrics.snapshotsTaken.add(11);
  metrics.stateRebuilds.add(12);
  metrics.rangeRepairBytes.add(12.5);
  metrics.stateDivergences.add(13);
  metrics.comparisons.equal.add(13.5);
  metrics.checksumFailures.add(14);
  const values = arena
    .names()
    .filter(
      (name) =>
        !/^themis_(engine_operations|engine_errors|health|shard|saga|state_cache|[23]pc|percolator|.*transact)/.test(
          name,
        ),
    )
    .map((name) => readValue(arena, name));
  assert.equal(
    values,
    [0.5, 4096, 3, 4, 5, 6, 6.25, 6.5, 7, 7.5, 8, 9, 10, 10.5, 11, 12, 12.5, 13, 13.5, 14],
  );
});

test('reads of the cache are counted by result', () => {
  const arena = new MetricsArena();
  const { cachedReads } = defineMetrics(arena);
  cachedReads.values.hits.inc();
  cachedReads.values.hits.inc();
  cachedReads.values.misses.inc();
  assert.is(readValue(arena, 'themis_state_cache_reads_total', 'hit'), 2);
  assert.is(readValue(arena, 'themis_state_cache_reads_total', 'miss'), 1);
});

test('threads find what they count', () => {
  const arena = new MetricsArena();
  defineMetrics(arena);
  const layout = arena.layout();
  attachRegion(layout, 'log').histogram('themis_log_sync_seconds').observe(0.001);
  attachRegion(layout, 'state').counter('themis_state_applied_batches_total').inc();
  assert.is(readValue(arena, 'themis_log_sync_seconds'), 0.001);
  assert.is(readValue(arena, 'themis_state_applied_batches_total'), 1);
});

test.run();
