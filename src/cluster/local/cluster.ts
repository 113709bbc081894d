/**
 * A cluster in this process: nodes on folders of their own, over a network in memory. Looks after
 * memberships: a node that comes back as a new incarnation becomes a learner of every group, and a
 * voter when it has caught up.
 */
import { must } from '../../base/index.js';
import { limits } from '../../config/index.js';
import type { MemberName } from '../../consensus/index.js';
import type { Clock } from '../../io/index.js';
import {
  type ClusterManifest,
  type ClusterNode,
  MembershipKeeper,
  type ReplicaHost,
  type ShardReplica,
} from '../../node/index.js';
import { ShardLeader } from '../../router/index.js';
import type { FragmentNode, GroupStatus, ReplicaStatus, ShardService } from '../../shard/index.js';
import type { Backend } from '../../store/index.js';

export class Cluster {
  readonly nodes: (ClusterNode | null)[];
  /** The way to each group's leader, by number; 0 is the metadata shard. */
  readonly leaders: readonly ShardLeader[];
  readonly #clock: Clock;
  readonly #members: MembershipKeeper;
  /** The members of groups are brought to those that run. */
  #keepsMembers = false;

  constructor(
    { nodes, groups }: Pick<ClusterManifest, 'nodes' | 'groups'>,
    { clock, timers, hold }: Pick<Backend, 'clock' | 'timers' | 'hold'>,
  ) {
    this.#clock = clock;
    this.nodes = new Array(nodes).fill(null);
    this.leaders = Array.from({ length: groups }, (_, group) => {
      const services = () => this.servicesOf(group);
      const { leaderWaitMs } = limits;
      return new ShardLeader({ group, services, timers, hold, leaderWaitMs });
    });
    this.#members = new MembershipKeeper({
      timers,
      leaderOf: (group) => this.leaderOf(group)?.node ?? null,
      wanted: (group) => this.#wanted(group),
    });
  }

  /** Every group, by number. */
  get numbers(): number[] {
    return this.leaders.map(({ group }) => group);
  }

  /** All nodes that can be opened are open: memberships are looked after from now on. */
  keepMembers(): void {
    this.#keepsMembers = true;
    for (const group of this.numbers) this.changed(group);
  }

  hostsOf(group: number): ReplicaHost[] {
    return this.nodes.flatMap((node) => {
      const host = node?.isRunning === true ? node.hosts[group] : undefined;
      return host === undefined ? [] : [host];
    });
  }

  runningHosts(): ReplicaHost[] {
    return this.numbers.flatMap((group) => this.hostsOf(group));
  }

  /** A shard at every node that was opened, as routers call it. */
  servicesOf(shard: number): ShardService[] {
    return this.nodes.flatMap((node) => node?.serviceOf(shard) ?? []);
  }

  /** Fragments of large values at the nodes that run, but for one. */
  fragmentsBeside(node: number): FragmentNode[] {
    return this.nodes.flatMap((other) => {
      return other?.isRunning === true && other.self.node !== node
        ? [other.largeValues.fragments]
        : [];
    });
  }

  /** The replica that serves a group, or null. */
  leaderOf(group: number): ShardReplica | null {
    return this.hostsOf(group).find(({ isServing }) => isServing)?.replica ?? null;
  }

  /** The same, now or soon. Rejects with THEMIS_UNAVAILABLE. */
  async whenServed(group: number): Promise<ShardReplica> {
    const leader = must(this.leaders[group], 'there is such a group');
    for (;;) {
      await leader.whenFound();
      const replica = this.leaderOf(group);
      if (replica !== null) return replica;
    }
  }

  /** Members or roles of a group changed at one of its replicas. */
  changed(group: number): void {
    this.#members.changed(group);
  }

  /** Stops a node as a crash would; the others go on. */
  async stopNode(node: number): Promise<void> {
    await this.nodes[node - 1]?.stop();
  }

  /** Hands the leadership of a group to another node; resolves with whether that came about. */
  async transfer(group: number, to: number): Promise<boolean> {
    const leader = this.leaderOf(group);
    if (leader === null) return false;
    leader.log.flush();
    return leader.node.transfer(group, to);
  }

  /** Every group with its replicas in this process. */
  groups(): GroupStatus[] {
    return this.numbers.map((group) => {
      const leader = this.leaderOf(group);
      const committed = leader?.log.committedIndex ?? 0;
      const replicas = this.nodes.map((node, at): ReplicaStatus => {
        const host = node?.isRunning === true ? node.hosts[group] : undefined;
        const core = host?.node.replica(group);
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
      return { group, leader: leader?.node.self.node ?? null, committed, replicas } as const;
    });
  }

  /** Problems of nodes and groups, in sentences. */
  findings(): string[] {
    const findings: string[] = [];
    const nowMs = this.#clock.monotonicMs();
    for (const [at, node] of this.nodes.entries()) {
      const why = node?.isRunning === true ? node.replicaNode?.fitness.finding(nowMs) : undefined;
      if (typeof why === 'string') findings.push(`Node ${at + 1}: ${why}.`);
      if (node?.isRunning === true) continue;
      findings.push(`Node ${at + 1} does not run: ${node?.failure?.message ?? 'it was lost'}`);
    }
    for (const host of this.runningHosts()) findings.push(...host.findings);
    for (const { group, leader, replicas } of this.groups()) {
      if (leader === null) findings.push(`Group ${group} has no leader.`);
      for (const { node, role } of replicas) {
        if (role === 'learner') findings.push(`Node ${node} is a learner of group ${group}.`);
      }
    }
    return findings;
  }

  async close(): Promise<void> {
    this.#members.close();
    for (const leader of this.leaders) leader.close();
    const failures: unknown[] = [];
    for (const node of this.nodes) {
      await node?.stop().catch((error: unknown) => failures.push(error));
    }
    await this.#members.settled();
    if (failures.length > 0) throw failures[0];
  }

  /** All running nodes belong to every group; the others keep their places. */
  #wanted(group: number): readonly MemberName[] | null {
    const membership = this.leaderOf(group)?.node.replica(group)?.membership;
    if (!this.#keepsMembers || membership === undefined) return null;
    const running = this.nodes.flatMap((node) => (node?.isRunning === true ? [node.self] : []));
    const others = membership.members.filter((member) => {
      return !running.some(({ node }) => node === member.node);
    });
    return [...running, ...others.filter(({ role }) => role === 'voter')];
  }
}
