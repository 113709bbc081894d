/**
 * Which nodes hold which shard. Pure: the leader of the metadata shard asks for one change at a
 * time, and the next one when all groups have the members that the directory wants.
 *
 * The rules, by priority: move replicas off lost and leaving nodes, add missing replicas, balance
 * the zones, balance the nodes. The last rule gives a joining node its share.
 *
 * Rebalancing terminates. A move between zones lowers the sum of the squares of a shard's replicas
 * per zone. A move between nodes keeps that sum, and lowers the sum of the squares of the nodes'
 * loads.
 */
import { groupBy, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Topology } from './cluster-directory.js';
import { SlotMap } from './slot-map.js';
import type { NodeRecord, ShardRecord } from './topology.js';

/** Replicas of a data shard, and of the metadata shard in a cluster of five or more nodes. */
const replicasOfShard = 3;
const replicasOfMetadata = 5;

/**
 * The topology of a new cluster. It depends only on the arguments, so every bootstrapping node
 * computes the same. `replicas`: see NodeMembership.
 */
export function foundingTopology(
  addresses: readonly string[],
  shards: number,
  replicas?: number,
): Topology {
  const nodes = addresses.map((address, at): NodeRecord => {
    return { node: at + 1, incarnation: 1, address, zone: 'default', state: 'ACTIVE' };
  });
  const numbers = Array.from({ length: shards }, (_, at) => at + 1);
  const records = [0, ...numbers].map((shard): ShardRecord => {
    return { shard, members: foundingMembers(shard, nodes.length, replicas), epoch: 1 };
  });
  return { nodes, shards: records, slots: SlotMap.initial(numbers) };
}

/** The initial members of a shard, in a cluster that `founders` nodes bootstrap. */
export function foundingMembers(
  shard: number,
  founders: number,
  replicas = wantedReplicas(shard, founders),
): number[] {
  return ascending(Array.from({ length: replicas }, (_, at) => ((shard + at) % founders) + 1));
}

/**
 * The next shard whose members should change, or null when all are well placed. `moving` are shards
 * that have not reached their members yet: while there are any, only these are reassigned.
 */
export function nextPlacement(topology: Topology, moving: ReadonlySet<number>): ShardRecord | null {
  const placement = new Placement(topology);
  const isBusy = moving.size > 0;
  const shards = topology.shards.filter(({ shard }) => !isBusy || moving.has(shard));
  const rules = [placement.healed, placement.spread, placement.trimmed, placement.levelled];
  for (const next of isBusy ? rules.slice(0, 1) : rules) {
    for (const shard of shards) {
      const members = next.call(placement, shard);
      if (members !== null) return withMembers(shard, members);
    }
  }
  return null;
}

/** Places a new shard on the nodes with the fewest replicas. Throws THEMIS_CONFIG_INVALID. */
export function newShard(topology: Topology): ShardRecord {
  const shard = Math.max(...topology.shards.map((record) => record.shard)) + 1;
  if (shard > limits.splitShardsMax) {
    const message =
      `Splits make ${limits.splitShardsMax} shards at most. For more, found a cluster with ` +
      `--shards up to ${limits.shardsOfClusterMax}, and restore a backup into it.`;
    throw new ThemisError('THEMIS_CONFIG_INVALID', message);
  }
  const members = new Placement(topology).membersOfNew(shard);
  const founders = topology.nodes
    .filter(({ node }) => members.includes(node))
    .map(({ node, incarnation }) => ({ node, incarnation }));
  return { shard, members, epoch: 1, founders };
}

/** The shard's record with new members and the next epoch. */
export function withMembers(shard: ShardRecord, members: readonly number[]): ShardRecord {
  return { ...shard, members: ascending(members), epoch: shard.epoch + 1 };
}

function wantedReplicas(shard: number, nodes: number): number {
  if (shard !== 0 || nodes < replicasOfMetadata) return Math.min(nodes, replicasOfShard);
  return replicasOfMetadata;
}

function ascending(members: readonly number[]): number[] {
  return [...members].sort((a, b) => a - b);
}

class Placement {
  readonly #nodes: ReadonlyMap<number, NodeRecord>;
  readonly #active: readonly NodeRecord[];
  /** Number of active nodes in each zone. */
  readonly #zoneSizes: readonly number[];
  /** Number of replicas on each node. */
  readonly #load = new Map<number, number>();

