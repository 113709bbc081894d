/**
 * The ballot ceiling (docs/CONSENSUS.md, Durability). No replica of a node promises a ballot at or
 * above the ceiling before a higher one is durable in the superblock; so a replica whose journal
 * lost records promises the ceiling, and breaks no lost promise. It is raised in steps, so that few
 * elections wait for the superblock.
 */
import { assert } from '../../runtime/base/index.js';
import { type Ballot, ballotOf, epochMax, epochOf } from './ballot.js';

/** Epochs of one step. */
const stepEpochs = 1_024;

/** The ceiling that must be durable before `ballot` may be promised: higher than it. */
export function ceilingFor(ballot: Ballot): Ballot {
  const epoch = (Math.floor(epochOf(ballot) / stepEpochs) + 1) * stepEpochs;
  assert(epoch <= epochMax, 'ballots are not used up');
  return ballotOf(epoch, 0, 1);
}
