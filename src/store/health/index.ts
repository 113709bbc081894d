/**
 * health: the verdict on a store or a cluster, and its findings in words.
 * Invariants: no I/O and no clock; the verdict is a pure function of reports.
 */

export { crowds } from './application-health.js';
export { durabilityOf } from './durability.js';
export {
  asFinding,
  caveatsOf,
  findingSentence,
  inMemoryOnly,
  stuckCommitsText,
} from './findings.js';
export { judge, verdictCodes } from './judge.js';
export { notServingYet } from './node-health.js';
export { withoutNode } from './without-node.js';
export { capitalized, differenceText, groupName, named } from './words.js';
export { WriteStall } from './write-stall.js';
