/**
 * Access to the nodes of a cluster from outside: certificates, the list of nodes, and a session
 * with each. It needs no leader. `connect`, the command line and the console build on it.
 */

import { type Dial, type KnownCluster, RpcClient } from '../../network/rpc/index.ts';
import { CertificateFolder } from '../../network/security/index.ts';
import {
  askEvents,
  askNodes,
  askReport,
  askReports,
  type GatheredEvents,
  NodeTable,
  type NodeTableDeps,
  type RemoteNode,
  type RemoteShard,
  type SessionLane,
} from '../../network/session/index.ts';
import { groupOf } from '../../protocols/metadata/index.ts';
import type { ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { EventQuery } from '../../runtime/events/index.ts';
import { type BackgroundFiles, type Timing, within } from '../../runtime/io/index.ts';
import type { Measurements, SloQuestion } from '../../runtime/slo/index.ts';
import type { ClusterReport } from '../../store/contract/index.ts';
import { reportOf } from './cluster-report.ts';

export interface ClusterAccessDeps
  extends Omit<NodeTableDeps, 'clusterId' | 'level' | 'forwards' | 'mesh'> {
  /** The newest known list of nodes and shards. */
  readonly cluster: () => KnownCluster;
  /** The addresses that the caller configured, or that its source of nodes lists now. */
  readonly given: () => readonly string[];
}

export interface ChannelDeps extends Timing {
  readonly files: BackgroundFiles;
  /** Default: sockets of this machine. */
  readonly dial?: Dial | undefined;
}

/**
 * The channels to the nodes of a cluster, and the certificates that they use. `path` is their
 * folder, or null for plaintext. The kind `any` also accepts the certificate of a node.
 * Throws THEMIS_CERTIFICATE_INVALID.
 */
export async function openChannels(
  path: string | null,
  kind: 'client' | 'any',
  { clock, timers, files, dial }: ChannelDeps,
) {
  const certificates =
    path === null ? null : await CertificateFolder.open({ path, kind, files, clock, timers });
  const client = new RpcClient({ certificates, timers, dial });
  return {
    client,
    certificates,
    sessions: {
      openSession: (address: string) => client.shared(address).openSession(),
      slackMs: () => client.slackMs,
    },
    close() {
      client.close();
      certificates?.close();
    },
  };
}

/** Invariant: each call uses the list of nodes that is newest when it is made. */
export class ClusterAccess {
  readonly #deps: ClusterAccessDeps;
  readonly #table: NodeTable;
  /** Connections that failed because a node refused the certificate. */
  #refusals = 0;

  constructor(deps: ClusterAccessDeps) {
    const { cluster, given, lost } = deps;
    this.#deps = deps;
    this.#table = new NodeTable({
      ...deps,
      clusterId: () => cluster().clusterId,
      level: () => cluster().level,
      forwards: () => {
        const listed = new Set(cluster().nodes.map(({ address }) => address));
        return given().filter((address) => !listed.has(address));
      },
      lost: (error: ThemisError) => {
        if (error.code === 'THEMIS_UNAUTHENTICATED') this.#refusals++;
        lost?.(error);
      },
    });
  }

  /** A new object after each change of the cluster, so identity detects changes. */
  get cluster(): KnownCluster {
    return this.#deps.cluster();
  }

  /** With forwards, the listed addresses may be out of reach. */
  get hasForwards(): boolean {
    return this.#table.hasForwards;
  }

  /** A session with each listed node. */
  nodes(lane: SessionLane = 'calls'): RemoteNode[] {
    return this.#deps.cluster().nodes.map((listed) => this.#table.session(listed, lane));
  }

  /** The replicas of a group; one at every node if the list has no record of the group. */
  replicas(group: number): { readonly zone: string; readonly service: RemoteShard }[] {
    const { nodes, shards } = this.#deps.cluster();
    const members = shards.find(({ shard }) => shard === groupOf(group))?.nodes;
    return nodes
      .filter(({ node }) => members?.includes(node) ?? true)
      .map((listed) => ({ zone: listed.zone, service: this.#table.shard(listed, group) }));
  }

  services(group: number): RemoteShard[] {
    return this.replicas(group).map(({ service }) => service);
  }

  async report(): Promise<ClusterReport> {
    const nodes = await this.#connectedNodes();
    const answers = await this.repeatIfRefused(() => askReports(nodes, this.#deps));
    return reportOf(this.#deps.cluster(), answers);
  }

  async events(query: EventQuery): Promise<GatheredEvents> {
    const nodes = await this.#connectedNodes();
    const { timers, slackMs } = this.#deps;
    return this.repeatIfRefused(() => askEvents(nodes, { query, timers, slackMs }));
  }

  observe(question: SloQuestion): Promise<Measurements> {
    return this.repeatIfRefused(() => askNodes(this.nodes(), question, this.#deps));
  }

  /**
   * Runs `askAll` a second time if a node refused the certificate during the first. By then the
   * nodes that accept the certificate are connected, and can relay.
   */
  async repeatIfRefused<T>(askAll: () => Promise<T>): Promise<T> {
    const before = this.#refusals;
    const answers = await askAll();
    return this.#refusals === before ? answers : askAll();
  }

  /** The state of every session, for metrics. */
  sessionStates(): RemoteNode['state'][] {
    return this.#table.sessions().map(({ state }) => state);
  }

  close(): void {
    this.#table.disconnect();
  }

  /** Behind a forward, the wait for a listed address must not count as the node's silence. */
  async #connectedNodes(): Promise<RemoteNode[]> {
    const nodes = this.nodes();
    if (!this.hasForwards) return nodes;
    const answers = Promise.all(nodes.map((node) => askReport(node)));
    await within(this.#deps.timers, limits.relayAfterMs, answers);
    return nodes;
  }
}
