/** The planted bugs that a test or the simulator must catch; chaos-bugs.ts has the others. */
import { archiveBugs } from './archive-bugs.ts';
import { plantedBugs } from './bugs.ts';
import { callbackBugs } from './callback-bugs.ts';
import { collectionBugs } from './collection-bugs.ts';
import { commandBugs } from './command-bugs.ts';
import { commitBugs } from './commit-bugs.ts';
import { confinementBugs } from './confinement-bugs.ts';
import { consensusBugs } from './consensus-bugs.ts';
import { engineBugs } from './engine-bugs.ts';
import { erasureBugs } from './erasure-bugs.ts';
import { expiryBugs } from './expiry-bugs.ts';
import { fileBugs } from './file-bugs.ts';
import { fiveBugs } from './five-bugs.ts';
import { historyBugs } from './history-bugs.ts';
import { immediateBugs } from './immediate-bugs.ts';
import { incrementBugs } from './increment-bugs.ts';
import { invariantBugs } from './invariant-bugs.ts';
import { leaseBugs } from './lease-bugs.ts';
import { memoryBugs } from './memory-bugs.ts';
import { momentBugs } from './moment-bugs.ts';
import { moveBugs } from './move-bugs.ts';
import { nodeBugs } from './node-bugs.ts';
import { orderBugs } from './order-bugs.ts';
import { outcomeBugs } from './outcome-bugs.ts';
import { percolatorBugs } from './percolator-bugs.ts';
import { placementBugs } from './placement-bugs.ts';
import { queueBugs } from './queue-bugs.ts';
import { sagaBugs } from './saga-bugs.ts';
import { shareBugs } from './share-bugs.ts';
import { sublevelBugs } from './sublevel-bugs.ts';
import { valueBugs } from './value-bugs.ts';
import { votingBugs } from './voting-bugs.ts';
import { waitBugs } from './wait-bugs.ts';
import { witnessBugs } from './witness-bugs.ts';

export const testedBugs = [
  ...plantedBugs,
  ...percolatorBugs,
  ...sagaBugs,
  ...sublevelBugs,
  ...leaseBugs,
  ...momentBugs,
  ...moveBugs,
  ...orderBugs,
  ...immediateBugs,
  ...incrementBugs,
  ...callbackBugs,
  ...invariantBugs,
  ...outcomeBugs,
  ...commitBugs,
  ...confinementBugs,
  ...votingBugs,
  ...fiveBugs,
  ...erasureBugs,
  ...placementBugs,
  ...expiryBugs,
  ...collectionBugs,
  ...queueBugs,
  ...fileBugs,
  ...waitBugs,
  ...witnessBugs,
  ...commandBugs,
  ...shareBugs,
  ...memoryBugs,
  ...historyBugs,
];

export const simulatedBugs = [
  ...consensusBugs,
  ...engineBugs,
  ...nodeBugs,
  ...valueBugs,
  ...archiveBugs,
];
