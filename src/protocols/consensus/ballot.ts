/**
 * Ballots (Lamport, Paxos Made Simple, section 2.2: proposal numbers): totally ordered, and never
 * used by two nodes. One safe integer:
 *
 *   | epoch (37 bits) | priority (8 bits) | node (8 bits) |
 *
 * The epoch rises at every election; the priority decides between candidates of one epoch; the
 * node makes ballots of different nodes differ.
 */
import { assert } from '../../runtime/base/index.ts';

/** 0 is no ballot: lower than any. */
export type Ballot = number;

/** Nodes are numbered 1 to 255. */
export const nodeMax = 255;
export const priorityMax = 255;
export const epochMax = 2 ** 37 - 1;

export function ballotOf(epoch: number, priority: number, node: number): Ballot {
  assert(Number.isInteger(epoch) && epoch >= 1 && epoch <= epochMax, 'an epoch');
  assert(Number.isInteger(priority) && priority >= 0 && priority <= priorityMax, 'a priority');
  assert(Number.isInteger(node) && node >= 1 && node <= nodeMax, 'a node number');
  return epoch * 2 ** 16 + priority * 2 ** 8 + node;
}

export function epochOf(ballot: Ballot): number {
  return Math.floor(ballot / 2 ** 16);
}

/** The node that may propose under this ballot; 0 for no ballot. */
export function nodeOf(ballot: Ballot): number {
  return ballot % 2 ** 8;
}

/** The lowest ballot of a node that is higher than `ballot`. */
export function ballotAbove(ballot: Ballot, priority: number, node: number): Ballot {
  return ballotOf(epochOf(ballot) + 1, priority, node);
}

/** Epochs by which the ceiling rises. */
const stepEpochs = 1_024;

/**
 * The ballot ceiling (docs/internals/CONSENSUS.md, Durability) is stored in the superblock, and is
 * above every promise of the node. A replica whose journal has lost records promises the ceiling,
 * and so breaks no lost promise. It rises in steps, so that few elections wait for the superblock.
 * Returns the ceiling that must be durable before `ballot` may be promised.
 */
export function ceilingFor(ballot: Ballot): Ballot {
  const epoch = (Math.floor(epochOf(ballot) / stepEpochs) + 1) * stepEpochs;
  assert(epoch <= epochMax, 'ballots are not used up');
  return ballotOf(epoch, 0, 1);
}
