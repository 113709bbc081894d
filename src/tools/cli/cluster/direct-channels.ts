/**
 * Channels for the calls that change a cluster. The receiving node audits such a call, so it is
 * never relayed: it uses the node's listed address, or a given endpoint that reaches the node.
 */

import type { ReachedCluster } from '../../../api/client/index.ts';
import { clusterAt, type RpcChannel, statusOf } from '../../../network/rpc/index.ts';
import { checkCluster, notRelayed } from '../../../network/session/index.ts';
import type { NodeRecord } from '../../../protocols/metadata/index.ts';
import { harmless, isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';

/** Given endpoints that the cluster does not list: forwarded ports, load balancers, aliases. */
export function unlistedOf({ cluster, endpoints }: ReachedCluster): string[] {
  return endpoints.filter((one) => !cluster.nodes.some(({ address }) => address === one));
}

/** `call` must start at once, so that it uses the connection on which the node was identified. */
export function callNode(
  given: ReachedCluster,
  record: NodeRecord,
  call: (channel: RpcChannel) => Promise<void>,
): Promise<void> {
  return withDirectChannels(given, [record], async (channelTo) => {
    const channel = await channelTo(record.address).catch((error: unknown) => {
      const isForwarded = unlistedOf(given).length > 0;
      throw isForwarded && isThemisError(error, 'THEMIS_UNAVAILABLE')
        ? notRelayed(record.node, error)
        : error;
    });
    return call(channel);
  });
}

/** Locates all `nodes` concurrently. `channelTo` takes the listed address of one of them. */
export async function withDirectChannels<T>(
  given: ReachedCluster,
  nodes: readonly NodeRecord[],
  use: (channelTo: (address: string) => Promise<RpcChannel>) => Promise<T>,
): Promise<T> {
  const search = new ChannelSearch(given, nodes);
  return use((address) => search.channelTo(address)).finally(() => search.close());
}

class ChannelSearch {
  readonly #given: ReachedCluster;
  /** Keyed by listed address. */
  readonly #results = new Map<string, Promise<RpcChannel>>();
  /** Keyed by node; an entry is removed when the node is found. */
  readonly #missing = new Map<number, (channel: RpcChannel) => void>();
  readonly #found: RpcChannel[] = [];

  constructor(given: ReachedCluster, nodes: readonly NodeRecord[]) {
    this.#given = given;
    // Behind a load balancer, each connection may lead to another node.
    const tries = limits.balancedTriesMax * given.cluster.nodes.length;
    const forwards = unlistedOf(given).map((address) => this.#look(address, tries));
    for (const { node, address } of nodes) {
      const result = new Promise<RpcChannel>((resolve, reject) => {
        this.#missing.set(node, resolve);
        Promise.all([this.#look(address, 1), ...forwards]).then((failures) => {
          reject(unreached(address, failures));
        }, reject);
      });
      result.catch(harmless('a caller that needs this node awaits it'));
      this.#results.set(address, result);
    }
  }

  channelTo(address: string): Promise<RpcChannel> {
    return must(this.#results.get(address), 'the node is looked for');
  }

  close(): void {
    this.#missing.clear();
    for (const channel of this.#found) channel.close();
  }

  /** Resolves with the error that ended the search there, or with null. */
  async #look(address: string, tries: number): Promise<unknown> {
    const { client, cluster } = this.#given;
    try {
      const { clusterId } = await clusterAt(client, address, tries > 1);
      checkCluster(address, clusterId, cluster.clusterId);
    } catch (error) {
      return error;
    }
    let failure: unknown = null;
    for (let left = tries, failures = 0; left > 0 && this.#missing.size > 0; left--) {
      try {
        await this.#ask(client.channel(address));
      } catch (error) {
        failure = error;
        if (isThemisError(error, 'THEMIS_UNAUTHENTICATED')) continue;
        if (++failures === limits.balancedTriesMax) break;
      }
    }
    return failure;
  }

  async #ask(channel: RpcChannel): Promise<void> {
    try {
      const { node } = await statusOf(channel);
      const resolve = this.#missing.get(node);
      if (!this.#missing.delete(node)) return;
      this.#found.push(channel);
      resolve?.(channel);
    } finally {
      if (!this.#found.includes(channel)) channel.close();
    }
  }
}

/** Prefers a refusal to the first failure, which is the listed address not answering. */
function unreached(address: string, failures: readonly unknown[]): ThemisError {
  const errors = failures.filter((one) => isThemisError(one));
  const refusal = errors.find(({ code }) => code === 'THEMIS_UNAUTHENTICATED');
  const message = errors.map((one) => one.message).join(' ') || `${address} leads to another node.`;
  return refusal ?? new ThemisError('THEMIS_UNAVAILABLE', message, errors[0], { wasSent: false });
}
