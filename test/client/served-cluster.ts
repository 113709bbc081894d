/** A cluster of three nodes in memory that clients reach over connections in memory. */

import { must } from '../../src/base/index.js';
import type { ClientStore } from '../../src/client/client-store.js';
import type { ClusterDescription } from '../../src/client/cluster-tracker.js';
import type { ClusterStore } from '../../src/cluster/embedded/cluster-store.js';
import type { ValidatedOptions } from '../../src/config/index.js';
import { type FramePort, holdProcess, memoryFramePorts, nodeTimers } from '../../src/io/index.js';
import { noGuard, ServedNode } from '../../src/session/index.js';
import type { NodeReport } from '../../src/shard/index.js';
import { type ClusterDisk, openOnDisk } from '../engine/cluster-world.js';
import { lastingLeases } from '../engine/lasting-leases.js';
import { clientOver } from './client-over.js';

const timers = nodeTimers();

export interface ServedCluster {
  readonly store: ClusterStore;
  /** By number, from 1. */
  readonly nodes: readonly ServedNode[];
  /**
   * `linkTo`: how frames to a node and back are deferred; by default they come in the next turn.
   * `isCutOff`: the client cannot reach this node now, and other nodes can.
   */
  connect(
    linkTo?: (node: number) => (task: () => void) => void,
    isCutOff?: (node: number) => boolean,
  ): Promise<ClientStore>;
}

export async function serveCluster(
  disk: ClusterDisk,
  options: ValidatedOptions,
  leases = lastingLeases(),
): Promise<ServedCluster> {
  const store = await openOnDisk(disk, options);
  const { cluster } = store;
  const openTo = (node: number, defer: (task: () => void) => void): FramePort => {
    const [near, far] = memoryFramePorts({ defer });
    nodes[node - 1]?.serve(far, noGuard);
    return near;
  };
  const nodes: ServedNode[] = [1, 2, 3].map((number) => {
    return new ServedNode({
      timers,
      hold: holdProcess,
      identity: () => ({ clusterId: 'a', node: number }),
      serviceOf: (group) => cluster.servicesOf(group).find(({ node }) => node === number),
      engine: () => ({
        largeValues: must(cluster.nodes[number - 1], 'the node is open').largeValues,
        leases,
        takeSnapshot: async () => undefined,
      }),
      report: () => ({ ...reportOf(store, number), oldestSnapshot: leases.oldest }),
      openPeer: (node) => openTo(node, setImmediate),
    });
  });
  const shards = cluster.numbers.filter((group) => group > 0);
  const description: ClusterDescription = {
    revision: 1,
    clusterId: 'a',
    nodes: [1, 2, 3].map((node) => ({ node, address: `node-${node}`, zone: 'a' })),
    shards: shards.map((shard) => ({ shard, nodes: [1, 2, 3] })),
  };
  const connect: ServedCluster['connect'] = async (
    linkTo = () => setImmediate,
    isCutOff = () => false,
  ) => {
    const openSession = (address: string): FramePort => {
      const node = Number(address.slice('node-'.length));
      if (!isCutOff(node)) return openTo(node, linkTo(node));
      const [near, far] = memoryFramePorts({ defer: setImmediate });
      far.end();
      return near;
    };
    return clientOver(() => description, { openSession });
  };
  return { store, nodes, connect };
}

function reportOf(store: ClusterStore, number: number): NodeReport {
  const { kernel, groups = [] } = store.status();
  return {
    kernel: kernel.name,
    findings: [],
    groups: groups.flatMap(({ group, leader, replicas }) => {
      const own = replicas.filter(({ node }) => node === number);
      return own.map((replica) => ({ ...replica, group, leader }));
    }),
  };
}
