/** Directories and introductions of a played cluster. */
import {
  featureLevel,
  foundingTopology,
  type Introduction,
  type NodeRecord,
  type NodeVitals,
  type Topology,
} from '../../../../src/protocols/metadata/index.ts';

export function addressOf(node: number): string {
  return `db-${node}:7101`;
}

/** `founders` active nodes with two shards, and then the spares, in the given zones. */
export function clusterOf(founders: number, spareZones: readonly string[] = []): Topology {
  const addresses = Array.from({ length: founders }, (_, at) => addressOf(at + 1));
  const topology = foundingTopology(addresses, 2);
  const spares = spareZones.map((zone, at): NodeRecord => {
    const node = founders + at + 1;
    return {
      node,
      incarnation: 1,
      address: addressOf(node),
      zone,
      state: 'JOINING',
      isSpare: true,
    };
  });
  return { ...topology, nodes: [...topology.nodes, ...spares] };
}

/** Nodes that reach each other. The first member of a shard leads it, if it has a majority. */
export function answersOf(
  topology: Topology,
  up: readonly number[],
  vitals: Readonly<Record<number, Partial<NodeVitals>>> = {},
): Introduction[] {
  const records = topology.nodes.filter(({ node }) => up.includes(node));
  return records.map(({ node, incarnation, address, zone, isSpare = false }) => {
    const led = topology.shards.flatMap(({ shard, members, epoch }) => {
      const present = members.filter((member) => up.includes(member));
      if (present[0] !== node || 2 * present.length <= members.length) return [];
      const voters = members.map((member) => ({ node: member, incarnation: 1 }));
      return [{ group: shard, epoch, voters, learners: [] }];
    });
    const self = { node, incarnation, boot: 1 };
    const rest = { clusterId: 'c', groups: 3, founders: 3, revision: 1, starts: [] };
    const usual = { isServing: true, isSlow: false, isStalled: false, risks: [] };
    return {
      address,
      zone,
      membership: { ...topology, ...rest, phase: 'member', self },
      plan: null,
      featureLevel,
      heard: up,
      led,
      fragments: isSpare ? 0 : 1,
      vitals: { ...usual, wantsSpare: isSpare, ...vitals[node] },
    };
  });
}

export function withNodes(topology: Topology, changed: readonly NodeRecord[] = []): Topology {
  const nodes = topology.nodes.map((old) => changed.find(({ node }) => node === old.node) ?? old);
  return { ...topology, nodes };
}

/** The observations of a leader that reaches each of these nodes at its address. */
export function seenBy(introductions: readonly Introduction[], lost: readonly number[] = []) {
  const reached = new Set(introductions.map(({ address }) => address));
  return { introductions, lost: new Set(lost), reached };
}
