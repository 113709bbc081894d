// queue.mjs
import { randomInt, randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

export function openQueue(db, name, { attemptsMax = 5, retryMs = 1000, claimMs = 60_000 } = {}) {
  const queue = db.sublevel(`queue{${name}}`); // the braces keep the queue in one shard
  const jobs = queue.sublevel('jobs', { keyEncoding: 'tuple', valueEncoding: 'json' });
  const failed = queue.sublevel('failed', { valueEncoding: 'json' });
  const keyOf = (job) => [job.dueMs, job.id];

  function add(tx, data, dueMs = Date.now()) {
    const job = { id: randomUUID(), data, dueMs, attempts: 0 };
    return tx.in(jobs).put(keyOf(job), job);
  }

  /** Replaces a job by a changed one. Returns undefined if another worker was faster. */
  function move(job, changes) {
    const moved = { ...job, ...changes };
    return jobs.transaction(async (tx) => {
      if (!(await tx.has(keyOf(job)))) return undefined;
      await tx.del(keyOf(job));
      if (moved.attempts > attemptsMax) return tx.in(failed).put(job.id, job);
      await tx.put(keyOf(moved), moved);
      return moved;
    });
  }

  async function runNext(handle) {
    const due = await jobs.values({ lt: [Date.now() + 1], limit: 64 }).all();
    if (due.length === 0) return sleep(100);
    const chosen = due[randomInt(due.length)]; // workers that all took the first would conflict
    const job = await move(chosen, { dueMs: Date.now() + claimMs, attempts: chosen.attempts + 1 });
    if (job === undefined) return;
    try {
      await handle(job);
    } catch (error) {
      const dueMs = Date.now() + retryMs * 2 ** (job.attempts - 1);
      return move(job, { dueMs, error: String(error) });
    }
    await jobs.del(keyOf(job));
  }

  async function work(handle, signal) {
    while (!signal.aborted) {
      await runNext(handle).catch((error) => {
        if (!error.retryable && error.code !== 'THEMIS_OUTCOME_UNKNOWN') throw error;
        return sleep(1000);
      });
    }
  }

  return { add, work, jobs, failed };
}
