/** The process of a node as its owner sees it: the command line, an embedder, tests. */

import type { CallFailure } from '../../network/frames/index.ts';
import type { NodeRecord, ShardRecord } from '../../protocols/metadata/index.ts';
import type { ThemisEvent } from '../../runtime/base/index.ts';
import type { nodeOptionNames, ThemisOptions } from '../../runtime/config/index.ts';
import type { SloOptions, SloReport } from '../../runtime/slo/index.ts';
import type { Health } from '../../store/contract/index.ts';
import type { ReplicaSummary } from '../replica/index.ts';

/** Engine options that a node accepts; the cluster decides the others. */
export type NodeStoreOptions = Pick<ThemisOptions, (typeof nodeOptionNames)[number]>;

export interface FailoverOptions {
  /** The node joins without replicas, and takes those of the first node that is lost. */
  readonly spare?: boolean | undefined;
  /** The replicas of a node that is silent for this long are rebuilt elsewhere. Default 900. */
  readonly lostAfterSeconds?: number | undefined;
  /** A ClusterLabs fence agent that powers silent nodes off: its path, or its name on the PATH. */
  readonly fenceAgent?: string | undefined;
  /** File with the agent's options (docs/run/FAILOVER.md). Default: `plug={host}`. */
  readonly fenceOptions?: string | undefined;
  /** Silence after which the agent is called. Default 30. */
  readonly fenceAfterSeconds?: number | undefined;
  /** An agent that takes longer is killed, and has failed. Default 60. */
  readonly fenceTimeoutSeconds?: number | undefined;
  /** The agent is only asked for the status, and an event says what would be done. */
  readonly fenceDryRun?: boolean | undefined;
}

export interface NodeOptions extends FailoverOptions {
  /** The node's folder, empty at its first start. It keeps the node's cluster, address and zone. */
  readonly directory: string;
  /** `host:port` at which this node serves. Default without `peers`: that of the last start. */
  readonly listen?: string | undefined;
  /**
   * `host:port` at which nodes and clients reach this node: its address in `peers` and in the
   * cluster. Default: `listen`; if that is 0.0.0.0 or [::], the address of the last start.
   */
  readonly advertise?: string | undefined;
  /**
   * Addresses of the nodes that create the cluster, the same list in the same order at each.
   * A list without this node makes this node join the cluster of those nodes. An empty folder
   * needs it, except on loopback or port 0: there, the node creates a cluster alone by default.
   */
  readonly peers?: readonly string[] | undefined;
  /** Folder with ca.crt, node.crt and node.key. Null: plaintext, on loopback addresses only. */
  readonly certificates: string | null;
  /** Replicas, and fragments of large values, are spread over zones. Default: `default`. */
  readonly zone?: string | undefined;
  /** The node leads a shard only while no other can. For a distant node. Default false. */
  readonly leadLast?: boolean | undefined;
  /** Lists the node in etcd while it serves: `etcd:host:port/prefix`, as clients write it. */
  readonly announce?: string | undefined;
  /** Number of shards when the cluster is created. Default 4. */
  readonly shards?: number | undefined;
  /**
   * Replicas of each shard when the cluster is created: 3, or 5 to let any two nodes fail.
   * Default 3.
   */
  readonly replicas?: number | undefined;
  readonly engine?: NodeStoreOptions | undefined;
  /** Called for calls that failed because of this node, or were denied; at most ten a second. */
  readonly callFailed?: ((failure: CallFailure) => void) | undefined;
  /** Called for each event of this node: elections, joins, certificates, clears, repairs. */
  readonly onEvent?: ((event: ThemisEvent) => void) | undefined;
}

export type NodePhase = 'starting' | 'ready' | 'draining' | 'stopped';

/** One condition of a node's health. */
export interface NodeCheck {
  readonly name: string;
  readonly isWell: boolean;
  /** Why the check fails; empty when it passes. */
  readonly why: string;
}

export interface NodeStatus {
  /** In hexadecimal digits; null before the node belongs to a cluster. */
  readonly clusterId: string | null;
  readonly node: number | null;
  readonly incarnation: number | null;
  readonly address: string;
  readonly phase: NodePhase;
  readonly nodes: readonly NodeRecord[];
  readonly shards: readonly ShardRecord[];
  /** The replicas that each shard should have. */
  readonly replicas: number;
  /** The groups' replicas at this node. */
  readonly groups: readonly ReplicaSummary[];
}

/** `code` is one of Themis (`THEMIS_INCARNATION_STALE`), or the system's (`EIO`). */
export type NodeFailure = Error & { readonly code: string };

export interface RunningNode {
  /** The advertised `host:port`; with the port that the system chose when 0 was asked for. */
  readonly address: string;
  readonly phase: NodePhase;
  /**
   * Resolves when the node serves its shards, which may be before all of its `checks` pass. Rejects
   * when it cannot serve, or is stopped before.
   */
  whenReady(): Promise<void>;
  /** Resolves when the node has stopped: with null after `stop`, or with the fatal error. */
  whenStopped(): Promise<NodeFailure | null>;
  checks(): readonly NodeCheck[];
  /**
   * Asks all nodes, and needs no majority. Throws THEMIS_UNAVAILABLE before the node belongs to a
   * cluster.
   */
  health(): Promise<Health>;
  status(): NodeStatus;
  /** In Prometheus' text format. */
  metrics(): Promise<string>;
  /** The objectives as this node measures them. Rejects while its folder is not open. */
  slo(options?: SloOptions): Promise<SloReport>;
  /**
   * Transfers this node's leaderships; new calls are redirected to other nodes. Does nothing
   * before the node is ready. Then it waits up to `readersMs` (default 0) for the snapshots and
   * iterators that clients have open at this node, since they end when it stops.
   */
  drain(options?: { readonly readersMs?: number | undefined }): Promise<void>;
  /** Stops at once, which is as safe as a crash. */
  stop(): Promise<void>;
}
