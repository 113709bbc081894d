/**
 * MetadataService: nodes gossip and join, and clients watch the nodes and shards of the cluster.
 */

import {
  type ClusterChange,
  clusterLevel,
  type MetadataHandlers,
  type VersionedTopology,
  type Welcome,
} from '../../../protocols/metadata/index.ts';
import { unlessRefused } from '../../../runtime/io/index.ts';
import {
  MetadataServiceDefinition,
  type Shard,
  type WatchClusterResponse,
  type Welcome as WelcomeMessage,
} from '../generated/themis/v1/metadata.ts';
import { feed, type Method, unary } from '../server/method.ts';
import type { Peer } from '../server-stream.ts';
import { introduceMethod } from './introduce-method.ts';
import { membershipMessage, nodeMessage } from './membership-messages.ts';

const service = MetadataServiceDefinition;
const { methods } = service;
const done = (): object => ({});

export function metadataService(handlers: MetadataHandlers): Method[] {
  const change = (wanted: ClusterChange) => handlers.change(wanted).then(done);
  return [
    feed(service, methods.watchCluster, async function* (request, { signal, peer }) {
      const welcomes = request.wantsWelcome === true && mayRead(peer);
      for await (const topology of handlers.watch(signal)) {
        if (topology.revision <= request.knownRevision) continue;
        const welcome = welcomes ? await handlers.welcome() : null;
        const cluster = clusterMessage(topology);
        if (welcome === 'restoring') yield { ...cluster, isRestoring: true };
        else yield { ...cluster, ...(welcome && { welcome: welcomeMessage(welcome) }) };
        if (request.isOnce === true) return;
      }
    }),
    unary(service, introduceMethod, (other) => handlers.introduce(other)),
    unary(service, methods.join, async ({ former = null, ...request }) => {
      return { membership: membershipMessage(await handlers.join({ ...request, former })) };
    }),
    unary(service, methods.removeNode, ({ node }) => change({ kind: 'remove', node })),
    unary(service, methods.keepNode, ({ node }) => change({ kind: 'keep', node })),
    unary(service, methods.moveReplica, ({ shard, fromNode, toNode }) => {
      return change({ kind: 'move', shard, from: fromNode, to: toNode });
    }),
    unary(service, methods.splitShard, ({ shard }) => change({ kind: 'split', shard })),
    unary(service, methods.setReplicas, ({ replicas }) => change({ kind: 'replicas', replicas })),
    unary(service, methods.fenceNode, ({ node, incarnation, dryRun }) => {
      return change({ kind: 'fence', node, incarnation, isDryRun: dryRun });
    }),
    unary(service, methods.drainNode, () => handlers.drain().then(done)),
  ];
}

function mayRead(peer: Peer): boolean {
  const { name } = methods.watchCluster;
  const authorize = () => {
    if (peer.confinement) peer.confinement.requireRoles(name, ['read']);
    else peer.authorize(name, ['read']);
  };
  return unlessRefused(authorize, 'THEMIS_PERMISSION_DENIED') !== null;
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
  ...others
}: VersionedTopology & { readonly clusterId: string }): WatchClusterResponse {
  const users = shards.filter(({ shard }) => shard > 0);
  return {
    revision,
    level: clusterLevel(others),
    clusterId: Buffer.from(clusterId, 'hex'),
    nodes: nodes.filter(({ state }) => state !== 'LEFT').map(nodeMessage),
    shards: users.map(({ shard, members }): Shard => {
      return { shard, nodes: [...members], slots: slots?.rangesOf(shard) ?? [] };
    }),
  };
}
