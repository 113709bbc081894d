/** Estimates of the remaining time are near the truth, or absent. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TimeLeft } from '../../../src/runtime/base/index.ts';

const work = 10_000;
const jobs: Record<string, { rateAt: (second: number) => number; at: number; is: number | null }> =
  {
    'a steady job': { rateAt: () => 100, at: 10, is: 90 },
    'a job with one sample': { rateAt: () => 100, at: 0, is: null },
    'a slow start': { rateAt: () => 1, at: 10, is: null },
    'a job that stays slow': { rateAt: () => 1, at: 1_000, is: 9_000 },
    'a job that has just sped up': { rateAt: (s) => (s > 100 ? 100 : 1), at: 105, is: null },
    'the same job later': { rateAt: (s) => (s > 100 ? 100 : 1), at: 140, is: 59 },
    'a stalled job': { rateAt: (s) => (s > 40 ? 0 : 100), at: 50, is: null },
    'a job that loses ground': { rateAt: () => -5, at: 10, is: null },
    'a job beyond its estimated total': { rateAt: () => 100, at: 101, is: null },
  };

for (const [name, { rateAt, at, is }] of Object.entries(jobs)) {
  test(`${name} has ${is ?? 'unknown'} seconds left`, () => {
    const estimate = new TimeLeft();
    for (let second = 0, left = work; second <= at; left -= rateAt(++second)) {
      estimate.note(left, second * 1_000);
    }
    assert.is(estimate.seconds(at * 1_000), is);
  });
}

test.run();
