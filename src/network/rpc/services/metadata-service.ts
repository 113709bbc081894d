/**
 * MetadataService: nodes gossip and join, and clients watch the nodes and shards of the cluster.
 */
import type {
  MetadataHandlers,
  VersionedTopology,
  Welcome,
} from '../../../protocols/metadata/index.js';
import { isThemisError } from '../../../runtime/base/index.js';
import {
  MetadataServiceDefinition,
  type Shard,
  type WatchClusterResponse,
  type Welcome as WelcomeMessage,
} from '../generated/themis/v1/metadata.js';
import { feed, type Method, unary } from '../server/method.js';
import type { Peer } from '../server-stream.js';
import { introduceMethod } from './introduce-method.js';
import { membershipMessage, nodeMessage } from './membership-messages.js';

const service = MetadataServiceDefinition;
const { methods } = service;

export function metadataService(handlers: MetadataHandlers): Method[] {
  return [
    feed(service, methods.watchCluster, async function* (request, { signal, peer }) {
      const welcomes = request.wantsWelcome === true && mayRead(peer);
      for await (const topology of handlers.watch(signal)) {
        if (topology.revision <= request.knownRevision) continue;
        const welcome = welcomes ? await handlers.welcome() : null;
        yield { ...clusterMessage(topology), ...(welcome && { welcome: welcomeMessage(welcome) }) };
      }
    }),
    unary(service, introduceMethod, (other) => handlers.introduce(other)),
    unary(service, methods.join, async ({ former = null, ...request }) => {
      return { membership: membershipMessage(await handlers.join({ ...request, former })) };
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
    unary(service, methods.setReplicas, async ({ replicas }) => {
      await handlers.change({ kind: 'replicas', replicas });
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

function mayRead(peer: Peer): boolean {
  try {
    peer.authorize(methods.watchCluster.name, ['read']);
    return true;
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_PERMISSION_DENIED')) throw error;
    return false;
  }
}

function welcomeMessage({ slots, leaders, wallMs }: Welcome): WelcomeMessage {
  return { slotMap: Buffer.from(slots.encode()), leaders: [...leaders], wallMs };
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
