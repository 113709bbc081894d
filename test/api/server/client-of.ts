/** A client of the nodes of a world, with a router of its own. */

import type { ClientStore } from '../../../src/api/client/client-store.ts';
import type { RunningNode } from '../../../src/cluster/member/index.ts';
import type { KnownCluster } from '../../../src/network/rpc/index.ts';
import { featureLevel } from '../../../src/protocols/metadata/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import type { NodeWorld } from '../../worlds/nodes.ts';
import { clientOver } from '../client/client-over.ts';

export function descriptionBy(node: RunningNode): KnownCluster {
  const { clusterId, nodes, shards } = node.status();
  const members = shards.map(({ shard, members: own }) => ({
    shard,
    nodes: [...own],
    slots: [{ first: shard, last: shard }],
  }));
  return {
    revision: 1,
    level: featureLevel,
    clusterId: must(clusterId, 'it has joined'),
    nodes,
    shards: members,
  };
}

export function clientOf(
  world: NodeWorld,
  more: { restoring?: boolean } = {},
): Promise<ClientStore> {
  const links = world.land.links();
  const describe = () => descriptionBy(must([...world.running.values()][0], 'one runs'));
  const openSession = (address: string) => links.openSession(address);
  return clientOver(
    describe,
    { openSession, close: () => links.close(), ...more },
    world.runtime(),
  );
}
