/** Queues and their jobs, read as `themis queue list`, `jobs` and `show` read them. */
import type { Themis } from '../../../api/database/index.ts';
import {
  type JobInfo,
  type JobStatus,
  listQueues,
  openQueue,
} from '../../../modules/queue/index.ts';
import { ThemisError, toTagged } from '../../../runtime/base/index.ts';
import type { CutList, CutText, QueueJobDetail, QueueRow } from '../model.ts';
import { firstRows, previewOf, shownValue } from './value-text.ts';

export async function countJobs(store: Themis): Promise<CutList<QueueRow>> {
  const { rows: names, hasMore } = await firstRows(await listQueues(store));
  const rows: QueueRow[] = [];
  for (const name of names) rows.push({ name, ...(await openQueue(store, name).stats()) });
  return { rows, hasMore };
}

/** The queue checks its name and the status. */
export async function listJobs(store: Themis, query: URLSearchParams): Promise<CutList<JobInfo>> {
  const queue = openQueue(store, query.get('queue') ?? '');
  const { rows, hasMore } = await firstRows(queue.jobs(query.get('status') as JobStatus));
  return { rows: rows.map(withShortError), hasMore };
}

/** Throws THEMIS_KEY_NOT_FOUND. */
export async function showJob(store: Themis, query: URLSearchParams): Promise<QueueJobDetail> {
  const [queue, id] = [openQueue(store, query.get('queue') ?? ''), query.get('id') ?? ''];
  const [found, failure] = await Promise.all([queue.get(id), queue.failed.get(id)]);
  const job = found === undefined ? null : { ...withShortError(found), data: shownData(found) };
  if (failure === undefined) {
    if (job !== null) return { job, failed: null };
    throw new ThemisError('THEMIS_KEY_NOT_FOUND', 'The queue has no job with this id.');
  }
  const { attempts, priority, failedMs, error, stack = error, causes = [] } = failure;
  const info = { id, status: 'failed', attempts, priority, timeMs: failedMs } as const;
  const stacks = shownValue([stack, ...causes].join('\nCaused by: '));
  return { job, failed: { ...info, data: shownData(failure), stack: stacks } };
}

function withShortError(job: JobInfo): JobInfo {
  return job.error === undefined ? job : { ...job, error: previewOf(job.error) };
}

function shownData({ data }: { readonly data: unknown }): CutText {
  return shownValue(JSON.stringify(toTagged(data), null, 2));
}
