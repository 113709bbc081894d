/** The findings of `health` about large values and their devices. */
import type { ShardHealthReport } from '../../storage/blob/index.ts';
import type { ClusterReport, DeviceStatus, GroupHealth, NodeHealth } from '../contract/index.ts';
import { named } from './words.ts';

export const withoutParity =
  'Large values are stored without parity: each is unavailable without the node that has it.';

/** Nodes that every whole large value can lose; Infinity without large values. */
export function parityOf({ nodes }: ClusterReport): number {
  return Math.min(...nodes.map(({ report }) => report?.parityMin ?? Infinity));
}

export const unsurveyed = 'Large values may lack copies: their survey has not ended.';

/**
 * Whether the leaders have yet to count the fragments on the nodes that now have the small values.
 * Until they have, a report without incomplete values proves nothing.
 */
export function isUnsurveyed({ nodes }: ClusterReport, groups: readonly GroupHealth[]): boolean {
  const reports = nodes.flatMap(({ report }) => report ?? []);
  if (reports.some(({ shards }) => shards?.some(({ lastScan }) => lastScan === null))) return true;
  if (!hasFragments({ nodes })) return false;
  // Between two leaders nobody reports the values of a shard.
  const replicas = reports.flatMap((report) => report.groups);
  const led = new Set(replicas.flatMap(({ group, isServing }) => (isServing ? group : [])));
  if (groups.some(({ group, slots }) => group !== 0 && slots > 0 && !led.has(group))) return true;
  // A lost node that returns gets its replicas first, and fragments once a leader sees it active.
  const skipped = reports
    .flatMap(({ shards, directory }) => (shards?.length ? (directory?.departing ?? []) : []))
    .flatMap(({ node, state }) => (state === 'LOST' ? node : []));
  return nodes.some(({ node, report }) => skipped.includes(node) && report?.groups.length);
}

export function hasFragments({ nodes }: Pick<ClusterReport, 'nodes'>): boolean {
  return nodes.some(({ report }) => (report?.fragments ?? 0) > 0);
}

/** The event that may still bring back fragments of unreadable values; null if none can. */
export function awaitedForValues(
  nodes: readonly NodeHealth[],
  reports: readonly ShardHealthReport[],
): string | null {
  const away = nodes.flatMap(({ node, state, condition }) => {
    const isAway = state === 'LOST' || ['silent', 'starting', 'cut off'].includes(condition);
    // A node gets no fragments before it has joined.
    return isAway && state !== 'JOINING' ? node : [];
  });
  if (away.length > 0) return `${named('node', away)} to return`;
  const isOutdated = reports.some((one) => one.status === 'FAILED' && one.lastScan === null);
  return isOutdated ? 'a survey of all nodes' : null;
}

/** `awaited`: see `awaitedForValues`. */
export function blobFindings(
  devices: readonly DeviceStatus[],
  reports: readonly ShardHealthReport[],
  awaited: string | null = null,
): string[] {
  const findings: string[] = [];
  for (const { number, path, role, state, why } of devices) {
    if (state === 'healthy') continue;
    findings.push(`Device ${number} (${path}, ${role}) is ${state}: ${why}.`);
  }
  for (const report of reports) {
    const { documentsDegraded: count, documentsUnrecoverable: lost, redundancyLeft } = report;
    if (lost > 0) findings.push(unreadable(lost, awaited));
    const many = redundancyLeft === 0 ? 'some' : 'each';
    const left = `${count === 1 ? 'it' : many} can lose ${redundancyLeft || 'no'} more`;
    if (count > 0) findings.push(`${values(count, 'lacks', 'lack')} fragments; ${left}.`);
    const { lastError, status } = report;
    if (lastError !== null && status !== 'HEALTHY') findings.push(lastError);
  }
  return findings;
}

function unreadable(count: number, awaited: string | null): string {
  if (awaited === null) return `${values(count, 'has', 'have')} lost too many fragments.`;
  return `${values(count, 'is', 'are')} unreadable for now: the repair waits for ${awaited}.`;
}

function values(count: number, singular: string, plural: string): string {
  return count === 1 ? `1 large value ${singular}` : `${count} large values ${plural}`;
}
