/** Finds the due time and the schedule of an entry of `failed`. */
import { firstFailedId, type JobStore, type JobTransaction } from './job-store.js';
import type { FailedJob } from './types.js';

const scheduledRunId = /^(.+)@(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z)(?:@[\da-f-]{36})*$/s;

/**
 * An entry without `dueMs` has its schedule and due time only in its id. A single job may have an
 * id of that form, so the schedule must exist.
 */
export async function originOf(
  store: JobStore,
  tx: JobTransaction,
  failed: FailedJob<unknown>,
): Promise<Pick<FailedJob<unknown>, 'dueMs' | 'scheduleId'>> {
  if (failed.dueMs !== undefined) return failed;
  const [, scheduleId, time = ''] = scheduledRunId.exec(firstFailedId(failed)) ?? [];
  const dueMs = Date.parse(time);
  if (scheduleId === undefined || Number.isNaN(dueMs)) return {};
  const [state] = await store.read(tx, [scheduleId]);
  return state?.schedule === undefined ? {} : { dueMs, scheduleId };
}
