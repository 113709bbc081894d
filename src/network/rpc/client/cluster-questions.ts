/** Queries that tools send to the nodes of a cluster. */

import { type NodeRecord, SlotMap, type Welcome } from '../../../protocols/metadata/index.ts';
import { errorCodes, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { retrying } from '../../../runtime/io/index.ts';
import { MetadataServiceDefinition, type Shard } from '../generated/themis/v1/metadata.ts';
import { ShardingServiceDefinition, type StatusResponse } from '../generated/themis/v1/sharding.ts';
import { nodeOf } from '../services/membership-messages.ts';
import type { RpcChannel } from './rpc-channel.ts';
import type { RpcClient } from './rpc-client.ts';

const inTime = { timeoutMs: limits.metadataCallMs, followsLink: true };

/** A node's description of its cluster. */
export interface KnownCluster {
  /** Grows with every change. */
  readonly revision: number;
  /** In hexadecimal digits. */
  readonly clusterId: string;
  readonly nodes: readonly NodeRecord[];
  readonly shards: readonly Shard[];
  /** The cluster's feature level; 0 from a node before 0.6.0. */
  readonly level: number;
  /** Only on request. */
  readonly welcome?: Welcome;
  readonly isRestoring?: boolean;
}

/** The peer's view of the cluster, with or without a quorum. */
export async function clusterOf(
  channel: RpcChannel,
  signal?: AbortSignal,
  wantsWelcome = false,
): Promise<KnownCluster> {
  const service = MetadataServiceDefinition;
  const request = { knownRevision: 0, isOnce: true, ...(wantsWelcome && { wantsWelcome }) };
  const options = { ...inTime, signal };
  const answers = channel.list(service, service.methods.watchCluster, request, options);
  for await (const { revision, level, clusterId, nodes, shards, welcome, isRestoring } of answers) {
    const known = {
      revision,
      level,
      clusterId: clusterId.toString('hex'),
      nodes: nodes.map(nodeOf),
      shards,
    };
    if (welcome === undefined) return { ...known, ...(isRestoring && { isRestoring }) };
    const { slotMap, leaders, wallMs } = welcome;
    return { ...known, welcome: { slots: SlotMap.decode(slotMap), leaders, wallMs } };
  }
  throw new ThemisError('THEMIS_UNAVAILABLE', `${channel.address} does not know its cluster yet.`);
}

/**
 * Asks one address for its cluster. `isSole`: this is the only address, and may be a load balancer,
 * so failures are retried on new connections.
 */
export async function clusterAt(
  client: RpcClient,
  address: string,
  isSole: boolean,
): Promise<KnownCluster> {
  const channel = client.shared(address);
  let [failures, refusals] = [0, 0];
  const ask = () => clusterOf(channel);
  return retrying(ask, (error) => {
    if (!isSole || !isThemisError(error)) throw error;
    const isRepeated =
      error.code === 'THEMIS_UNAUTHENTICATED'
        ? ++refusals < limits.refusedTriesMax
        : errorCodes[error.code].retryable && ++failures < limits.balancedTriesMax;
    if (!isRepeated) throw error;
    channel.close();
  });
}

export function statusOf(channel: RpcChannel): Promise<StatusResponse> {
  const service = ShardingServiceDefinition;
  return channel.call(service, service.methods.status, {}, inTime);
}
