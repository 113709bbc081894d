/** The dependencies of a node: its links to other nodes, its machine and its clocks. */

import type { ClientShares } from '../../network/resilience/index.ts';
import type { AuditEntry, CertificateIdentity } from '../../network/security/index.ts';
import type { ClientLeases, SessionGuard } from '../../network/session/index.ts';
import type {
  MetadataCalls,
  MetadataHandlers,
  NodeAddresses,
  NodeStart,
} from '../../protocols/metadata/index.ts';
import type { EventLog } from '../../runtime/events/index.ts';
import type { FramePort, Network, Runtime } from '../../runtime/io/index.ts';
import type { KindNumber } from '../../runtime/slo/index.ts';
import type { Archiver } from '../../store/backup/index.ts';
import type { NodeEngine, NodeEngineDeps, NodeMachine } from '../replica/index.ts';
import type { RoutedStore } from '../router/index.ts';
import type { PowerPolicy } from './failover/power-switch.ts';
import type { LoopLoad } from './loop-load.ts';

/** The whole cluster's store, as one node serves it to gRPC clients. */
export interface NodeData extends RoutedStore {
  /** Sees every write that was acknowledged `maxStalenessMs` before the call. */
  getWithin(key: Uint8Array, maxStalenessMs: number): Promise<Buffer | undefined>;
  /** Counts a call as failed for the objectives: it ended without the answer of a replica. */
  gaveUp(kind: KindNumber): void;
}

/** A voting replica in the answer of `ShardingService.Status`. */
export interface VoterStatus {
  readonly shard: number;
  /** 0 while the leader is unknown. */
  readonly leader: number;
  readonly appliedIndex: number;
  readonly largeValues: Record<'degraded' | 'lost' | 'redundancyLeft', number> | undefined;
}

export type NodeHandlers = MetadataHandlers & {
  status(): { version: string; node: number; replicas: VoterStatus[] };
  /** The whole cluster, for callers without a router. Throws until the node is ready. */
  store(): NodeData;
  readonly leases: ClientLeases;
  /** Sets the port's listener at once. `caller` is absent for clients. */
  session(port: FramePort, guard: SessionGuard, caller?: NodeStart | null): void;
};

export interface NodeLinks {
  /** Listens, and returns the address. A port of 0 is replaced by the one that was bound. */
  listen(address: string, handlers: NodeHandlers): Promise<string>;
  callsOf(address: string): MetadataCalls;
  /**
   * Connects to the node at `address`. `self` names the caller, so a fenced one is refused.
   * `client` is the confined client for which the caller relays.
   */
  openSession(address: string, self?: NodeStart, client?: CertificateIdentity): FramePort;
  /** The transport for consensus messages and heartbeats. */
  network(places: NodeAddresses): Network;
  /** The number that this node's certificate names, if it names one. */
  readonly numberNamed: number | null;
  /** Throws THEMIS_CERTIFICATE_INVALID when the certificate is not that of this node. */
  requireNumber(node: number): void;
  /** Problems with certificates and the audit log that need an operator, as sentences. */
  findings(): readonly string[];
  /** A sentence, if the call failed because one end refuses the other's certificate. */
  refusalOf?(address: string, error: unknown): string | null;
  /** Writes an action of this node to its audit log, if it has one. */
  audit(entry: AuditEntry): void;
  /** Whether this node's certificate has expired. Absent: it has none. */
  isExpired?(): boolean;
  /** Absent where the node has no clients of its own. */
  readonly shares?: ClientShares;
  /** In Prometheus' text format. */
  metricsText(): Promise<string>;
  /** Sets the status that health checks report. */
  setServing(isServing: boolean): void;
  /**
   * Refuses new gRPC calls, and resolves when the running ones have ended. After `waitMs` they are
   * failed with an unknown outcome. Sessions and consensus traffic continue.
   */
  finishCalls(waitMs: number): Promise<void>;
  close(): Promise<void>;
}

/** A `keepAlive` that does nothing: a node's listening socket already keeps the process alive. */
export const keptAliveByServer = (): (() => void) => () => undefined;

export interface NodeEnvironment extends Omit<Runtime, 'keepAlive'> {
  readonly links: NodeLinks;
  readonly machine: NodeMachine;
  readonly events: EventLog;
  /** Whether the node stores its events in its folder, and polls the other nodes for reports. */
  readonly isObserved?: boolean;
  /** A node that is silent for this long is declared lost, and its replicas are rebuilt. */
  readonly nodeLostMs: number;
  /** Absent where the node has no event loop of its own; it then counts as idle. */
  readonly loop?: Pick<LoopLoad, 'percent' | 'isBusy' | 'sample'>;
  /** Absent without a fence agent. */
  readonly power?: PowerPolicy | null;
  /** Absent or null without an archive. */
  readonly archiver?: Archiver | null;
  /** Absent for a node that is a process of its own. */
  readonly owner?: NodeOwner;
}

/** The embedded cluster that a node is part of. */
export interface NodeOwner {
  /** Replaces `NodeEngine.open`. The node announces its start when this resolves. */
  openEngine(deps: NodeEngineDeps): Promise<NodeEngine>;
  /** The commit index of a group's leader; null while it has none. */
  committed(group: number): number | null;
  /** Called when the node cannot use its data and requests a new incarnation. */
  rejoins(why: string): void;
  /** Why the node has lost its data. The owner may have emptied the folder before the start. */
  readonly lostBecause?: string | null;
  /** Called when the node's replicas have started, and each has a journal. */
  started(): void;
}
