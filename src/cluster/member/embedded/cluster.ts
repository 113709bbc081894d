/** The nodes of an embedded cluster, as its router, its status and its health see them. */
import { assert, messageOf, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type {
  FragmentNode,
  GroupStatus,
  ReplicaStatus,
  ReportedNode,
  ShardComparison,
  ShardService,
} from '../../../store/contract/index.ts';
import type { Backend } from '../../../store/core/index.ts';
import type { ClusterNode, OpenReplica, ShardHost } from '../../replica/index.ts';
import { type ErasingNode, ShardLeader } from '../../router/index.ts';
import { type ClusterShape, nodeName } from '../stopped/cluster-folder.ts';
import type { LocalNode } from './local-node.ts';

/** Invariant: node n is at index n - 1, and is replaced only after `stopNodes`. */
export class Cluster {
  /** The route to each group's leader, by number; 0 is the metadata shard. */
  readonly leaders: readonly ShardLeader[];
  readonly #backend: Pick<Backend, 'keepAlive'>;
  /** By node, from node 1; null for one that was not started. */
  readonly #members: (LocalNode | null)[];

  constructor({ nodes, groups }: ClusterShape, backend: Pick<Backend, 'timers' | 'keepAlive'>) {
    const { timers, keepAlive } = backend;
    this.#backend = backend;
    this.#members = new Array(nodes).fill(null);
    this.leaders = Array.from({ length: groups }, (_, group) => {
      const services = () => this.servicesOf(group);
      const { leaderWaitMs } = limits;
      return new ShardLeader({ group, services, timers, keepAlive, leaderWaitMs });
    });
  }

  add(node: LocalNode): void {
    assert(this.#members[node.number - 1] === null, 'a node of the cluster is added once');
    this.#members[node.number - 1] = node;
  }

  /** By node, from node 1; null for one whose log is not open. */
  get nodes(): (ClusterNode | null)[] {
    return this.#members.map((member) => member?.storage ?? null);
  }

  /** Every group, by number. */
  get numbers(): number[] {
    return this.leaders.map(({ group }) => group);
  }

  hostsOf(group: number): ShardHost[] {
    return this.nodes.flatMap((node) => {
      const host = node?.isRunning === true ? node.hosts[group] : undefined;
      return host === undefined ? [] : [host];
    });
  }

  runningHosts(): ShardHost[] {
    return this.numbers.flatMap((group) => this.hostsOf(group));
  }

  /** The shard's service at each node whose log is open. */
  servicesOf(shard: number): ShardService[] {
    return this.nodes.flatMap((node) => node?.serviceOf(shard) ?? []);
  }

  /** The fragment stores of all running nodes except `node`. */
  fragmentsBeside(node: number): FragmentNode[] {
    return this.nodes.flatMap((other) => {
      return other?.isRunning === true && other.self.node !== node
        ? [other.largeValues.fragments]
        : [];
    });
  }

  /** The replica that serves a group, or null. */
  leaderOf(group: number): OpenReplica | null {
    return this.hostsOf(group).find(({ isServing }) => isServing)?.replica ?? null;
  }

  /** Waits for the replica that serves a group. Rejects with THEMIS_UNAVAILABLE. */
  async whenServed(group: number): Promise<OpenReplica> {
    const leader = must(this.leaders[group], 'there is such a group');
    for (;;) {
      await leader.whenFound();
      const replica = this.leaderOf(group);
      if (replica !== null) return replica;
    }
  }

  /** Any running node can ask the leaders. */
  async compareReplicas(shard: number | null): Promise<ShardComparison[]> {
    const [first] = this.#members.flatMap((member) => member?.comparisons ?? []);
    if (first === undefined)
      throw new ThemisError('THEMIS_UNAVAILABLE', 'No node runs; reopen the store.');
    return first.compare(shard).finally(this.#backend.keepAlive());
  }

  /** A node that was not started is left out; the other nodes then name it. */
  get erasingNodes(): ErasingNode[] {
    return this.#members.flatMap((member) => member ?? []);
  }

  /** Stops a node as a crash would; the others continue. */
  async stopNode(node: number): Promise<void> {
    await this.#members[node - 1]?.stop();
  }

  /** Every group with its replicas in this process. */
  groups(): GroupStatus[] {
    return this.numbers.map((group) => {
      const leader = this.leaderOf(group);
      const committed = leader?.log.committedIndex ?? 0;
      const replicas = this.nodes.map((node, at): ReplicaStatus => {
        const host = node?.isRunning === true ? node.hosts[group] : undefined;
        const core = host?.driver.replica(group);
        const applied = host?.appliedIndex ?? 0;
        const lag = Math.max(0, committed - applied);
        const commit = core?.commitIndex ?? 0;
        const incarnation = node?.self.incarnation ?? 0;
        return {
          node: at + 1,
          incarnation,
          role: core?.role.kind ?? 'stopped',
          commit,
          applied,
          lag,
        };
      });
      return { group, leader: leader?.driver.self.node ?? null, committed, replicas } as const;
    });
  }

  /** The report of each node, or the reason why the node does not run. */
  reports(): ReportedNode[] {
    return this.#members.map((member, at): ReportedNode => {
      const record = {
        node: at + 1,
        address: nodeName(at + 1),
        zone: 'default',
        incarnation: member?.storage?.self.incarnation ?? 0,
        state: 'ACTIVE',
      } as const;
      const report = member?.storage?.isRunning === true ? member.report() : null;
      if (report !== null) return { ...record, report };
      const stage = member?.stage;
      const error =
        (stage?.kind === 'stopped' ? stage.error : null) ?? member?.storage?.failure ?? null;
      return { ...record, report, why: error === null ? 'it has not started' : messageOf(error) };
    });
  }

  /** Stops all nodes in one tick, so that none starts an election. */
  async stopNodes(): Promise<void> {
    const release = this.#backend.keepAlive();
    const stopped = await Promise.allSettled(this.#members.map((member) => member?.stop()));
    release();
    this.#members.fill(null);
    for (const result of stopped) if (result.status === 'rejected') throw result.reason;
  }

  async close(): Promise<void> {
    for (const leader of this.leaders) leader.close();
    await Promise.all(this.#members.map((member) => member?.storage?.shortenLog()));
    return this.stopNodes();
  }
}
