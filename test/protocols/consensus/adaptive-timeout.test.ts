/** A timeout rises with delays, backs off after a needless expiry, and falls again. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { AdaptiveTimeout } from '../../../src/protocols/consensus/index.ts';

/** Delays with their times in seconds, and the timeout after each. */
const cases: Record<string, [delayMs: number, atSeconds: number, expectedMs: number][]> = {
  'usual delays change nothing': [
    [50, 0, 250],
    [80, 1, 250],
  ],
  'a near miss raises it for half a minute': [
    [200, 0, 600],
    [50, 29, 600],
    [50, 30, 300],
    [50, 59, 300],
    [50, 60, 250],
  ],
  'delays that half of it would hardly outlast hold it': [
    [200, 0, 600],
    [120, 29, 600],
    [50, 58, 600],
  ],
  'a needless expiry raises it fourfold at most, for five minutes': [
    [3_000, 0, 1_000],
    [50, 299, 1_000],
    [50, 300, 500],
  ],
  'it has a maximum': [
    [3_000, 0, 1_000],
    [3_000, 1, 4_000],
    [3_900, 2, 4_000],
  ],
  'an outage is no delay': [[4_001, 0, 250]],
};

/** With a bound of 900 ms for waits that have expired. */
const boundedCases: typeof cases = {
  'freezes that end just after each expiry raise it once': [
    [600, 0, 900],
    [1_200, 5, 900],
    [1_200, 10, 900],
    [50, 300, 450],
  ],
  'near misses raise it beyond the bound, with that margin at most': [
    [600, 0, 900],
    [800, 1, 1_700],
    [1_600, 2, 2_500],
    [2_400, 3, 3_300],
    [3_200, 4, 4_000],
  ],
};

for (const [name, steps] of Object.entries({ ...cases, ...boundedCases })) {
  test(name, () => {
    const timeout = new AdaptiveTimeout(250, 4_000, name in cases ? 4_000 : 900);
    for (const [delayMs, atSeconds, expectedMs] of steps) {
      timeout.observe(delayMs, 1_000 * atSeconds);
      assert.is(timeout.ms, expectedMs, `after ${delayMs} ms at ${atSeconds} s`);
    }
  });
}

test.run();
