/**
 * The whole cluster's store as one node reaches it, for clients that send single calls to any node.
 * It calls local replicas directly, and those of other nodes over sessions.
 */
import { isThemisError, must } from '../base/index.js';
import type { Clock, FramePort, Timers } from '../io/index.js';
import type { Kernel } from '../kernel/index.js';
import { groupOf, type NodeMembership, type NodeRecord, slotOf } from '../metadata/index.js';
import type { NodeEngine } from '../node/index.js';
import type { CallPolicy } from '../resilience/index.js';
import { RoutedStore, VersionProofs } from '../router/index.js';
import { RemoteNode, RemoteShard } from '../session/index.js';
import type { ShardService } from '../shard/index.js';
import { heldByServer } from './node-links.js';

export interface NodeStoreDeps {
  readonly kernel: Kernel;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly policy: CallPolicy;
  readonly engine: NodeEngine;
  readonly membership: () => NodeMembership;
  /** Resolves after a round of gossip. */
  readonly refresh: () => Promise<void>;
  readonly openSession: (peer: NodeAddress) => FramePort;
}

type NodeAddress = Pick<NodeRecord, 'node' | 'address'>;

interface Reached {
  readonly address: string;
  readonly node: RemoteNode;
  readonly shards: Map<number, RemoteShard>;
}

export class NodeStore extends RoutedStore {
  readonly #deps: NodeStoreDeps;
  readonly #reached: Map<number, Reached>;
  readonly #proofs = new Map<number, VersionProofs>();

  constructor(deps: NodeStoreDeps) {
    const { kernel, clock, timers, engine, membership, refresh, openSession } = deps;
    const reached = new Map<number, Reached>();
    const reach = ({ node: number, address }: NodeAddress): Reached => {
      const known = reached.get(number);
      if (known?.address === address) return known;
      known?.node.close();
      const connect = (): FramePort => openSession({ node: number, address });
      const node = new RemoteNode({
        number,
        timers,
        hold: heldByServer,
        connect,
        lost: () => undefined,
      });
      const made = { address, node, shards: new Map<number, RemoteShard>() };
      reached.set(number, made);
      return made;
    };
    const connectedAt = (record: NodeAddress, group: number): RemoteShard => {
      const { node, shards } = reach(record);
      const shard = shards.get(group) ?? new RemoteShard(node, group);
      shards.set(group, shard);
      return shard;
    };
    const serviceAt = (record: NodeRecord, group: number): ShardService | undefined => {
      const isOwn = record.node === membership().self.node;
      return isOwn ? engine.serviceOf(group) : connectedAt(record, group);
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
        refresh,
      },
      form: 'node',
      commitCalls: engine.monitor.calls,
    });
    this.#deps = deps;
    this.#reached = reached;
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
    for (const { node } of this.#reached.values()) node.close();
  }
}