  constructor({ nodes, shards }: Topology) {
    this.#nodes = new Map(nodes.map((node) => [node.node, node]));
    this.#active = nodes.filter(({ state }) => state === 'ACTIVE');
    const zones = groupBy(this.#active, ({ zone }) => zone);
    this.#zoneSizes = [...zones.values()].map(({ length }) => length);
    for (const node of shards.flatMap(({ members }) => members)) {
      this.#load.set(node, this.#loadOf(node) + 1);
    }
  }

  membersOfNew(shard: number): number[] {
    const members: number[] = [];
    const empty = { shard, epoch: 1 };
    while (members.length < this.#wanted(shard)) {
      const next = this.#candidate({ ...empty, members }, members);
      if (next === null) break;
      members.push(next);
    }
    // Fill up with leaving nodes that still hold replicas, so that a split reduces no redundancy.
    for (const { node, state } of this.#nodes.values()) {
      const stays = state === 'DRAINING' && this.#loadOf(node) > 0;
      if (stays && members.length < replicasOfShard) members.push(node);
    }
    return ascending(members);
  }

  /** Replaces members on nodes that are not active, and adds missing ones. */
  healed(shard: ShardRecord): number[] | null {
    const { members } = shard;
    const gone = members.find((node) => this.#nodes.get(node)?.state !== 'ACTIVE');
    const wanted = this.#wanted(shard.shard);
    const kept = members.filter((node) => node !== gone);
    const staying = kept.filter((node) => this.#nodes.get(node)?.state === 'ACTIVE');
    const next = this.#candidate(shard, staying);
    if (gone !== undefined) {
      if (next !== null) return [...kept, next];
      // Without a replacement, drop the member only if enough remain: an absent voter makes a
      // majority harder to reach. A lost node that returns gets a new replica.
      const state = this.#nodes.get(gone)?.state;
      const isGoing = state === 'DRAINING' || state === 'LOST';
      return isGoing && kept.length >= Math.max(replicasOfShard, wanted) ? kept : null;
    }
    if (members.length < wanted && next !== null) return [...members, next];
    return null;
  }

  /** Moves a replica to a zone that has at least two fewer. */
  spread(shard: ShardRecord): number[] | null {
    for (const node of this.#crowdedFirst(shard.members)) {
      const kept = shard.members.filter((member) => member !== node);
      const next = this.#candidate(shard, kept);
      if (next === null) return null;
      if (this.#inZoneOf(next, kept) < this.#inZoneOf(node, kept)) return [...kept, next];
    }
    return null;
  }

  /** Removes a replica if only a group of three would survive the loss of any zone. */
  trimmed({ members }: ShardRecord): number[] | null {
    if (members.length <= replicasOfShard || !this.#isTooMany(members.length)) return null;
    return this.#crowdedFirst(members).slice(1);
  }

  /** Moves a replica to a node that has at least two fewer, unless that worsens the zone spread. */
  levelled(shard: ShardRecord): number[] | null {
    const { members } = shard;
    for (const node of [...members].sort((a, b) => this.#loadOf(b) - this.#loadOf(a))) {
      const kept = members.filter((member) => member !== node);
      const next = this.#candidate(shard, kept);
      if (next === null) return null;
      if (this.#loadOf(node) - this.#loadOf(next) < 2) continue;
      if (this.#inZoneOf(next, kept) <= this.#inZoneOf(node, kept)) return [...kept, next];
    }
    return null;
  }

  #wanted(shard: number): number {
    const wanted = wantedReplicas(shard, this.#active.length);
    return this.#isTooMany(wanted) ? replicasOfShard : wanted;
  }

  /** Whether some zone would hold a majority of this many replicas, though not of three. */
  #isTooMany(replicas: number): boolean {
    const minority = Math.floor((replicas - 1) / 2);
    const room = this.#zoneSizes.reduce((sum, size) => sum + Math.min(size, minority), 0);
    return this.#zoneSizes.length >= replicasOfShard && room < replicas;
  }

  /** Sorts members by the number of replicas in their zone, then by their load, both descending. */
  #crowdedFirst(members: readonly number[]): number[] {
    const crowd = (node: number): number => this.#inZoneOf(node, members);
    return [...members].sort((a, b) => crowd(b) - crowd(a) || this.#loadOf(b) - this.#loadOf(a));
  }

  /** The best node to add to `kept`: in the zone with the fewest of them, then the least loaded. */
  #candidate({ members }: ShardRecord, kept: readonly number[]): number | null {
    const free = this.#active.filter(({ node }) => !members.includes(node));
    const score = ({ node }: NodeRecord): number => {
      return this.#inZoneOf(node, kept) * 1e9 + this.#loadOf(node) * 1_000 + node;
    };
    const [best] = free.sort((a, b) => score(a) - score(b));
    return best?.node ?? null;
  }

  #inZoneOf(node: number, members: readonly number[]): number {
    const zone = this.#nodes.get(node)?.zone;
    return members.filter((member) => this.#nodes.get(member)?.zone === zone).length;
  }

  #loadOf(node: number): number {
    return this.#load.get(node) ?? 0;
  }
}
