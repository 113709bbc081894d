/** The planted bugs that a test or the simulator must catch; chaos-bugs.ts has the others. */
import { archiveBugs } from './archive-bugs.js';
import { plantedBugs } from './bugs.js';
import { callbackBugs } from './callback-bugs.js';
import { collectionBugs } from './collection-bugs.js';
import { commandBugs } from './command-bugs.js';
import { commitBugs } from './commit-bugs.js';
import { confinementBugs } from './confinement-bugs.js';
import { consensusBugs } from './consensus-bugs.js';
import { engineBugs } from './engine-bugs.js';
import { erasureBugs } from './erasure-bugs.js';
import { expiryBugs } from './expiry-bugs.js';
import { fiveBugs } from './five-bugs.js';
import { historyBugs } from './history-bugs.js';
import { immediateBugs } from './immediate-bugs.js';
import { incrementBugs } from './increment-bugs.js';
import { invariantBugs } from './invariant-bugs.js';
import { leaseBugs } from './lease-bugs.js';
import { memoryBugs } from './memory-bugs.js';
import { momentBugs } from './moment-bugs.js';
import { moveBugs } from './move-bugs.js';
import { nodeBugs } from './node-bugs.js';
import { orderBugs } from './order-bugs.js';
import { outcomeBugs } from './outcome-bugs.js';
import { percolatorBugs } from './percolator-bugs.js';
import { placementBugs } from './placement-bugs.js';
import { queueBugs } from './queue-bugs.js';
import { sagaBugs } from './saga-bugs.js';
import { shareBugs } from './share-bugs.js';
import { sublevelBugs } from './sublevel-bugs.js';
import { valueBugs } from './value-bugs.js';
import { votingBugs } from './voting-bugs.js';
import { waitBugs } from './wait-bugs.js';
import { witnessBugs } from './witness-bugs.js';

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
