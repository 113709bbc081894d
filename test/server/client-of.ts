/** A client of the nodes of a world, with a router of its own. */
import { must } from '../../src/base/index.js';
import { ClientStore } from '../../src/client/client-store.js';
import { ClusterTracker } from '../../src/client/cluster-tracker.js';
import { holdProcess, nodeClock, nodeTimers } from '../../src/io/index.js';
import { loadKernel } from '../../src/kernel/index.js';
import { silentSagaMeter } from '../../src/saga/index.js';
import type { NodeWorld } from '../cluster/node-world.js';

export async function clientOf(world: NodeWorld): Promise<ClientStore> {
  const links = world.land.links();
  const timers = nodeTimers();
  const view = await ClusterTracker.open({
    timers,
    changed: () => undefined,
    describe: async () => {
      const [node] = world.running.values();
      const { nodes, shards } = must(node, 'one runs').status();
      const members = shards.map(({ shard, members: own }) => ({ shard, nodes: own }));
      return { revision: 1, clusterId: 'a', nodes, shards: members };
    },
  });
  return ClientStore.open({
    view,
    clock: nodeClock(),
    timers,
    hold: holdProcess,
    kernel: loadKernel().kernel,
    openSession: (address) => links.openSession(address),
    close: () => links.close(),
    metrics: async () => '',
    sagaMeter: silentSagaMeter,
    conflicted: () => undefined,
    near: null,
  });
}
