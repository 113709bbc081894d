/**
 * Feature levels, and the ratchet of a cluster.
 *
 * Each release has a feature level, which it names in its greetings. A cluster has one, too: the
 * highest level that all its nodes have had together. It never falls. A call or format of level n
 * may be used once the cluster has level n, and no feature has a gate of its own.
 */
import { ThemisError } from '../../runtime/base/index.ts';
import type { Topology, TopologyUpdate } from './cluster-directory.ts';
import type { Introduction } from './introduction.ts';

/** Rises with each release that adds a call, or a format that all nodes must read. */
export const featureLevel = 8;

/** The only earlier release whose nodes run beside these, and whose clients they serve. */
export const previousRelease = { version: '0.6.0', level: 7 } as const;

export function clusterLevel(topology: Pick<Topology, 'level'> | null): number {
  return topology?.level ?? previousRelease.level;
}

/** Raises the cluster's level once every node has answered with this release. */
export function raisedLevel(
  topology: Topology,
  introductions: readonly Introduction[],
): Pick<TopologyUpdate, 'level'> {
  if (clusterLevel(topology) >= featureLevel) return {};
  const upgraded = introductions
    .filter((one) => one.featureLevel >= featureLevel)
    .map(({ membership }) => membership?.self.node);
  const awaited = topology.nodes.filter(({ state }) => state !== 'LEFT' && state !== 'LOST');
  return awaited.every(({ node }) => upgraded.includes(node)) ? { level: featureLevel } : {};
}

/** The one check of a node's greeting. Throws THEMIS_UPGRADE_NEEDED. */
export function checkLevel(address: string, level: number, levelOfCluster: number): void {
  const { version } = previousRelease;
  if (level < previousRelease.level) {
    const message =
      `${address} runs a Themis before ${version}, which does not work beside this one. Stop all ` +
      `nodes and upgrade them, or upgrade one at a time to ${version} first.`;
    throw new ThemisError('THEMIS_UPGRADE_NEEDED', message);
  }
  if (level >= Math.min(levelOfCluster, featureLevel)) return;
  const message = `${address} runs Themis ${version}, but its cluster has finished an upgrade. Upgrade that node.`;
  throw new ThemisError('THEMIS_UPGRADE_NEEDED', message);
}
