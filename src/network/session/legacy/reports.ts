/** Health and measurements of a process of an earlier feature level. */
import { codeOf, ThemisError } from '../../../runtime/base/index.js';
import type { Health } from '../../../store/contract/index.js';
import { judge } from '../../../store/health/index.js';

/** At level 0 a store sends only its verdict, findings, devices and shards; at 1, no causes. */
export function completeHealth(health: Health): Health {
  if (health.causes !== undefined) return health;
  const { verdict, sentence, findings, caveats = [], devices, shards } = health;
  if (sentence !== undefined) {
    const causes = findings.filter((finding) => sentence.includes(finding));
    return { ...health, causes, summary: sentence };
  }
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

/** Whether a node has refused a comparison of replicas because its feature level is below 3. */
export function lacksComparisons(error: ThemisError): boolean {
  return error.code === 'THEMIS_CALL_UNKNOWN';
}
