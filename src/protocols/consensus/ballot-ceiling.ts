/**
 * The ballot ceiling (docs/CONSENSUS.md, Durability) is stored in the superblock, and is above
 * every promise of the node. A replica whose journal has lost records promises the ceiling, and so
 * breaks no lost promise. It rises in steps, so that few elections wait for the superblock.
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
