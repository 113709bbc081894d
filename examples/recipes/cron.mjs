// cron.mjs
import { openQueue } from 'themis-engine/queue';

/** Runs `job` once in each period, however many processes call this. Ends with `signal`. */
export async function every(db, name, everyMs, job, signal) {
  const queue = openQueue(db, `cron:${name}`);
  await queue.schedule(name, { everyMs }, null);
  await queue.work(job, { signal });
}
