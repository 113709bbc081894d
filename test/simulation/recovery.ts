/** Invariants after all faults are healed. */
import type { Cluster } from './cluster.ts';
import type { Swarm } from './swarm.ts';

/** Why not everything has recovered, or null. */
export function whyUnsettled({ places }: Cluster, groups: number): string | null {
  for (let group = 0; group < groups; group++) {
    let leads = false;
    const indexes: number[] = [];
    let voters = 0;
    for (const { life, node } of places) {
      if (life === null) return `node ${node} is down`;
      const replica = life.replica.replica(group);
      const role = replica?.role;
      if (role?.kind === 'leader' && role.ready) leads = true;
      indexes.push(life.machines.get(group)?.index ?? 0);
      voters = replica?.membership.members.filter((one) => one.role === 'voter').length ?? 0;
    }
    if (!leads) return `group ${group} has no leader`;
    if (indexes.some((index) => index !== indexes[0])) {
      return `group ${group} is applied up to ${indexes.join(', ')}`;
    }
    if (voters < places.length) return `group ${group} has not all voters back`;
  }
  return null;
}

/** Entries may pass what a replica keeps by those of one window, which are on their way. */
const windowBytes = 64 * 1024;
/** A quick log fills a hundred segments until somebody looks which of them are needed. */
const segmentsMax = 250;

/** Describes a structure that exceeds its limit in a settled cluster, or returns null. */
export function excessOf({ places }: Cluster, { groups, keptBytes }: Swarm): string | null {
  for (const { node, life, fileSystem } of places) {
    if (life === null) continue;
    for (let group = 0; group < groups; group++) {
      const replica = life.replica.replica(group);
      if (replica === undefined) continue;
      const blocks = replica.blocksBetween(replica.firstIndex, replica.nextIndex - 1);
      const bytes = blocks.reduce((sum, block) => sum + block.bytes, 0);
      if (bytes > keptBytes + windowBytes) {
        return `node ${node} keeps ${bytes} bytes of entries of group ${group}`;
      }
    }
    const segments = fileSystem.list('/data/log').filter((name) => name.endsWith('.wal')).length;
    if (segments > segmentsMax) return `the log of node ${node} has ${segments} segments`;
  }
  return null;
}
