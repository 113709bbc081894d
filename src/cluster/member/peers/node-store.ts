/**
 * The whole cluster's store as one node reaches it, for clients that send single calls to any node.
 * It calls local replicas directly, and those of other nodes over sessions.
 */

import type { CallPolicy } from '../../../network/resilience/index.ts';
import {
  clusterLevel,
  featureLevel,
  groupOf,
  type NodeRecord,
  slotOf,
} from '../../../protocols/metadata/index.ts';
import { ByteQueue, isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { KindNumber } from '../../../runtime/slo/index.ts';
import { lengthOf } from '../../../storage/blob/index.ts';
import type { BlobReference } from '../../../storage/state/index.ts';
import type { ShardService } from '../../../store/contract/index.ts';
import type { NodeEngine } from '../../replica/index.ts';
import { RoutedStore, VersionProofs } from '../../router/index.ts';
import type { NodeContext } from '../directory/node-context.ts';
import { keptAliveByServer } from '../node-links.ts';
import type { NodePeers } from './node-peers.ts';

export interface NodeStoreDeps {
  readonly node: Pick<NodeContext, 'environment' | 'record' | 'gossip'>;
  readonly engine: NodeEngine;
  readonly peers: NodePeers;
  readonly policy: CallPolicy;
}

export class NodeStore extends RoutedStore {
  readonly #deps: NodeStoreDeps;
  readonly #proofs = new Map<number, VersionProofs>();
  readonly #wholeReads = new ByteQueue(limits.readBuffersBytesMax);

  constructor(deps: NodeStoreDeps) {
    const { node, engine, peers } = deps;
    const { clock, timers } = node.environment;
    const membership = () => node.record.membership;
    const serviceAt = (record: NodeRecord, group: number): ShardService | undefined => {
      const isOwn = record.node === membership().self.node;
      return isOwn ? engine.node.serviceOf(group) : peers.shard(record, group);
    };
    super({
      kernel: engine.kernel,
      clock,
      timers,
      keepAlive: keptAliveByServer,
      policy: deps.policy,
      clusterId: membership().clusterId,
      pins: engine.pins,
      services: (shard) => {
        const { shards, nodes } = membership();
        const record = shards.find((one) => one.shard === groupOf(shard));
        const records = nodes.filter((one) => record?.members.includes(one.node) === true);
        return records.flatMap((one) => serviceAt(one, shard) ?? []);
      },
      source: {
        get slots() {
          return must(membership().slots, 'a node that serves has a map');
        },
        refresh: () => node.gossip.round(),
      },
      form: 'node',
      isUpgraded: () => clusterLevel(node.record.current) >= featureLevel,
      commitCalls: engine.monitor.calls,
      writeLimits: node.environment.archiver?.backpressure,
    });
    this.#deps = deps;
  }

  gaveUp(kind: KindNumber): void {
    this.#deps.engine.monitor.calls.gaveUp(kind, 1);
  }

  /** Throws THEMIS_VALUE_TOO_LARGE for a value that this node has no memory for. */
  override async whole(reference: BlobReference): Promise<Buffer> {
    const [bytes, bytesMax] = [lengthOf(reference.manifest), limits.rpcStalledBytesMax];
    if (bytes <= bytesMax) return this.#wholeReads.take(bytes, () => super.whole(reference));
    const message =
      `The value has ${bytes} bytes, and this node has memory for answers of ${bytesMax}. ` +
      'Read it with connect() and getStream, or give the node more memory.';
    throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
  }

  /** Reads this node's replica if it is new enough, and otherwise at the leader. */
  async getWithin(key: Uint8Array, maxStalenessMs: number): Promise<Buffer | undefined> {
    const { node, engine } = this.#deps;
    const { clock } = node.environment;
    const shard = node.record.membership.slots?.ownerOf(slotOf(key, engine.kernel));
    const own = shard === undefined ? undefined : engine.node.serviceOf(shard);
    if (shard === undefined || own === undefined) return this.get(key);
    const proofs = this.#proofs.getOrInsertComputed(
      shard,
      () => new VersionProofs(this.routeTo(shard).leader, clock),
    );
    const at = proofs.within(maxStalenessMs);
    try {
      if (at !== null) return (await own.getMany([key], at))[0];
    } catch (error) {
      if (!isThemisError(error)) throw error;
    }
    return this.get(key);
  }
}
