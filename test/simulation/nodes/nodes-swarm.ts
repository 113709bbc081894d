/**
 * The parameters that a seed chooses for nodes and clients that are processes of their own
 * (swarm.ts).
 */

import type { ProtocolName } from '../../../src/protocols/transaction/index.ts';
import { KiB } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';

export interface NodesSwarm {
  /** That found the cluster. */
  readonly nodes: number;
  /** Machines that may join it. */
  readonly spares: number;
  readonly shards: number;
  /** Of each shard, at the founding; absent for the default. */
  readonly replicas?: number;
  /** A letter for each machine; absent for one zone. */
  readonly zones?: string;
  /** Mean time between two changes of the number of replicas; absent for none. */
  readonly replicasMs?: number;
  /** Processes with a router each, and users of each. */
  readonly clients: number;
  readonly users: number;
  /** The option of the last client; absent for none. */
  readonly timeoutMs?: number;
  readonly keys: number;
  readonly valueBytesMax: number;
  /** Virtual time with faults, then without. */
  readonly safetyMs: number;
  readonly thinkMs: number;
  /** Faults begin with the first node, not with the cluster. */
  readonly foundsInTrouble: boolean;
  readonly delayMaxMs: number;
  readonly bufferBytes: number;
  readonly syncMaxMs: number;
  readonly computeMaxMs: number;
  readonly computeDeath: number;
  readonly drift: number;
  /** See limits.nodeLostMs. */
  readonly nodeLostMs: number;
  readonly segmentBytes: number;
  readonly ringBytes: number;
  readonly snapshotLogBytes: number;
  /** Mean time between two of a kind, in milliseconds; Infinity for none. */
  readonly killMs: number;
  /** Of all machines at once. */
  readonly powerCutMs: number;
  readonly partitionMs: number;
  readonly pauseMs: number;
  readonly clockStepMs: number;
  /** A node hands over what it leads, and mostly ends behind that. */
  readonly drainMs: number;
  /** A client ends without a word. */
  readonly vanishMs: number;
  readonly clientPauseMs: number;
  /** The messages of a client to one node are late. */
  readonly lateMs: number;
  /** The messages of a node to the other nodes are late, and then their disks are slow. */
  readonly lagMs: number;
  /** One node gets the leadership of all shards, and loses one of them soon. Absent for never. */
  readonly gatherMs?: number;
  readonly diskErrorMs: number;
  readonly fullDiskMs: number;
  /** Syncs take up to 200 times as long. */
  readonly slowDiskMs: number;
  /** LevelDB refuses one group's state. */
  readonly stateFaultMs: number;
  /** A record in one group's state is damaged. */
  readonly damageMs: number;
  /** A node's disk is lost, damaged or restored from an old copy. */
  readonly misfortuneMs: number;
  /** The folder of a running node is copied, and the copy takes its place later. */
  readonly copyMs: number;
  /** Such a copy starts beside the node. */
  readonly twinMs: number;
  /** An operator lets a machine join, or a node leave, or moves a replica. */
  readonly joinMs: number;
  readonly leaveMs: number;
  readonly moveMs: number;
  /** By which keys of several shards are written; null for that of batches. */
  /** Half of the slots of a shard move to a new one. */
  readonly splitMs: number;
  readonly protocol: ProtocolName | null;
  /** Clients mix transactions with all other calls, and their isolation is checked. */
  readonly hasTransactions: boolean;
  /** One client has values that lie as fragments on the nodes. */
  readonly hasLargeValues: boolean;
  /** One client watches what it writes. */
  readonly hasWatch: boolean;
  /** Three clients race writes against reads of several shards. */
  readonly hasAudits: boolean;
  /** The nodes count as busy, and so spread the leaders among them. */
  readonly areBusy: boolean;
  /** The machines that have the option `leadLast`; absent for none. */
  readonly leadingLast?: readonly number[];
  /** Faults happen at this node only, and cost no client an answer; 0: at all. */
  readonly onlyNode: number;
}

