/**
 * The whole cluster's store as one node reaches it, for clients that send single calls to any node.
 * It calls local replicas directly, and those of other nodes over sessions.
 */

import type { CallPolicy } from '../../../network/resilience/index.js';
import { groupOf, type NodeRecord, slotOf } from '../../../protocols/metadata/index.js';
import { isThemisError, must } from '../../../runtime/base/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import type { KindNumber } from '../../../runtime/slo/index.js';
import type { ShardService } from '../../../store/contract/index.js';
import type { NodeEngine } from '../../replica/index.js';
import { RoutedStore, VersionProofs } from '../../router/index.js';
import type { Gossip } from '../directory/gossip.js';
import { heldByServer } from '../node-links.js';
import { RoutedPeers, type RoutedPeersDeps } from './routed-peers.js';

export interface NodeStoreDeps extends RoutedPeersDeps {
  readonly kernel: Kernel;
  readonly policy: CallPolicy;
  readonly engine: NodeEngine;
  readonly gossip: Gossip;
}

export class NodeStore extends RoutedStore {
  readonly #deps: NodeStoreDeps;
  readonly #peers: RoutedPeers;
  readonly #proofs = new Map<number, VersionProofs>();

  constructor(deps: NodeStoreDeps) {
    const { kernel, clock, timers, engine, membership, gossip } = deps;
    const peers = new RoutedPeers(deps);
    const serviceAt = (record: NodeRecord, group: number): ShardService | undefined => {
      const isOwn = record.node === membership().self.node;
      return isOwn ? engine.serviceOf(group) : peers.shardAt(record, group);
    };
    super({
      kernel,
      clock,
      timers,
      hold: heldByServer,
      policy: deps.policy,
      clusterId: membership().clusterId,
      leases: engine.leases,
      services: (shard) => {
        const { shards, nodes } = membership();
        const record = shards.find((one) => one.shard === groupOf(shard));
        const records = nodes.filter(({ node }) => record?.members.includes(node) === true);
        return records.flatMap((one) => serviceAt(one, shard) ?? []);
      },
      source: {
        get slots() {
          return must(membership().slots, 'a node that serves has a map');
        },
        refresh: () => gossip.round(),
      },
      form: 'node',
      commitCalls: engine.monitor.calls,
    });
    this.#deps = deps;
    this.#peers = peers;
  }

  gaveUp(kind: KindNumber): void {
    this.#deps.engine.monitor.calls.gaveUp(kind, 1);
  }

  /** Reads this node's replica if it is new enough, and otherwise at the leader. */
  async getWithin(key: Uint8Array, maxStalenessMs: number): Promise<Buffer | undefined> {
    const { membership, kernel, engine, clock } = this.#deps;
    const shard = membership().slots?.ownerOf(slotOf(key, kernel));
    const own = shard === undefined ? undefined : engine.serviceOf(shard);
    if (shard === undefined || own === undefined) return this.get(key);
    const proofs = this.#proofs.get(shard) ?? new VersionProofs(this.routeTo(shard).leader, clock);
    this.#proofs.set(shard, proofs);
    try {
      const [value] = await own.getMany([key], await proofs.within(maxStalenessMs));
      return value;
    } catch (error) {
      // Without a leader, asking it would only wait a second time.
      if (!isThemisError(error) || error.code === 'THEMIS_UNAVAILABLE') throw error;
      return this.get(key);
    }
  }

  override async close(): Promise<void> {
    await super.close();
    this.#peers.close();
  }
}
