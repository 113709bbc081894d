/** Changes the cluster's directory, while this node leads the metadata shard. */

import {
  beginMove,
  type ClusterChange,
  type ClusterDirectory,
  checkLevel,
  clusterLevel,
  foundingTopology,
  type Introduction,
  inState,
  isPlacedFounding,
  isReplicaCount,
  isTakingPart,
  type JoinRequest,
  type NodeFenceRequest,
  type NodeMembership,
  type NodeRecord,
  newShard,
  raisedLevel,
  replicasWantedIn,
  type ShardRecord,
  type Topology,
  type TopologyUpdate,
  withMembers,
} from '../../../protocols/metadata/index.ts';
import { invalid, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { renamed, upkeepOf } from './directory-upkeep.ts';
import { withFences } from './handshake.ts';
import { atNewestAddresses, nodesAt, sharesShard } from './known-nodes.ts';
import { Duty, type NodeContext } from './node-context.ts';

type LeaderContext = Pick<
  NodeContext,
  'environment' | 'record' | 'gossip' | 'engine' | 'introductions' | 'fail'
>;

/**
 * Invariants:
 * - Updates run one at a time, each on the newest directory, and commit only under one ballot.
 * - An incarnation of a node is assigned once: each new one is above all that are known.
 */
export class DirectoryLeader {
  readonly #node: LeaderContext;
  readonly #upkeep: Duty;
  /** When each node last answered, since this node became the leader. */
  readonly #seenMs = new Map<number, number>();

  constructor(node: LeaderContext) {
    this.#node = node;
    this.#upkeep = new Duty(node, 'The upkeep of the directory');
  }

  /** Brings the directory up to date if this node leads, and gossips each change at once. */
  poll(): void {
    this.#upkeep.run(async () => {
      if (await this.#update()) await this.#node.gossip.round();
    });
  }

  /** Returns whether the directory has changed. */
  async #update(): Promise<boolean> {
    const directory = (await this.#node.engine?.directory()) ?? null;
    if (directory === null) {
      this.#seenMs.clear();
      return false;
    }
    const introductions = this.#node.introductions();
    const lost = this.#lostNodes(introductions);
    await directory.update((known) => {
      const founding = () => foundingOf(this.#node.record.membership);
      // An embedded cluster has its number of replicas in the membership, and one release.
      const { replicas } = this.#node.record.membership;
      const raised = (of: Topology) =>
        replicas === undefined ? raisedLevel(of, introductions) : {};
      if (known.slots === null) return { ...founding(), ...raised(founding()) };
      // Embedded clusters of format 1 have no record of the metadata shard.
      const lacksOwn = known.shards.every(({ shard }) => shard !== 0);
      if (lacksOwn) return { shards: founding().shards.slice(0, 1) };
      const wanted = replicas === undefined ? known : { ...known, replicasWanted: replicas };
      const { reached } = this.#node.gossip;
      return { ...upkeepOf(wanted, { introductions, lost, reached }), ...raised(known) };
    });
    return this.#storeCopy(directory);
  }

  /**
   * Assigns the next incarnation, or a new number, to a node with an empty folder. On slow disks
   * that outlasts the caller's deadline, so a repeated request writes nothing, at any leader.
   */
  async join(request: JoinRequest): Promise<NodeMembership> {
    const { requestId: joinId } = request;
    if (joinId.length > 64) throw invalid('The id of a join has at most 64 characters.');
    const directory = await this.#requireLead();
    let name = { node: 0, incarnation: 0 };
    await directory.update((known) => {
      checkLevel(request.address, request.featureLevel, clusterLevel(known));
      const admitted = known.nodes.find((node) => node.joinId === joinId && !node.isFenced);
      const record = admitted ?? { ...this.#nextName(known, request), ...(joinId && { joinId }) };
      name = record;
      return admitted ? {} : { nodes: [record] };
    });
    await this.#storeCopy(directory);
    const { node, incarnation } = name;
    const self = { node, incarnation, boot: 0 };
    return { ...this.#node.record.membership, phase: 'joining', self };
  }

  change(change: Exclude<ClusterChange, NodeFenceRequest>): Promise<void> {
    return this.write((known) => {
      if (change.kind === 'replicas') return this.#withReplicas(known, change.replicas);
      if (change.kind === 'split') this.#requireAllUp(known);
      return changeOf(known, change);
    });
  }

  /** The newest directory. Throws THEMIS_NOT_LEADER, also when no majority confirms this leader. */
  async read(): Promise<Topology> {
    return (await this.#requireLead()).read();
  }

  /** Commits the update that `updateOf` computes from the newest directory. Throws like `read`. */
  async write(updateOf: (known: Topology) => TopologyUpdate): Promise<void> {
    const directory = await this.#requireLead();
    await directory.update(updateOf);
    await this.#storeCopy(directory);
  }

  #withReplicas(known: Topology, replicas: number): TopologyUpdate {
    if (!isReplicaCount(replicas)) throw invalid(`A shard has 3 or 5 replicas, not ${replicas}.`);
    return replicas === replicasWantedIn(known) ? {} : { replicasWanted: replicas };
  }

  /** Throws THEMIS_UNAVAILABLE unless every node answers. */
  #requireAllUp({ nodes }: Topology): void {
    const up = this.#node.introductions().map(({ membership }) => membership?.self.node);
    const others = nodes.filter(({ node, state }) => state !== 'LEFT' && !up.includes(node));
    if (others.length === 0) return;
    const names = others.map(({ node }) => node).join(', ');
    const message =
      `Node ${names} does not answer; a split needs all nodes. ` +
      'Replace one that is gone for good, or add a node and let it leave.';
    throw new ThemisError('THEMIS_UNAVAILABLE', message);
  }

  async #requireLead(): Promise<ClusterDirectory> {
    const directory = (await this.#node.engine?.directory()) ?? null;
    if (directory !== null && this.#node.record.membership.revision > 0) return directory;
    throw new ThemisError('THEMIS_NOT_LEADER', 'This node does not lead the metadata shard.');
  }

  /** Stores a copy of the directory in the node's folder. */
  async #storeCopy(directory: ClusterDirectory): Promise<boolean> {
    const { record } = this.#node;
    const before = record.membership.revision;
    const { powerOffs, ...newest } = await directory.read();
    await record.update((own) => {
      if (own === null || own.revision >= newest.revision) return own;
      // A recovery may have lost the record of the replicas.
      const { replicasWanted: _, ...kept } = own;
      const nodes = newest.nodes.map(({ joinId, ...node }) => node);
      return withFences({ ...kept, ...newest, nodes });
    });
    return record.membership.revision > before;
  }

  #nextName(topology: Topology, { address, zone, former }: JoinRequest): NodeRecord {
    const { nodes } = topology;
    const known =
      former === null
        ? this.#ownerOf(address, nodes)
        : nodes.find(({ node }) => node === former.node);
    if (known === undefined) {
      const node = former?.node ?? Math.max(...nodes.map((record) => record.node)) + 1;
      if (node <= limits.nodeNumberMax)
        return { node, incarnation: 1, address, zone, state: 'JOINING' };
      throw invalid(`A cluster has ${limits.nodeNumberMax} node numbers.`);
    }
    if (this.#isTaken(known.node, topology, address)) {
      const message = `Node ${known.node} still runs as incarnation ${known.incarnation}.`;
      throw new ThemisError('LEVEL_LOCKED', message);
    }
    // A recovery may have lost the directory's newest records, but not the stored starts.
    const start = this.#node.record.membership.starts.find(({ node }) => node === known.node);
    const used = [known, former, start].map((name) => name?.incarnation ?? 0);
    const incarnation = Math.max(...used) + 1;
    const state = known.state === 'LEFT' ? 'JOINING' : known.state;
    return { ...renamed(known, incarnation), address, zone, state };
  }

  /** The node that an empty folder replaces. Throws if ambiguous: a wrong guess destroys data. */
  #ownerOf(address: string, nodes: readonly NodeRecord[]): NodeRecord | undefined {
    const newest = atNewestAddresses({ ...this.#node.record.membership, nodes });
    const owners = nodesAt(newest.nodes, address);
    const members = owners.filter(({ state, isFenced }) => state !== 'LEFT' && isFenced !== true);
    if (members.length < 2) return owners[0];
    throw invalid(
      `Nodes ${members.map(({ node }) => node).join(' and ')} were last at ${address}, so an ` +
        'empty folder could replace either. First start the one that has its folder, at another ' +
        'address. If neither has one, fence one of them (themis node fence).',
    );
  }

  /** Whether a process other than the one at `address` runs as this node. */
  #isTaken(node: number, { shards }: Topology, address: string): boolean {
    const { engine, record } = this.#node;
    if (engine?.hears(node) === true) return true;
    const isNear = sharesShard({ self: record.membership.self, shards }, node);
    // Only nodes that share a shard exchange heartbeats; for the others, gossip decides.
    return (
      !isNear &&
      this.#node.introductions().some((other) => {
        const isNamed = other.membership?.self.node === node;
        return isNamed && other.address !== address && isTakingPart(other);
      })
    );
  }

  #lostNodes(introductions: readonly Introduction[]): ReadonlySet<number> {
    const { environment, record } = this.#node;
    const { clock, nodeLostMs } = environment;
    const nowMs = clock.monotonicMs();
    for (const { membership } of introductions) {
      if (membership !== null) this.#seenMs.set(membership.self.node, nowMs);
    }
    const lost = new Set<number>();
    for (const { node } of record.membership.nodes) {
      const seenMs = this.#seenMs.get(node);
      // The grace period restarts with each leader.
      if (seenMs === undefined) this.#seenMs.set(node, nowMs);
      else if (nowMs - seenMs > nodeLostMs) lost.add(node);
    }
    return lost;
  }
}