const protocols = [null, null, 'two-phase', 'three-phase', 'percolator'] as const;
const never = Number.POSITIVE_INFINITY;

export function nodesSwarmOf(random: RandomStream): NodesSwarm {
  const has = (chance = 0.5): boolean => random.chance(chance);
  const every = (is: boolean, low: number, span: number): number => {
    const drawn = low + random.below(span);
    return is ? drawn : never;
  };
  const spares = has(0.4) ? 1 + random.below(2) : 0;
  const swarm: NodesSwarm = {
    nodes: 3,
    spares,
    shards: 1 + random.below(3),
    clients: 1 + random.below(3),
    users: [1, 2, 5][random.below(3)] as number,
    keys: [1, 3, 30][random.below(3)] as number,
    valueBytesMax: [20, 300, 4_000][random.below(3)] as number,
    safetyMs: 3_000 + random.below(6_000),
    thinkMs: [5, 20, 60][random.below(3)] as number,
    foundsInTrouble: has(0.15),
    delayMaxMs: [0.2, 2, 20][random.below(3)] as number,
    bufferBytes: [4 * KiB, 64 * KiB, 1024 * KiB][random.below(3)] as number,
    syncMaxMs: [0.2, 2, 10][random.below(3)] as number,
    computeMaxMs: [0.5, 5, 50][random.below(3)] as number,
    computeDeath: has(0.3) ? 0.03 : 0,
    drift: has(0.3) ? 0.008 : 0,
    nodeLostMs: spares > 0 && has() ? 2_000 : 15 * 60_000,
    segmentBytes: 64 * KiB,
    ringBytes: 256 * KiB,
    snapshotLogBytes: ([4, 16, 64][random.below(3)] as number) * KiB,
    killMs: every(has(0.6), 700, 3_000),
    powerCutMs: every(has(0.2), 1_000, 3_000),
    partitionMs: every(has(0.6), 1_000, 3_000),
    pauseMs: every(has(0.3), 800, 3_000),
    clockStepMs: every(has(0.2), 500, 3_000),
    drainMs: every(has(0.4), 500, 2_500),
    vanishMs: every(has(0.4), 300, 2_000),
    clientPauseMs: every(has(0.2), 500, 2_000),
    diskErrorMs: every(has(0.2), 800, 4_000),
    fullDiskMs: every(has(0.2), 800, 3_000),
    slowDiskMs: every(has(0.2), 800, 3_000),
    stateFaultMs: every(has(0.2), 300, 2_000),
    damageMs: every(has(0.2), 300, 2_000),
    misfortuneMs: every(has(0.3), 800, 3_000),
    joinMs: every(spares > 0, 300, 2_000),
    leaveMs: every(spares > 0 && has(0.7), 500, 3_000),
    moveMs: every(spares > 0 && has(), 500, 3_000),
    copyMs: never,
    twinMs: never,
    lateMs: never,
    lagMs: never,
    splitMs: never,
    protocol: protocols[random.below(protocols.length)] ?? null,
    hasTransactions: has(0.25),
    hasLargeValues: has(0.2),
    hasWatch: has(0.3),
    hasAudits: false,
    areBusy: false,
    onlyNode: 0,
  };
  const drawn = has(0.4) ? atOneNode(swarm, 1 + random.below(swarm.nodes)) : swarm;
  const splitMs = every(has(0.6), 500, 3_000);
  const copyMs = every(has(0.3), 500, 3_000);
  // An operator who removes a node removes no copy of it.
  const twinMs = every(has(0.3) && drawn.leaveMs === never, 500, 3_000);
  const lateMs = every(drawn.hasTransactions && drawn.onlyNode === 0, 200, 800);
  return { ...drawn, splitMs, copyMs, twinMs, lateMs, areBusy: has() };
}

