/** Calls about the cluster's nodes and directory, independent of their transport. */
import type { MemberName } from '../consensus/index.ts';
import type { VersionedTopology } from './cluster-directory.ts';
import type { Introduction, NodeMembership, NodeStart } from './introduction.ts';
import type { SlotMap } from './slot-map.ts';

export interface JoinRequest {
  readonly address: string;
  readonly zone: string;
  /** The node's previous number and incarnation, if its folder still records them. */
  readonly former: MemberName | null;
  readonly featureLevel: number;
  /** Stays the same until the node has stored its name. */
  readonly requestId: string;
}

/** Ends an incarnation. Repeating it changes nothing, also after the node has rejoined. */
export interface NodeFenceRequest extends MemberName {
  readonly kind: 'fence';
  /** Only checks whether the fence would be refused. */
  readonly isDryRun: boolean;
}

/** Changes that operators ask for. */
export type ClusterChange =
  /** The node's replicas move to others; then it may be stopped for good. */
  | { readonly kind: 'remove'; readonly node: number }
  /** Cancels `remove`. */
  | { readonly kind: 'keep'; readonly node: number }
  | { readonly kind: 'move'; readonly shard: number; readonly from: number; readonly to: number }
  /** Half of its slots move to a new shard. */
  | { readonly kind: 'split'; readonly shard: number }
  /** Every shard gets this many replicas, as far as there are nodes. */
  | { readonly kind: 'replicas'; readonly replicas: number }
  | NodeFenceRequest;

/** Calls between nodes, other than consensus packets. */
export interface MetadataCalls {
  /** Exchanges the two nodes' views; resolves when the peer's is durable. */
  introduce(own: Introduction): Promise<Introduction>;
  /** Assigns a number and an incarnation to a node with an empty folder. Metadata leader only. */
  join(request: JoinRequest): Promise<NodeMembership>;
  /** Resolves when the directory has the change. Metadata leader only. */
  change(change: ClusterChange): Promise<void>;
}

/** The facts that a new client needs beside the nodes and shards. The store is not half restored. */
export interface Welcome {
  readonly slots: SlotMap;
  /** The last known leader of every group. */
  readonly leaders: readonly { readonly shard: number; readonly node: number }[];
  /** The node's time in milliseconds since 1970. */
  readonly wallMs: number;
}

export interface MetadataHandlers extends MetadataCalls {
  /** Otherwise the client asks the shards; after `restoring`, it needs their answer. */
  welcome(): Promise<Welcome | 'restoring' | null>;
  /** Resolves when this node has transferred its leaderships and answered its open calls. */
  drain(): Promise<void>;
  /** Yields this node's view of the cluster at every change, until the signal is aborted. */
  watch(signal: AbortSignal): AsyncIterable<VersionedTopology & { readonly clusterId: string }>;
}

/** Addresses and starts of nodes, provided by the node that owns this network. */
export interface NodeAddresses {
  /** A node's current address, as host:port; null while it is unknown. */
  addressOf(node: number): string | null;
  /** The start of this node. */
  start(): NodeStart;
  /**
   * True if a later process has started as that node. Two processes of one Paxos acceptor could
   * make contradictory promises, so packets of the earlier process are dropped.
   */
  isReplaced(start: NodeStart): boolean;
}
