/** Waits for the first survey of large values, which takes a new leader about a second. */
import { limits } from '../../runtime/config/index.js';
import { heldPause, holdProcess, nodeTimers } from '../../runtime/io/index.js';
import { type Health, neverSurveyed, type PublicStore } from '../../store/contract/index.js';

const askAgainMs = 100;

/** Waits for first surveys, for a bounded time; those that take longer become a caveat. */
export async function surveyedHealth(store: Pick<PublicStore, 'health'>): Promise<Health> {
  let health = await store.health();
  for (let waitedMs = 0; isUnsurveyed(health); waitedMs += askAgainMs) {
    if (waitedMs >= limits.firstSurveyWaitMs) {
      const caveat =
        'Large values are still being surveyed: more may lack fragments than is shown.';
      return { ...health, caveats: [...health.caveats, caveat] };
    }
    await heldPause({ timers: nodeTimers(), hold: holdProcess }, askAgainMs);
    health = await store.health();
  }
  return health;
}

function isUnsurveyed({ shards, caveats }: Health): boolean {
  if (caveats.includes(neverSurveyed)) return false;
  return shards.some((one) => (one.lastScan ?? one.lastError) === null);
}
