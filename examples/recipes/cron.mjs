// cron.mjs
import { setTimeout as sleep } from 'node:timers/promises';

/** Runs `job` once in each period, however many processes call this. Ends with `signal`. */
export async function every(db, name, periodMs, job, signal) {
  const lastRuns = db.sublevel('cron', { valueEncoding: 'json' });

  async function runOnce(dueMs) {
    const lease = await db.lease(`cron:${name}`, { signal });
    try {
      if (dueMs <= ((await lastRuns.get(name)) ?? 0)) return; // another process has run it
      await job({ dueMs, lease });
      await lastRuns.put(name, dueMs, { lease });
    } finally {
      await lease.release();
    }
  }

  while (!signal.aborted) {
    const dueMs = Math.floor(Date.now() / periodMs) * periodMs;
    try {
      await runOnce(dueMs);
      await sleep(Math.max(1, dueMs + periodMs - Date.now()), undefined, { signal });
    } catch (error) {
      if (signal.aborted) return;
      console.error(`${name} failed, and runs again:`, error);
      await sleep(1000);
    }
  }
}
