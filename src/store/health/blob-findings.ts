/** The findings of `health` about large values and their devices. */
import type { ShardHealthReport } from '../../storage/blob/index.js';
import type { ClusterReport, DeviceStatus } from '../contract/index.js';
import { asFinding, type HealthFinding } from './findings.js';

export const withoutParity =
  'Large values are stored without parity: each is unavailable without the node that has it.';

/** Nodes that every whole large value can lose; Infinity without large values. */
export function parityOf({ nodes }: ClusterReport): number {
  return Math.min(...nodes.map(({ report }) => report?.parityMin ?? Infinity));
}

export function blobFindings(
  devices: readonly DeviceStatus[],
  reports: readonly ShardHealthReport[],
): HealthFinding[] {
  const findings: HealthFinding[] = [];
  for (const device of devices) {
    if (device.state !== 'healthy') findings.push({ ...device, kind: 'device' });
  }
  for (const report of reports) {
    const { documentsDegraded: count, documentsUnrecoverable: lost, redundancyLeft } = report;
    if (lost > 0) findings.push({ kind: 'values lost', count: lost });
    if (count > 0) findings.push({ kind: 'values degraded', count, redundancyLeft });
    const { lastError, status } = report;
    if (lastError !== null && status !== 'HEALTHY') findings.push(asFinding(lastError));
  }
  return findings;
}
