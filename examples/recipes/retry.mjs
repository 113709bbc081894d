// retry.mjs
import { setTimeout as sleep } from 'node:timers/promises';

/** Repeats a call through an outage. The call must be safe to run twice. */
export async function retry(call, attemptsMax = 6) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await call();
    } catch (error) {
      const mayPass = error.retryable || error.code === 'THEMIS_OUTCOME_UNKNOWN';
      if (!mayPass || attempt === attemptsMax) throw error;
      await sleep(Math.random() * 100 * 2 ** attempt);
    }
  }
}

/** Runs a transaction once for each id. Repeats get the result of the first run. */
export function idempotent(db) {
  const results = db.sublevel('results', { valueEncoding: 'json', ttlMs: 86_400_000 });
  return (id, callback) =>
    retry(() =>
      db.transaction(async (tx) => {
        const earlier = await tx.in(results).get(id);
        if (earlier !== undefined) return earlier.result;
        const result = await callback(tx);
        await tx.in(results).put(id, { result });
        return result;
      }),
    );
}
