/**
 * The zones that the cluster cannot lose, by the placement of voters and fragments. A node that is
 * away has a finding of its own, and makes no other zone critical.
 */
import { unnamedZone } from '../../protocols/metadata/index.ts';
import { criticalZones, plural } from '../../runtime/base/index.ts';
import type { ClusterReport, CriticalZone, GroupHealth } from '../contract/index.ts';
import { majorityOf } from './without-node.ts';
import { groupsName } from './words.ts';

/** Empty in a cluster of one zone, which makes no claim to survive the loss of a zone. */
export function judgeZones(cluster: ClusterReport, groups: readonly GroupHealth[]): CriticalZone[] {
  const zones = zonesOf(cluster);
  if (zones.length < 2) return [];
  const zoneOf = new Map(cluster.nodes.map(({ node, zone }) => [node, zone]));
  const ofGroups = groups.map((health) => {
    const voters = health.replicas.filter(({ isVoter }) => isVoter);
    const parts = voters.map(({ node }) => [zoneOf.get(node) ?? []].flat());
    const critical = criticalZones(parts, voters.length - majorityOf(health));
    return { group: health.group, critical };
  });
  const ofValues = cluster.nodes.flatMap(({ report }) => report?.valuesByCriticalZone ?? []);
  return zones
    .filter((zone) => zone !== unnamedZone)
    .map((zone) => ({
      zone,
      groups: ofGroups.filter(({ critical }) => critical.includes(zone)).map(({ group }) => group),
      largeValues: ofValues.reduce((sum, [one, count]) => sum + (one === zone ? count : 0), 0),
    }))
    .filter(({ groups: stopped, largeValues }) => stopped.length > 0 || largeValues > 0);
}

export function zoneFinding({ zone, groups, largeValues }: CriticalZone): string {
  const stops = groups.length > 0 ? [`stop ${groupsName(groups)}`] : [];
  const hides = largeValues > 0 ? [`make ${plural(largeValues, 'large value')} unreadable`] : [];
  return (
    `The loss of zone ${zone} would ${[...stops, ...hides].join(' and ')}. ` +
    'If that lasts, add nodes in other zones.'
  );
}

export function zoneCaveats(cluster: ClusterReport): string[] {
  const [zone = unnamedZone, ...others] = zonesOf(cluster);
  if (zone === unnamedZone || others.length > 0 || cluster.nodes.length < 2) return [];
  return [`All nodes are in zone ${zone}, so its loss would stop every shard.`];
}

/** A spare holds nothing, so its zone does not count yet. */
function zonesOf({ nodes }: ClusterReport): string[] {
  return [...new Set(nodes.flatMap(({ zone, isSpare }) => (isSpare ? [] : zone)))].sort();
}
