/**
 * health: the verdict on a store or a cluster, and its findings in words.
 * Invariants: no I/O and no clock; the verdict is a pure function of reports.
 */

export { crowds } from './application-health.ts';
export { durabilityOf } from './durability.ts';
export {
  asFinding,
  caveatsOf,
  findingSentence,
  inMemoryOnly,
  stuckCommitsText,
} from './findings.ts';
export { judge, verdictCodes } from './judge.ts';
export { notServingYet } from './node-health.ts';
export { withoutNode } from './without-node.ts';
export { capitalized, differenceText, groupName, named } from './words.ts';
export { WriteStall } from './write-stall.ts';
