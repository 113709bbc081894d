/**
 * The parameters that a seed chooses: how large the cluster is, how much is done, and which faults
 * there are, each class in or out (Groce et al., Swarm Testing, ISSTA '12). Limits are tiny, so
 * that wrap-around, truncation and snapshots happen all the time.
 */
import type { RandomStream } from '../../src/runtime/io/index.ts';
import type { NetworkFaults } from './sim-network.ts';

export interface Swarm extends NetworkFaults {
  readonly nodes: number;
  /** The last node joins later: it is a learner first. */
  readonly joins: boolean;
  readonly groups: number;
  readonly clients: number;
  readonly keys: number;
  /** Virtual time with faults, then without. */
  readonly safetyMs: number;
  readonly thinkMs: number;
  readonly syncMaxMs: number;
  /** Mean time between two of a kind, in milliseconds; Infinity for none. */
  readonly crashMs: number;
  /** All nodes at once, or a quorum of them. */
  readonly powerCutMs: number;
  readonly partitionMs: number;
  /** From one quorum to another over a node that crashes. */
  readonly shiftMs: number;
  readonly clogMs: number;
  readonly pauseMs: number;
  readonly clockStepMs: number;
  readonly damageMs: number;
  readonly diskLossMs: number;
  readonly slowDiskMs: number;
  /** Calls to the disk that fail: the node ends, and comes back on the same disk. */
  readonly diskErrorMs: number;
  readonly fullDiskMs: number;
  /** Of two voters with an entry one loses it and one is silent, while a learner is there. */
  readonly silenceMs: number;
  readonly transferMs: number;
  readonly compactionMs: number;
  readonly drift: number;
  readonly keptBytes: number;
}

/** The values of `--profile`, by the level that they simulate (docs/internals/SIMULATION.md). */
export const profiles = [
  // Consensus, in this folder.
  'swarm', // a random choice of all faults; the default
  'power', // power cuts and crashes, with partitions and late packets
  'calm', // no fault: only transfers of leadership and compactions
  'network', // partitions, and packets that are lost, repeated, late or corrupt
  'disk', // disks that are damaged, lost, slow, failing or full, with crashes
  'crash', // crashes, pauses and steps of the clock
  // One process with a whole cluster: engine/, sagas/, transactions/.
  'engine', // a store with replicas
  'percolator', // transactions of that protocol
  'restarts', // 8 to 16 shards in little memory, on sound disks
  'sagas', // transfers, a third of which fail; outcomes, balances and a service must agree
  'transactions', // appends over three shards by two and three phases; no lock may remain
  // Nodes and clients, each a process: nodes/.
  'nodes', // reads, writes, scans, snapshots, commits over shards, large values and watches
  'reads', // late links and slow disks, so that every kind of read races proposed writes
  'one-round', // a node leads all shards and keeps losing one, beside one-round commits and cuts
  'five', // five to seven nodes in zones, which change between three and five replicas
  'two-away', // a script with five replicas and two absent nodes; no call for a key may fail
  'quiet', // a script that cuts off leaders; every kind of call must end without a later write
  // Simulations of their own: values/, archive/.
  'values', // large values on devices that vanish, rot or return from an old copy
  'archive', // a slow and failing bucket, with changing writers, clock steps and restores
] as const;
export type Profile = (typeof profiles)[number];

export function isProfile(name: string): name is Profile {
  return profiles.some((profile) => profile === name);
}

const never = Number.POSITIVE_INFINITY;

export function swarmOf(random: RandomStream, profile: Profile): Swarm {
  const has = (of: readonly Profile[], chance = 0.5): boolean => {
    const drawn = random.chance(chance);
    return profile === 'swarm' ? drawn : of.includes(profile);
  };
  const pace = [1, 0.4, 0.2][random.below(3)] as number;
  const every = (is: boolean, low: number, span: number): number => {
    const drawn = pace * (low + random.below(span));
    return is ? drawn : never;
  };
  const nodes = [1, 3, 3, 3, 3, 4, 4, 5][random.below(8)] as number;
  return {
    nodes,
    joins: nodes === 4,
    groups: 1 + random.below(3),
    clients: 2 + random.below(5),
    keys: 1 + random.below(4),
    pace,
    safetyMs: pace * (4_000 + random.below(6_000)),
    thinkMs: [0, 5, 50][random.below(3)] as number,
    delayMaxMs: pace * ([1, 10, 60][random.below(3)] as number),
    syncMaxMs: pace * ([1, 5, 30][random.below(3)] as number),
    loss: has(['network']) ? random.float() * 0.2 : 0,
    doubling: has(['network']) ? random.float() * 0.2 : 0,
    garbling: has(['network'], 0.3) ? 0.01 : 0,
    straggling: has(['network', 'power']) ? random.float() * 0.1 : 0,
    crashMs: every(has(['crash', 'disk', 'power'], 0.6), 300, 1_500),
    powerCutMs: every(has(['power'], 0.4), 400, 1_500),
    partitionMs: every(has(['network', 'power']), 400, 2_000),
    shiftMs: every(has(['network', 'power', 'crash']) && nodes >= 3, 800, 2_500),
    clogMs: every(has(['network'], 0.4), 500, 2_000),
    pauseMs: every(has(['crash'], 0.4), 800, 2_500),
    clockStepMs: every(has(['crash', 'network'], 0.3), 500, 2_000),
    damageMs: every(has(['disk'], 0.4), 500, 2_000),
    diskLossMs: every(has(['disk'], 0.25) && nodes >= 3, 1_500, 4_000),
    slowDiskMs: every(has(['disk'], 0.3), 800, 2_500),
    diskErrorMs: every(has(['disk'], 0.3), 800, 2_500),
    fullDiskMs: every(has(['disk'], 0.2), 1_000, 3_000),
    transferMs: every(has(['calm', 'network'], 0.4), 500, 2_000),
    compactionMs: every(has(['calm', 'crash', 'disk'], 0.7), 200, 1_500),
    drift: has(['network', 'crash'], 0.5) ? 0.008 : 0,
    keptBytes: [2_000, 10_000, 40_000][random.below(3)] as number,
    silenceMs: every(has(['disk'], 0.7) && nodes === 4, 50, 200),
  };
}
