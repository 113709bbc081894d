/**
 * Divides the disks among applications, without quotas. A sublevel that holds many times the room
 * that is left takes no further puts, so the largest is refused first, and small ones last.
 */
import { replicasWantedIn } from '../../protocols/metadata/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { ApplicationHealth, ClusterReport } from '../contract/index.ts';

/** Whether a sublevel of `bytes` crowds a disk on which all keys take `totalBytes`. */
export function crowds(bytes: number, totalBytes: number, leftBytes: number): boolean {
  // On a full disk any sublevel exceeds the room, but a small one is not the cause.
  if (bytes < Math.max(limits.applicationBytesMin, totalBytes / limits.reserveDivisor))
    return false;
  const marginBytes = Math.min(bytes, limits.applicationMarginBytes);
  return leftBytes < marginBytes + bytes / limits.applicationRoomFactor;
}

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

/** Names only the largest: the refusals of smaller sublevels follow from it. */
export function applicationFindings(applications: readonly ApplicationHealth[]): string[] {
  const sublevel = applications.find(({ isRefused }) => isRefused)?.sublevel;
  if (sublevel === undefined) return [];
  const advice = 'Delete entries there, or add space.';
  return [`The disks run short, so puts into the sublevel ${sublevel} are refused. ${advice}`];
}
