/**
 * The parameters that a seed chooses for a simulated process with a cluster in it: sizes, how long
 * things take, and which faults there are, each class in or out (swarm.ts).
 */
import { KiB } from '../../../src/runtime/base/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';
import type { NetworkFaults } from '../sim-network.ts';

export interface EngineSwarm extends NetworkFaults {
  readonly replicas: 1 | 3 | 5;
  readonly shards: number;
  readonly clients: number;
  readonly keys: number;
  readonly valueBytesMax: number;
  /** Virtual time with faults, then without. */
  readonly safetyMs: number;
  readonly thinkMs: number;
  readonly syncMaxMs: number;
  /** How long a compute task waits for its thread and for its answer, and how often that dies. */
  readonly computeMaxMs: number;
  readonly computeDeath: number;
  /** Mean time between two of a kind, in milliseconds; Infinity for none. */
  readonly killMs: number;
  /** A node is stopped; it comes back with the next process. */
  readonly stopMs: number;
  readonly partitionMs: number;
  /** From one quorum to another over a node that forgets. */
  readonly shiftMs: number;
  readonly pauseMs: number;
  readonly clockStepMs: number;
  readonly diskErrorMs: number;
  readonly fullDiskMs: number;
  readonly transferMs: number;
  readonly snapshotMs: number;
  /** Share of the kills after which something befalls the folder of a node. */
  readonly misfortune: number;
  readonly segmentBytes: number;
  readonly ringBytes: number;
  readonly snapshotLogBytes: number;
  /** The state of one group on one node fails: LevelDB writes, and perhaps opens, no more. */
  readonly stateFaultMs: number;
  /** The drive of one node is full. */
  readonly fullDriveMs: number;
  /** A record in the state of one group on one node is damaged. */
  readonly damageMs: number;
  /** Faults happen at this node only, and must cost nothing but its part; 0: at all. */
  readonly onlyNode: number;
  /** Memory of a node for the entries of all groups. Default: that of the backend. */
  readonly entriesBytes?: number;
}

const never = Number.POSITIVE_INFINITY;

export function engineSwarmOf(random: RandomStream): EngineSwarm {
  const has = (chance = 0.5): boolean => random.chance(chance);
  const every = (is: boolean, low: number, span: number): number => {
    const drawn = low + random.below(span);
    return is ? drawn : never;
  };
  const isFaulty = has(0.3);
  const replicas = ([1, 3, 3, 3, 5] as const)[random.below(5)] ?? 3;
  const swarm: EngineSwarm = {
    replicas,
    shards: 1 + random.below(3),
    clients: [1, 5, 25][random.below(3)] as number,
    keys: [1, 3, 30][random.below(3)] as number,
    valueBytesMax: [20, 300, 4_000][random.below(3)] as number,
    safetyMs: 3_000 + random.below(6_000),
    thinkMs: [2, 10, 40][random.below(3)] as number,
    pace: 1,
    delayMaxMs: [0.1, 1, 10][random.below(3)] as number,
    syncMaxMs: [0.2, 2, 10][random.below(3)] as number,
    computeMaxMs: [0.5, 5, 50][random.below(3)] as number,
    computeDeath: has(0.3) ? 0.03 : 0,
    loss: isFaulty ? random.float() * 0.1 : 0,
    doubling: isFaulty ? random.float() * 0.1 : 0,
    garbling: isFaulty ? 0.005 : 0,
    straggling: isFaulty ? random.float() * 0.05 : 0,
    killMs: every(has(0.8), 500, 2_500),
    stopMs: every(has(0.4), 800, 4_000),
    partitionMs: every(has(0.4), 500, 2_000),
    shiftMs: every(has(0.5) && replicas > 1, 800, 1_500),
    pauseMs: every(has(0.2), 800, 3_000),
    clockStepMs: every(has(0.2), 500, 3_000),
    diskErrorMs: every(has(0.3), 800, 4_000),
    fullDiskMs: every(has(0.2), 1_000, 4_000),
    transferMs: every(has(0.4), 300, 2_000),
    snapshotMs: every(has(0.5), 200, 1_500),
    misfortune: has(0.6) ? 0.6 : 0,
    segmentBytes: 64 * KiB,
    ringBytes: 256 * KiB,
    snapshotLogBytes: ([4, 16, 64][random.below(3)] as number) * KiB,
    stateFaultMs: every(has(0.4), 300, 2_000),
    fullDriveMs: every(has(0.2), 1_000, 4_000),
    damageMs: every(has(0.3), 300, 2_000),
    onlyNode: 0,
  };
  return has(0.3) && replicas > 1 ? atOneNode(swarm, 1 + random.below(replicas)) : swarm;
}

/**
 * A full disk can cost the log that would rebuild a damaged state (Checkpoint.shed). Only another
 * replica covers both faults at once.
 */
export function survivable(swarm: EngineSwarm): EngineSwarm {
  if (swarm.replicas > 1) return swarm;
  const damagesState = swarm.stateFaultMs !== never || swarm.damageMs !== never;
  return damagesState ? { ...swarm, fullDiskMs: never, fullDriveMs: never } : swarm;
}

/**
 * Many shards in little memory, so that a start drops entries which no snapshot has yet. No fault
 * of a disk is left that could explain a gap after a snapshot.
 */
export function withRestarts(swarm: EngineSwarm): EngineSwarm {
  const disks = { diskErrorMs: never, fullDiskMs: never, fullDriveMs: never, misfortune: 0 };
  const states = { stateFaultMs: never, damageMs: never, computeDeath: 0, shiftMs: never };
  const shards = 4 + 4 * swarm.shards;
  const load = { clients: 5, keys: 30, valueBytesMax: 4_000, snapshotLogBytes: 64 * KiB };
  const restarts = { killMs: Math.min(swarm.killMs, 1_500), onlyNode: 0 };
  const replicas = swarm.replicas === 3 ? 3 : 1;
  const sizes = { replicas, shards, entriesBytes: shards * 16 * KiB } as const;
  return { ...swarm, ...disks, ...states, ...load, ...restarts, ...sizes };
}

/** Without the faults that all nodes have in common. */
function atOneNode(swarm: EngineSwarm, onlyNode: number): EngineSwarm {
  const network = { loss: 0, doubling: 0, garbling: 0, straggling: 0, partitionMs: never };
  const process = { computeDeath: 0, shiftMs: never, pauseMs: never, fullDiskMs: never };
  return { ...swarm, ...network, ...process, onlyNode };
}
