/** A queue with a job in each state. One build runs `leaveJobs`, the other one `finishJobs`. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import type { Queue, QueueJob } from '../../src/modules/queue/index.ts';

/** Short, because scenarios wait for the claims of killed workers. */
export const claimMs = 2_000;

/** The packs in `folders` hold this job, and it must not come due. */
const delayMs = 50 * 365 * 86_400_000;
const dataOf = (id: string) => ({ id, at: new Date(0), cents: 300n });

/** Works until the queue has only `left` jobs and schedules. */
export async function drain<Data>(
  queue: Queue<Data>,
  handle: (job: QueueJob<Data>) => unknown,
  left = 0,
): Promise<void> {
  const stop = new AbortController();
  const working = queue.work(handle, { signal: stop.signal });
  try {
    while ((await queue.count()) > left) await Promise.race([working, delay(20)]);
  } finally {
    stop.abort();
    await working;
  }
}

/** The queue is empty, and allows one attempt. */
export async function leaveJobs(queue: Queue<unknown>): Promise<void> {
  await queue.add(dataOf('failed'), { id: 'failed' });
  await drain(queue, () => Promise.reject(new Error('no mailbox')));
  for (const id of ['first', 'removed', 'second']) await queue.add(dataOf(id), { id });
  await queue.remove('removed');
  await queue.add(dataOf('urgent'), { id: 'urgent', priority: 1 });
  await queue.add(dataOf('delayed'), { id: 'delayed', delayMs });
  await queue.schedule('leap day', { cron: '0 0 29 2 *' }, dataOf('leap day'));
}

/** Leaves the queue empty. */
export async function finishJobs(queue: Queue<unknown>): Promise<void> {
  const failed = await queue.failed.get('failed');
  assert.deepEqual([failed?.error, failed?.data], ['Error: no mailbox', dataOf('failed')]);
  assert.equal((await queue.add(null, { id: 'first' })).isNew, false);
  assert.ok(await queue.retry('failed'));
  const notDue = ['delayed', 'leap day'];
  const ran: unknown[] = [];
  // A leap day may have passed since the jobs were left.
  await drain(queue, ({ id, data }) => id === 'leap day' || ran.push(data), notDue.length);
  assert.deepEqual(ran, ['urgent', 'first', 'second', 'failed'].map(dataOf));
  for (const id of notDue) assert.ok(await queue.remove(id), `${id} is missing`);
}

/** Resolves once a job runs that never ends. */
export async function blockJob(queue: Queue<unknown>): Promise<void> {
  await queue.add(dataOf('blocked'));
  await new Promise<void>((resolve, reject) => {
    queue.work(() => new Promise(() => resolve())).catch(reject);
  });
}

/** After the process of `blockJob` was killed. */
export async function takeOverJob(queue: Queue<unknown>): Promise<void> {
  const ran: QueueJob<unknown>[] = [];
  await drain(queue, (job) => ran.push(job));
  assert.deepEqual([ran[0]?.data, ran[0]?.attempts], [dataOf('blocked'), 2]);
}
