/** Health and measurements of a process of feature level 0. */
import { codeOf, ThemisError } from '../../../runtime/base/index.js';
import { type Health, judge } from '../../../store/contract/index.js';

/** The process of a store sends only its verdict, findings, devices and shards. */
export function completeHealth(health: Health): Health {
  if (health.sentence !== undefined) return health;
  const { verdict, findings, caveats = [], devices, shards } = health;
  const facts = { isFailed: verdict === 'failed', findings, caveats, devices: [], values: [] };
  return { ...judge({ kind: 'single', ...facts }), devices, shards };
}

/** A relay denies a call that it lacks, because it has no role for that call. */
function lacksMeasurements(error: unknown): boolean {
  return ['THEMIS_CALL_UNKNOWN', 'THEMIS_PERMISSION_DENIED'].includes(codeOf(error) ?? '');
}

/** Rethrows the failure of `observe`, with advice if the node has no measurements. */
export function adviseUpgrade(error: unknown): never {
  if (!lacksMeasurements(error)) throw error;
  throw new ThemisError('THEMIS_CALL_UNKNOWN', 'its version of Themis has none; upgrade it.');
}

/** Rethrows the failure of `countGivenUp`, unless the node has no measurements. */
export function ignoreUncounted(error: unknown): void {
  if (!lacksMeasurements(error)) throw error;
}
