/** A client of another node's MetadataService. */

import type {
  ClusterChange,
  Introduction,
  JoinRequest,
  MetadataCalls,
  NodeMembership,
} from '../../../protocols/metadata/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { MetadataServiceDefinition } from '../generated/themis/v1/metadata.ts';
import { introduceMethod } from '../services/introduce-method.ts';
import { membershipOf } from '../services/membership-messages.ts';
import type { RpcChannel } from './rpc-channel.ts';

const service = MetadataServiceDefinition;
const { methods } = service;
const inTime = { timeoutMs: limits.metadataCallMs, followsLink: true };
/** For changes that are not safe to repeat: no other node is asked after a timeout. */
const once = { ...inTime, timeoutMs: limits.changeCallMs };

export class MetadataClient implements MetadataCalls {
  readonly #channel: RpcChannel;

  constructor(channel: RpcChannel) {
    this.#channel = channel;
  }

  /**
   * A node's start waits for this call to every peer. So the timeout includes connecting, unless
   * the link is already known to be slow.
   */
  introduce(own: Introduction): Promise<Introduction> {
    const followsLink = this.#channel.roundTripMs > 0;
    const options = { ...inTime, followsLink, keepsConnecting: true };
    return this.#channel.call(service, introduceMethod, own, options);
  }

  async join({ former, ...others }: JoinRequest): Promise<NodeMembership> {
    const request = { ...others, former: former ?? undefined };
    const { membership } = await this.#channel.call(service, methods.join, request, inTime);
    return membershipOf(membership);
  }

  async change(change: ClusterChange): Promise<void> {
    switch (change.kind) {
      case 'remove':
        await this.#channel.call(service, methods.removeNode, change, once);
        return;
      case 'keep':
        await this.#channel.call(service, methods.keepNode, change, once);
        return;
      case 'split':
        await this.#channel.call(service, methods.splitShard, change, once);
        return;
      case 'replicas':
        await this.#channel.call(service, methods.setReplicas, change, inTime);
        return;
      case 'fence': {
        const request = { ...change, dryRun: change.isDryRun };
        const options = { ...inTime, timeoutMs: limits.fenceCallMs };
        await this.#channel.call(service, methods.fenceNode, request, options);
        return;
      }
      case 'move': {
        const { shard, from, to } = change;
        const request = { shard, fromNode: from, toNode: to };
        await this.#channel.call(service, methods.moveReplica, request, once);
      }
    }
  }

  async drain(): Promise<void> {
    await this.#channel.call(service, methods.drainNode, {}, { timeoutMs: limits.drainCallMs });
  }
}
