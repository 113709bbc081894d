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
} from './archive-location.ts';
export { type BalancerName, balancerNames } from './balancer-names.ts';
export { injectedTableSizes, searchPath } from './environment.ts';
export * as limits from './limits.ts';
export { memoryBytes } from './memory.ts';
export { type MemoryPlan, planMemory } from './memory-plan.ts';
export { nearestWord } from './nearest.ts';
export { checkReplicasObjective, defaultObjectives, type Objectives } from './objectives-option.ts';
export { type Option, optionTable, rangeText, sizeText } from './option-table.ts';
export {
  type EncodingOption,
  type MetricsRegistry,
  nodeOptionNames,
  optionMeantBy,
  refuseInlineCommit,
  type ThemisOptions,
  type ValidatedOptions,
  validateOptions,
} from './options.ts';
export { type RedundancyOption, redundancyInWords, redundancyOf } from './redundancy-option.ts';
