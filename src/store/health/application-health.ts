/**
 * Divides the disks among applications, without quotas. A sublevel that holds many times the room
 * that is left takes no further puts, so the largest is refused first, and small ones last.
 */
import { replicasWantedIn } from '../../protocols/metadata/index.js';
import type { ApplicationHealth, ClusterReport } from '../contract/index.js';

export function judgeApplications(cluster: ClusterReport): ApplicationHealth[] {
  const reports = cluster.nodes.flatMap(({ report }) => report?.applications ?? []);
  const replicas = Math.min(replicasWantedIn(cluster), cluster.nodes.length);
  // Fewer full disks leave each shard a majority, and stop no write.
  const crowdedMin = Math.ceil(replicas / 2);
  return Array.from(
    Map.groupBy(reports, ({ sublevel }) => sublevel),
    ([sublevel, all]) => ({
      sublevel,
      bytes: all.reduce((sum, { bytes }) => sum + bytes, 0),
      calls: all.reduce((sum, { calls }) => sum + calls, 0),
      isRefused: all.filter(({ isCrowding }) => isCrowding).length >= crowdedMin,
    }),
  ).sort((a, b) => b.bytes - a.bytes);
}

export function applicationFindings(applications: readonly ApplicationHealth[]): string[] {
  return applications.flatMap(({ sublevel, isRefused }) => {
    if (!isRefused) return [];
    const advice = 'Delete entries there, or add space.';
    return `The disks run short, so puts into the sublevel ${sublevel} are refused. ${advice}`;
  });
}
