/** Shrinking keeps only the faults that a failure needs, and takes few runs. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { seededRandom } from '../../src/runtime/io/index.ts';
import { shrink } from './shrink.ts';

const all = Array.from({ length: 40 }, (_, i) => i);

test('exactly the faults that are needed together are left', () => {
  const random = seededRandom(3).stream('culprits');
  for (let round = 0; round < 50; round++) {
    const culprits = new Set([random.below(40), random.below(40), random.below(40)]);
    const { needed } = shrink(all, 1_000, (kept) => {
      return [...culprits].every((culprit) => kept.includes(culprit));
    });
    assert.equal(
      [...needed],
      [...culprits].sort((a, b) => a - b),
    );
  }
});

test('a run that fails without any fault needs none, which one run shows', () => {
  assert.equal(
    shrink(all, 100, () => true),
    { needed: [], runs: 1 },
  );
});

test('the number of runs is bounded, and what is left then still fails', () => {
  const fails = (kept: readonly number[]): boolean => kept.includes(3) && kept.includes(39);
  const { needed, runs } = shrink(all, 5, fails);
  assert.is(runs, 5);
  assert.ok(fails(needed));
});

test.run();