/** In every fourth run some machines lead last, or all of them. */
export function leadingLastOf(random: RandomStream, { nodes, spares }: NodesSwarm): number[] {
  const share = random.chance(0.25) ? ([0.4, 0.7, 1][random.below(3)] as number) : 0;
  const machines = Array.from({ length: nodes + spares }, (_, at) => at + 1);
  return machines.filter(() => random.chance(share));
}

/**
 * The profile `reads`. No process or disk fails, but writes stay proposed for long, so that reads
 * meet them.
 */
export function readsSwarmOf(random: RandomStream): NodesSwarm {
  return {
    ...nodesSwarmOf(random),
    ...{ spares: 0, shards: 3, clients: 3, users: 0, safetyMs: 2_000, onlyNode: 0 },
    ...{ delayMaxMs: 2, syncMaxMs: 2, computeDeath: 0, foundsInTrouble: false },
    ...{ hasAudits: true, hasLargeValues: false, hasWatch: false, areBusy: true },
    ...{ killMs: never, powerCutMs: never, partitionMs: never, pauseMs: never, drainMs: never },
    ...{ clockStepMs: never, vanishMs: never, clientPauseMs: never, slowDiskMs: never },
    ...{ diskErrorMs: never, fullDiskMs: never, stateFaultMs: never, damageMs: never },
    ...{ misfortuneMs: never, copyMs: never, twinMs: never, splitMs: never },
    ...{ joinMs: never, leaveMs: never, moveMs: never },
    lagMs: 200 + random.below(200),
  };
}

/**
 * The profile `one-round`. One node mostly leads all shards, so transactions commit in one round.
 * Single shards change their leader in the middle of those commits, beside cuts.
 */
export function oneRoundSwarmOf(random: RandomStream): NodesSwarm {
  return {
    ...readsSwarmOf(random),
    ...{ hasAudits: false, hasTransactions: true, protocol: 'two-phase', areBusy: false },
    ...{ lagMs: never, lateMs: never, computeMaxMs: 0.5 },
    splitMs: random.chance(0.3) ? 3_000 : never,
    gatherMs: 200 + random.below(200),
  };
}

/** The same faults at five to seven nodes, while the operator changes the number of replicas. */
export function fiveSwarmOf(random: RandomStream): NodesSwarm {
  const swarm = nodesSwarmOf(random);
  const zones = ['aaaaaaaaa', 'aabbccabc', 'abcabcabc', 'aaabcabca'][random.below(4)] as string;
  const replicas = random.chance(0.5) ? 5 : 3;
  return { ...swarm, nodes: 5, zones, replicas, replicasMs: 1_000 + random.below(3_000) };
}

/** For two-away.ts, which makes its own faults. Every read and write of a key must succeed. */
export function twoAwaySwarmOf(random: RandomStream): NodesSwarm {
  const swarm = atOneNode(fiveSwarmOf(random), 1);
  const load = {
    clients: 2,
    users: 2,
    thinkMs: 150,
    hasTransactions: false,
    hasLargeValues: false,
  };
  return { ...swarm, ...load, nodes: 5 + random.below(3), spares: 0, nodeLostMs: 15 * 60_000 };
}

/** For quiet-rounds.ts, which makes its own calls and faults. */
export function quietSwarmOf(random: RandomStream): NodesSwarm {
  return {
    ...readsSwarmOf(random),
    ...{ nodes: 4, hasAudits: false, hasTransactions: false, drift: 0, nodeLostMs: 15 * 60_000 },
    bufferBytes: 1024 * KiB,
    areBusy: random.chance(0.5),
    timeoutMs: 200 + random.below(2_000),
  };
}

/** Without the faults that all nodes have in common. */
function atOneNode(swarm: NodesSwarm, onlyNode: number): NodesSwarm {
  const shared = { foundsInTrouble: false, computeDeath: 0, powerCutMs: never };
  return { ...swarm, ...shared, clientPauseMs: never, onlyNode };
}
