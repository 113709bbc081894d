/**
 * MetadataService: nodes gossip and join, and clients watch the nodes and shards of the cluster.
 */
import type { MetadataHandlers, VersionedTopology } from '../../../protocols/metadata/index.js';
import {
  MetadataServiceDefinition,
  type Shard,
  type WatchClusterResponse,
} from '../generated/themis/v1/metadata.js';
import { feed, type Method, unary } from '../server/method.js';
import { introduceMethod } from './introduce-method.js';
import { membershipMessage, nodeMessage } from './membership-messages.js';

const service = MetadataServiceDefinition;
const { methods } = service;

export function metadataService(handlers: MetadataHandlers): Method[] {
  return [
    feed(service, methods.watchCluster, async function* ({ knownRevision }, { signal }) {
      for await (const topology of handlers.watch(signal)) {
        if (topology.revision > knownRevision) yield clusterMessage(topology);
      }
    }),
    unary(service, introduceMethod, (other) => handlers.introduce(other)),
    unary(service, methods.join, async ({ address, zone, former = null }) => {
      return { membership: membershipMessage(await handlers.join({ address, zone, former })) };
    }),
    unary(service, methods.removeNode, async ({ node }) => {
      await handlers.change({ kind: 'remove', node });
      return {};
    }),
    unary(service, methods.keepNode, async ({ node }) => {
      await handlers.change({ kind: 'keep', node });
      return {};
    }),
    unary(service, methods.moveReplica, async ({ shard, fromNode, toNode }) => {
      await handlers.change({ kind: 'move', shard, from: fromNode, to: toNode });
      return {};
    }),
    unary(service, methods.splitShard, async ({ shard }) => {
      await handlers.change({ kind: 'split', shard });
      return {};
    }),
    unary(service, methods.fenceNode, async ({ node, incarnation, dryRun }) => {
      await handlers.change({ kind: 'fence', node, incarnation, isDryRun: dryRun });
      return {};
    }),
    unary(service, methods.drainNode, async () => {
      await handlers.drain();
      return {};
    }),
  ];
}

function clusterMessage({
  clusterId,
  revision,
  nodes,
  shards,
  slots,
}: VersionedTopology & { readonly clusterId: string }): WatchClusterResponse {
  const users = shards.filter(({ shard }) => shard > 0);
  return {
    revision,
    clusterId: Buffer.from(clusterId, 'hex'),
    nodes: nodes.filter(({ state }) => state !== 'LEFT').map(nodeMessage),
    shards: users.map(({ shard, members }): Shard => {
      return { shard, nodes: [...members], slots: slots?.rangesOf(shard) ?? [] };
    }),
  };
}
