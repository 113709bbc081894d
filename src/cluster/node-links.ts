/** The surroundings of a node: its links to others, its machine and its clocks. */

import type { Clock, FramePort, Network, Random, Timers } from '../io/index.js';
import type { MetadataCalls, MetadataHandlers, NodePlaces } from '../metadata/index.js';
import type { NodeEngine, NodeEngineDeps, NodeMachine } from '../node/index.js';
import type { RoutedStore } from '../router/index.js';
import type { SessionGuard } from '../session/index.js';
import type { VoterStatus } from './replica-statuses.js';

export type NodeHandlers = MetadataHandlers & {
  status(): { version: string; node: number; replicas: VoterStatus[] };
  /** The whole cluster, for callers without a router. Throws THEMIS_UNAVAILABLE at the start. */
  store(): RoutedStore;
  /** Sets the port's listener at once. */
  session(port: FramePort, guard: SessionGuard): void;
};

export interface NodeLinks {
  /** Serves at an address; returns it, with the port that the system chose for 0. */
  listen(address: string, handlers: NodeHandlers): Promise<string>;
  callsOf(address: string): MetadataCalls;
  /** A connection for calls to the shards of the node there. */
  openSession(address: string): FramePort;
  /** Carries packets between nodes. */
  network(places: NodePlaces): Network;
  /** The number that this node's certificate names, if it names one. */
  readonly numberNamed: number | null;
  /** Throws THEMIS_CERTIFICATE_INVALID when the certificate is not that of this node. */
  requireNumber(node: number): void;
  /** What an operator has to do about certificates and the audit log, in sentences. */
  findings(): readonly string[];
  /** In Prometheus' text format. */
  metricsText(): Promise<string>;
  /** What health checks are told. */
  setServing(isServing: boolean): void;
  close(): Promise<void>;
}

/** The server keeps the process alive: no call needs to. */
export const heldByServer = (): (() => void) => () => undefined;

export interface NodeEnvironment {
  readonly links: NodeLinks;
  readonly machine: NodeMachine;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /** See limits.nodeLostMs. */
  readonly nodeLostMs: number;
  /** Absent for a node that is a process of its own. */
  readonly owner?: NodeOwner;
}

/** The embedded cluster that a node is part of. */
export interface NodeOwner {
  /** In place of `NodeEngine.open`. The node announces its start when this resolves. */
  openEngine(deps: NodeEngineDeps): Promise<NodeEngine>;
  /** The node cannot use its data, and asks for a new name. */
  rejoins(why: string): void;
  /** The node takes part, and every group has a journal there. */
  started(): void;
}
