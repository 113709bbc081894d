/** Faults are numbered, and one that is left out changes nothing about the others. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { seededRandom } from '../../src/runtime/io/index.ts';
import { FaultPlan } from './fault-plan.ts';
import { Scheduler } from './scheduler.ts';

function happened(wanted: readonly number[] | null): string[] {
  const scheduler = new Scheduler();
  const seen: string[] = [];
  const plan = new FaultPlan(scheduler, seededRandom(4), wanted);
  for (const kind of ['crash', 'clog']) {
    plan.every(kind, 10, (draw) => {
      // Draws a number of its own times: others must not move.
      const drawn = Array.from({ length: 1 + draw.below(3) }, () => draw.below(100));
      seen.push(`${plan.count - 1} ${kind} ${scheduler.nowMs.toFixed(3)} ${drawn.join(',')}`);
    });
  }
  plan.every('never', Number.POSITIVE_INFINITY, () => seen.push('never'));
  scheduler.run(100);
  plan.end();
  scheduler.run(1_000);
  return seen;
}

test('leaving faults out leaves the others as they are', () => {
  const all = happened(null);
  assert.ok(all.length > 8);
  assert.ok(all.some((line) => line.includes('crash')) && all.some((l) => l.includes('clog')));
  assert.equal(
    happened([1, 4, 5]),
    all.filter((_, i) => [1, 4, 5].includes(i)),
  );
  assert.equal(happened([]), []);
});

test.run();