/** The first contents of the directory. */
function foundingOf(own: NodeMembership): Topology {
  const { nodes, shards, slots, replicasWanted, groups, replicas } = own;
  if (isPlacedFounding(own)) {
    return { nodes, shards, slots, ...(replicasWanted && { replicasWanted }) };
  }
  const addresses = nodes.map(({ address }) => address);
  return foundingTopology(addresses, groups - 1, replicas);
}

function changeOf(
  known: Topology,
  change: Exclude<ClusterChange, { kind: 'fence' | 'replicas' }>,
): TopologyUpdate {
  const { nodes, shards } = known;
  if (change.kind === 'split') {
    const shard = newShard(known);
    return { shards: [shard], move: beginMove(known, change.shard, shard.shard) };
  }
  if (change.kind === 'move') return { shards: [movedShard({ nodes, shards }, change)] };
  const node = nodes.find((record) => record.node === change.node);
  if (node === undefined || node.state === 'LEFT') {
    throw invalid(`The cluster has no node ${change.node}.`);
  }
  if (change.kind === 'remove') return { nodes: [inState(node, 'DRAINING')] };
  return { nodes: [inState(node, node.isFenced ? 'LOST' : 'ACTIVE')] };
}

function movedShard(
  { nodes, shards }: Pick<Topology, 'nodes' | 'shards'>,
  { shard, from, to }: Extract<ClusterChange, { kind: 'move' }>,
): ShardRecord {
  const record = shards.find((one) => one.shard === shard);
  if (!record?.members.includes(from)) {
    throw invalid(`Node ${from} has no replica of shard ${shard}.`);
  }
  const target = nodes.find(({ node }) => node === to);
  if (target?.state !== 'ACTIVE') throw invalid(`Node ${to} takes no replicas.`);
  if (record.members.includes(to)) throw invalid(`Node ${to} has a replica of shard ${shard}.`);
  const kept = record.members.filter((node) => node !== from);
  return withMembers(record, [...kept, to]);
}
