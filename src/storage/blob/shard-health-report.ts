/**
 * The health of a shard's large values, which reports call documents. The first match applies:
 *
 *   a document lost more than its redundancy                 FAILED
 *   repairs run or are about to, or a device is rebuilding   REBUILDING
 *   a document lacks a fragment, a device is failed or
 *     degraded, or the catalog could not be surveyed         DEGRADED
 *   otherwise                                                HEALTHY
 */
export type ShardStatus = 'HEALTHY' | 'DEGRADED' | 'FAILED' | 'REBUILDING';

export interface ShardHealthReport {
  readonly shardId: string;
  readonly status: ShardStatus;
  readonly documentsScanned: number;
  readonly documentsHealthy: number;
  readonly documentsDegraded: number;
  readonly documentsUnrecoverable: number;
  /** How many more fragments every degraded document may lose; null when none is degraded. */
  readonly redundancyLeft: number | null;
  /**
   * Wall-clock times of the last survey and the last repair, in milliseconds; null for never. A
   * survey stays valid until a node may have lost fragments.
   */
  readonly lastScan: number | null;
  readonly lastRepair: number | null;
  readonly lastError: string | null;
}

/** Facts about the active devices of a plain store. */
export interface PlaceFacts {
  /** Failed or degraded. */
  readonly isDeviceUnhealthy?: boolean;
  readonly isDeviceRebuilding?: boolean;
}

export interface ShardFacts extends PlaceFacts {
  /** The last survey read the whole catalog. */
  readonly isSurveyed: boolean;
  readonly scanned: number;
  /** For each document that lacks fragments, how many more it can lose. */
  readonly spares: readonly number[];
  /** Repairs run, or are about to. */
  readonly isRepairing: boolean;
}

export function healthReport(
  facts: ShardFacts,
): Omit<ShardHealthReport, 'shardId' | 'lastScan' | 'lastRepair' | 'lastError'> {
  const { scanned, spares } = facts;
  const degraded = spares.filter((spare) => spare >= 0);
  const least = degraded.reduce((left, spare) => Math.min(left, spare), Infinity);
  return {
    status: statusOf(facts),
    documentsScanned: scanned,
    documentsHealthy: Math.max(0, scanned - spares.length),
    documentsDegraded: degraded.length,
    documentsUnrecoverable: spares.length - degraded.length,
    redundancyLeft: degraded.length === 0 ? null : least,
  };
}

function statusOf(facts: ShardFacts): ShardStatus {
  if (facts.spares.some((spare) => spare < 0)) return 'FAILED';
  if (facts.isRepairing || facts.isDeviceRebuilding) return 'REBUILDING';
  const isWhole = facts.isSurveyed && facts.spares.length === 0 && !facts.isDeviceUnhealthy;
  return isWhole ? 'HEALTHY' : 'DEGRADED';
}

/** Combines the reports of several shards; `shardId` is empty. */
export function sumOfReports(reports: readonly ShardHealthReport[]): ShardHealthReport {
  const sum = (of: (report: ShardHealthReport) => number): number => {
    return reports.reduce((total, report) => total + of(report), 0);
  };
  const known = (of: (report: ShardHealthReport) => number | null): number[] => {
    return reports.flatMap((report) => of(report) ?? []).sort((a, b) => a - b);
  };
  const isSome = (status: ShardStatus): boolean => reports.some((one) => one.status === status);
  return {
    shardId: '',
    status: (['FAILED', 'REBUILDING', 'DEGRADED'] as const).find(isSome) ?? 'HEALTHY',
    documentsScanned: sum(({ documentsScanned }) => documentsScanned),
    documentsHealthy: sum(({ documentsHealthy }) => documentsHealthy),
    documentsDegraded: sum(({ documentsDegraded }) => documentsDegraded),
    documentsUnrecoverable: sum(({ documentsUnrecoverable }) => documentsUnrecoverable),
    redundancyLeft: known(({ redundancyLeft }) => redundancyLeft)[0] ?? null,
    lastScan: known(({ lastScan }) => lastScan)[0] ?? null,
    lastRepair: known(({ lastRepair }) => lastRepair).at(-1) ?? null,
    lastError: reports.find(({ lastError }) => lastError !== null)?.lastError ?? null,
  };
}

/** For the gauge themis_shard_health. */
export const statusCodes: Readonly<Record<ShardStatus, number>> = {
  HEALTHY: 0,
  DEGRADED: 1,
  FAILED: 2,
  REBUILDING: 3,
};
