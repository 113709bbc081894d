/**
 * Which nodes hold which shard. Pure: the leader of the metadata shard asks for one change at a
 * time, and the next one when all groups have the members that the directory wants.
 *
 * In this order: replicas leave nodes that are lost or leave the cluster, missing replicas are
 * made, zones are used evenly, and then nodes. A node that joins so takes its share.
 *
 * It comes to rest: a move between zones lowers the sum of the squares of a shard's replicas per
 * zone, and a move between nodes keeps that sum and lowers that of the nodes' loads.
 */
import { groupBy, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Topology } from './cluster-directory.js';
import { SlotMap } from './slot-map.js';
import type { NodeRecord, ShardRecord } from './topology.js';

/** Replicas of a shard, and of the metadata shard once there are as many nodes. */
const replicasOfShard = 3;
const replicasOfMetadata = 5;

/**
 * A new cluster: the same at every founding node, from the addresses alone. `replicas`: see
 * NodeMembership.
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

/** The nodes that a shard of a cluster of so many founders begins with. */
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

/** A further shard, on the nodes that have the fewest replicas. Throws THEMIS_CONFIG_INVALID. */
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

/** The record of a shard that gets other members. */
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
  /** Replicas of each node. */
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
    // Leaving nodes keep their replicas until others can take them: so moved keys lose none.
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
      // The replica waits for a further node, unless enough remain: a vote that is never cast
      // makes the majority harder to reach. A lost node that comes back gets a new replica.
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

  /** Removes a replica of a shard that survives the loss of any zone only with three. */
  trimmed({ members }: ShardRecord): number[] | null {
    if (members.length <= replicasOfShard || !this.#isTooMany(members.length)) return null;
    return this.#crowdedFirst(members).slice(1);
  }

  /** Moves a replica to a node that has at least two fewer, unless its zone has more. */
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

  /** True if the loss of a zone would take the majority of so many replicas, but not of three. */
  #isTooMany(replicas: number): boolean {
    const minority = Math.floor((replicas - 1) / 2);
    const room = this.#zoneSizes.reduce((sum, size) => sum + Math.min(size, minority), 0);
    return this.#zoneSizes.length >= replicasOfShard && room < replicas;
  }

  /** Members in the zone with the most replicas come first, and of those the most loaded. */
  #crowdedFirst(members: readonly number[]): number[] {
    const crowd = (node: number): number => this.#inZoneOf(node, members);
    return [...members].sort((a, b) => crowd(b) - crowd(a) || this.#loadOf(b) - this.#loadOf(a));
  }

  /** The node that should take a replica beside `kept`: in the emptiest zone, then least loaded. */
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
