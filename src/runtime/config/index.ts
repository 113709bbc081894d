/**
 * config: every bound (limits) and the options of the public API, validated once and frozen.
 * May import: base.
 */

export {
  type ArchiveLocation,
  archiveLocationOf,
  archiveOptionNames,
  type BucketKeys,
  type BucketLocation,
  isRegion,
  isUrl,
} from './archive-location.js';
export { type BalancerName, balancerNames } from './balancer-names.js';
export { injectedTableSizes, searchPath } from './environment.js';
export * as limits from './limits.js';
export { memoryBytes } from './memory.js';
export { type MemoryPlan, planMemory } from './memory-plan.js';
export { nearestWord } from './nearest.js';
export { checkReplicasObjective, defaultObjectives, type Objectives } from './objectives-option.js';
export { type Option, optionTable, rangeText, sizeText } from './option-table.js';
export {
  type EncodingOption,
  type MetricsRegistry,
  nodeOptionNames,
  optionMeantBy,
  refuseInlineCommit,
  type ThemisOptions,
  type ValidatedOptions,
  validateOptions,
} from './options.js';
export { type RedundancyOption, redundancyInWords, redundancyOf } from './redundancy-option.js';
