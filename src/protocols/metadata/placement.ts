/**
 * Which nodes hold which shard. Pure: the leader of the metadata shard asks for one change at a
 * time, and the next one when all groups have the members that the directory wants.
 *
 * The rules, by priority: move replicas off lost and leaving nodes, add missing replicas, remove
 * surplus ones, balance the zones, balance the nodes. The last rule gives a joining node its share.
 *
 * Rebalancing terminates. A move between zones lowers the sum of the squares of a shard's replicas
 * per zone. A move between nodes keeps that sum, and lowers the sum of the squares of the nodes'
 * loads.
 */
import { ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Topology } from './cluster-directory.ts';
import { SlotMap } from './slot-map.ts';
import { type NodeRecord, type ShardRecord, unnamedZone } from './topology.ts';

const { replicasDefault, replicasMax } = limits;

/** The replicas that every shard keeps, once there are as many nodes. */
export function replicasWantedIn(known: { readonly replicasWanted?: number | undefined }): number {
  return known.replicasWanted ?? replicasDefault;
}

/**
 * The topology of a new cluster in one zone. It depends only on the arguments, so every
 * bootstrapping node of every release computes the same. `replicas`: see NodeMembership.
 */
export function foundingTopology(
  addresses: readonly string[],
  shards: number,
  replicas?: number,
): Topology {
  const nodes = addresses.map((address, at): NodeRecord => {
    return { node: at + 1, incarnation: 1, address, zone: unnamedZone, state: 'ACTIVE' };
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
  replicas = defaultReplicas(shard, founders),
): number[] {
  return ascending(Array.from({ length: replicas }, (_, at) => ((shard + at) % founders) + 1));
}

/**
 * Places the shards of a new cluster by the zones of its nodes, and by `replicasWanted`. Only the
 * first node knows those, so each record names its initial members.
 */
export function placedFounding(topology: Topology): Topology {
  const placement = new Placement({ ...topology, shards: [] });
  return { ...topology, shards: topology.shards.map(({ shard }) => placement.add(shard)) };
}

/** Whether `placedFounding` made the cluster: no split creates the metadata shard. */
export function isPlacedFounding({ shards: [first] }: Pick<Topology, 'shards'>): boolean {
  return first?.shard === 0 && first.founders !== undefined;
}

/**
 * The next shard whose members should change, or null when all are well placed. `moving` are shards
 * that have not reached their members yet: while there are any, only these are reassigned. `away`
 * are nodes that do not answer.
 */
export function nextPlacement(
  topology: Topology,
  moving: ReadonlySet<number>,
  away: ReadonlySet<number> = new Set(),
): ShardRecord | null {
  const placement = new Placement(topology, away);
  const isBusy = moving.size > 0;
  const shards = topology.shards.filter(({ shard }) => !isBusy || moving.has(shard));
  const rules = [placement.healed, placement.trimmed, placement.spread, placement.levelled];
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
      `Splits make ${limits.splitShardsMax} shards at most. For more, create a cluster with ` +
      `--shards up to ${limits.shardsOfClusterMax}, and restore a backup into it.`;
    throw new ThemisError('THEMIS_CONFIG_INVALID', message);
  }
  return new Placement(topology).add(shard);
}

/** The shard's record with new members and the next epoch. */
export function withMembers(shard: ShardRecord, members: readonly number[]): ShardRecord {
  return { ...shard, members: ascending(members), epoch: shard.epoch + 1 };
}

/** The metadata shard is small, so it has five replicas whenever there are five nodes. */
function defaultReplicas(shard: number, nodes: number): number {
  return shard === 0 && nodes >= replicasMax ? replicasMax : Math.min(nodes, replicasDefault);
}

function ascending(members: readonly number[]): number[] {
  return [...members].sort((a, b) => a - b);
}

class Placement {
  readonly #nodes: ReadonlyMap<number, NodeRecord>;
  readonly #active: readonly NodeRecord[];
  /** A receiver that is away would hold up all other moves, so only a replacement may be one. */
  readonly #away: ReadonlySet<number>;
  /** No shard gives up a replica if fewer than this would remain. */
  readonly #replicas: number;
  /** Number of active nodes in each zone. */
  readonly #zoneSizes: readonly number[];
  /** Number of replicas on each node. */
  readonly #load = new Map<number, number>();

  constructor(topology: Topology, away: ReadonlySet<number> = new Set()) {
    const { nodes, shards } = topology;
    this.#away = away;
    this.#replicas = replicasWantedIn(topology);
    this.#nodes = new Map(nodes.map((node) => [node.node, node]));
    this.#active = nodes.filter(({ state }) => state === 'ACTIVE');
    const zones = Map.groupBy(this.#active, ({ zone }) => zone);
    this.#zoneSizes = [...zones.values()].map(({ length }) => length);
    for (const { members } of shards) this.#count(members);
  }

  /** Places a new shard, and counts its replicas. */
  add(shard: number): ShardRecord {
    const members: number[] = [];
    while (members.length < this.#wanted(shard)) {
      const next = this.#candidate(members, members);
      if (next === null) break;
      members.push(next);
    }
    // Fill up with leaving nodes that still hold replicas, so that a split reduces no redundancy.
    for (const { node, state } of this.#nodes.values()) {
      const stays = state === 'DRAINING' && this.#loadOf(node) > 0;
      if (stays && members.length < this.#replicas) members.push(node);
    }
    this.#count(members);
    const founders = [...this.#nodes.values()]
      .filter(({ node }) => members.includes(node))
      .map(({ node, incarnation }) => ({ node, incarnation }));
    return { shard, members: ascending(members), epoch: 1, founders };
  }

  /** Replaces members on nodes that are not active, and adds missing ones. */
  healed(shard: ShardRecord): number[] | null {
    const { members } = shard;
    const gone = members.find((node) => this.#nodes.get(node)?.state !== 'ACTIVE');
    const wanted = this.#wanted(shard.shard);
    const kept = members.filter((node) => node !== gone);
    const staying = kept.filter((node) => this.#nodes.get(node)?.state === 'ACTIVE');
    if (gone === undefined) {
      if (members.length >= wanted) return null;
      const next = this.#candidate([...members, ...this.#away], members);
      return next === null ? null : [...members, next];
    }
    if (this.#hasSurplus(shard)) return kept;
    const next = this.#candidate(members, staying);
    if (next !== null) return [...kept, next];
    // Without a replacement, drop the member only if enough remain: an absent voter makes a
    // majority harder to reach. A lost node that returns gets a new replica.
    const state = this.#nodes.get(gone)?.state;
    const isGoing = state === 'DRAINING' || state === 'LOST';
    return isGoing && kept.length >= Math.max(this.#replicas, wanted) ? kept : null;
  }

  /** Moves a replica to a zone that has at least two fewer. */
  spread(shard: ShardRecord): number[] | null {
    for (const node of this.#crowdedFirst(shard.members)) {
      const kept = shard.members.filter((member) => member !== node);
      const next = this.#candidate(shard.members, kept);
      if (next === null || this.#away.has(next)) return null;
      if (this.#inZoneOf(next, kept) < this.#inZoneOf(node, kept)) return [...kept, next];
    }
    return null;
  }

  /** Removes a surplus replica. One that is away goes first: the majority may need all others. */
  trimmed(shard: ShardRecord): number[] | null {
    if (!this.#hasSurplus(shard)) return null;
    const isAway = (node: number): number => Number(this.#away.has(node));
    const members = this.#crowdedFirst(shard.members).sort((a, b) => isAway(b) - isAway(a));
    return members.slice(1);
  }

  /** Moves a replica to a node that has at least two fewer, unless that worsens the zone spread. */
  levelled(shard: ShardRecord): number[] | null {
    const { members } = shard;
    for (const node of [...members].sort((a, b) => this.#loadOf(b) - this.#loadOf(a))) {
      const kept = members.filter((member) => member !== node);
      const next = this.#candidate(members, kept);
      if (next === null || this.#away.has(next)) return null;
      if (this.#loadOf(node) - this.#loadOf(next) < 2) continue;
      if (this.#inZoneOf(next, kept) <= this.#inZoneOf(node, kept)) return [...kept, next];
    }
    return null;
  }

  #wanted(shard: number): number {
    const nodes = this.#active.length;
    const usual = defaultReplicas(shard, nodes);
    return Math.max(this.#isTooMany(usual) ? 0 : usual, Math.min(nodes, this.#replicas));
  }

  /** The metadata shard keeps further replicas, unless only three survive the loss of any zone. */
  #hasSurplus({ shard, members: { length } }: ShardRecord): boolean {
    return length > this.#replicas && (shard !== 0 || this.#isTooMany(length));
  }

  /** Whether some zone would hold a majority of this many replicas, though not of three. */
  #isTooMany(replicas: number): boolean {
    const minority = Math.floor((replicas - 1) / 2);
    const room = this.#zoneSizes.reduce((sum, size) => sum + Math.min(size, minority), 0);
    return this.#zoneSizes.length >= replicasDefault && room < replicas;
  }

  /** Sorts members by the number of replicas in their zone, then by their load, both descending. */
  #crowdedFirst(members: readonly number[]): number[] {
    const crowd = (node: number): number => this.#inZoneOf(node, members);
    return [...members].sort((a, b) => crowd(b) - crowd(a) || this.#loadOf(b) - this.#loadOf(a));
  }

  /** The best node to add to `kept`: in the zone with the fewest of them, then the least loaded. */
  #candidate(excluded: readonly number[], kept: readonly number[]): number | null {
    let [best, least] = [null as number | null, Number.POSITIVE_INFINITY];
    for (const { node } of this.#active) {
      if (excluded.includes(node)) continue;
      const score = this.#inZoneOf(node, kept) * 1e9 + this.#loadOf(node) * 1_000 + node;
      if (score < least) [best, least] = [node, score];
    }
    return best;
  }

  #count(members: readonly number[]): void {
    for (const node of members) this.#load.set(node, this.#loadOf(node) + 1);
  }

  #inZoneOf(node: number, members: readonly number[]): number {
    const zone = this.#nodes.get(node)?.zone;
    return members.filter((member) => this.#nodes.get(member)?.zone === zone).length;
  }

  #loadOf(node: number): number {
    return this.#load.get(node) ?? 0;
  }
}
