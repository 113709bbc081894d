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
