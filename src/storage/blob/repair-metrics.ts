/** Metrics of repair and scrub. */
import { type Gauge, logLinearBounds, type MetricsArena } from '../../runtime/telemetry/index.ts';
import { type ShardStatus, statusCodes } from './shard-health-report.ts';

/**
 * The label `spare`: how many more fragments a document can lose. The set is fixed for all codes.
 */
export const spareLabels = ['lost', '0', '1', '2', '3', 'more'] as const;
export type SpareLabel = (typeof spareLabels)[number];

/** The one shard of a plain store. */
export const shardId = '0';

export type RepairMetrics = Readonly<ReturnType<typeof defineRepairMetrics>>;

export function spareLabel(spare: number): SpareLabel {
  if (spare < 0) return 'lost';
  return spareLabels[spare + 1] ?? 'more';
}

/** Sets the gauges. `spares`: see ShardFacts. */
export function showRedundancy(
  metrics: Pick<RepairMetrics, 'health' | 'degradedDocuments' | 'documentsBySpare'>,
  status: ShardStatus,
  spares: readonly number[],
): void {
  metrics.health.set(statusCodes[status]);
  metrics.degradedDocuments.set(spares.length);
  for (const label of spareLabels) {
    const own = spares.filter((spare) => spareLabel(spare) === label);
    metrics.documentsBySpare[label].set(own.length);
  }
}

/** `shardId` is the label `shard`. */
export function defineRepairMetrics(arena: MetricsArena, shardId: string) {
  const counter = (name: string, help: string) => arena.counter(`themis_shard_${name}`, help);
  const shard = { shard: shardId };
  const bySpare = (spare: SpareLabel) => {
    const help =
      'Large values that are not whole, by how many more of their fragments may be lost.';
    return [spare, arena.gauge('themis_shard_redundancy_documents', help, { ...shard, spare })];
  };
  return {
    scans: counter('repair_scans_total', 'Surveys of all large values.'),
    documentsScanned: counter('repair_documents_scanned_total', 'Large values surveyed.'),
    attempts: counter('repair_attempts_total', 'Repairs of large values that were begun.'),
    successes: counter('repair_successes_total', 'Repairs after which nothing was missing.'),
    failures: counter('repair_failures_total', 'Repairs that failed and are tried again.'),
    durationSeconds: arena.histogram(
      'themis_shard_repair_duration_seconds',
      'Time to repair one large value.',
      logLinearBounds(0.001, 1000),
    ),
    health: arena.gauge(
      'themis_shard_health',
      'Health of the shard: 0 healthy, 1 degraded, 2 failed, 3 rebuilding.',
      shard,
    ),
    degradedDocuments: arena.gauge(
      'themis_shard_degraded_documents',
      'Large values that lack a fragment.',
      shard,
    ),
    fragmentsVerified: counter('fragments_verified_total', 'Fragments that the scrub found sound.'),
    fragmentsDamaged: counter('fragments_damaged_total', 'Fragments that were found damaged.'),
    fragmentsRebuilt: counter('fragments_rebuilt_total', 'Fragments that were rebuilt.'),
    readBytes: counter('repair_read_bytes_total', 'Bytes read from devices to repair.'),
    scrubAgeSeconds: arena.gauge(
      'themis_shard_scrub_age_seconds',
      'Time since the last whole pass of the scrub began.',
      shard,
    ),
    documentsBySpare: Object.fromEntries(spareLabels.map(bySpare)) as Record<SpareLabel, Gauge>,
  };
}

export type RepairCounts = Readonly<
  Record<'scans' | 'attempts' | 'successes' | 'failures' | 'seconds', number>
>;

/** `seconds`: the time that all successes took. */
export function repairCountsOf(arena: MetricsArena | undefined): RepairCounts {
  const sum = (name: string) => arena?.read(`themis_shard_repair_${name}`).series[0]?.value ?? 0;
  return {
    scans: sum('scans_total'),
    attempts: sum('attempts_total'),
    successes: sum('successes_total'),
    failures: sum('failures_total'),
    seconds: sum('duration_seconds'),
  };
}
