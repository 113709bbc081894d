/** Reads the entries of `failed` that workers of 0.4.0 and earlier write. */
import { firstFailedId, type JobStore, type JobTransaction } from './job-store.js';
import type { FailedJob } from './types.js';

const scheduledRunId = /^(.+)@(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z)(?:@[\da-f-]{36})*$/s;

/**
 * Such an entry has its schedule and due time only in its id. A single job may have an id of that
 * form, so the schedule must exist.
 */
export async function legacyOrigin(
  store: JobStore,
  tx: JobTransaction,
  failed: FailedJob<unknown>,
): Promise<Pick<FailedJob<unknown>, 'dueMs' | 'scheduleId'>> {
  const [, scheduleId, time = ''] = scheduledRunId.exec(firstFailedId(failed)) ?? [];
  const dueMs = Date.parse(time);
  if (scheduleId === undefined || Number.isNaN(dueMs)) return {};
  const [state] = await store.read(tx, [scheduleId]);
  return state?.schedule === undefined ? {} : { dueMs, scheduleId };
}
