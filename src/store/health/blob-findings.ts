/** The findings of `health` about large values and their devices. */
import type { ShardHealthReport } from '../../storage/blob/index.js';
import type { ClusterReport, DeviceStatus } from '../contract/index.js';

export const withoutParity =
  'Large values are stored without parity: each is unavailable without the node that has it.';

/** Nodes that every whole large value can lose; Infinity without large values. */
export function parityOf({ nodes }: ClusterReport): number {
  return Math.min(...nodes.map(({ report }) => report?.parityMin ?? Infinity));
}

export function blobFindings(
  devices: readonly DeviceStatus[],
  reports: readonly ShardHealthReport[],
): string[] {
  const findings: string[] = [];
  for (const { number, path, role, state, why } of devices) {
    if (state === 'healthy') continue;
    findings.push(`Device ${number} (${path}, ${role}) is ${state}: ${why}.`);
  }
  for (const report of reports) {
    const { documentsDegraded: count, documentsUnrecoverable: lost, redundancyLeft } = report;
    if (lost > 0) findings.push(`${values(lost, 'has', 'have')} lost too many fragments.`);
    const many = redundancyLeft === 0 ? 'some' : 'each';
    const left = `${count === 1 ? 'it' : many} can lose ${redundancyLeft || 'no'} more`;
    if (count > 0) findings.push(`${values(count, 'lacks', 'lack')} fragments; ${left}.`);
    const { lastError, status } = report;
    if (lastError !== null && status !== 'HEALTHY') findings.push(lastError);
  }
  return findings;
}

function values(count: number, singular: string, plural: string): string {
  return count === 1 ? `1 large value ${singular}` : `${count} large values ${plural}`;
}
