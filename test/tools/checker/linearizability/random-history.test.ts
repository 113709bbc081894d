/**
 * The checker accepts what is linearizable by construction, with an order that a plain store
 * confirms, and rejects the same histories after each kind of violation was planted in them.
 */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type RandomStream, seededRandom } from '../../../../src/runtime/io/index.ts';
import { checkLinearizability } from '../../../../src/tools/checker/linearizability/check.ts';
import { operationsOf } from '../../../../src/tools/checker/linearizability/client-history.ts';
import { testSeed as seed } from '../../../fixtures/test-seed.ts';
import { mustBeLinearizable } from '../verdicts.ts';
import { plants } from './planted-violations.ts';
import { type HistoryShape, RandomHistory } from './random-history.ts';
import { assertExplains } from './replay.ts';

const random = seededRandom(seed);

const mixes: readonly HistoryShape['mix'][] = [
  { get: 3, put: 2, delete: 1 },
  { get: 4, put: 1, append: 1, delete: 1, cas: 2 },
  { get: 1, put: 2 },
  { get: 3, append: 1 },
];

function randomShape(stream: RandomStream, mix: HistoryShape['mix']): HistoryShape {
  return {
    operations: 10 + stream.below(120),
    clients: 1 + stream.below(6),
    keys: 1 + stream.below(4),
    unknown: stream.below(3) * 0.04,
    failed: stream.below(2) * 0.1,
    mix,
  };
}

test('what a plain store answered to overlapping clients is accepted, with an order', () => {
  const stream = random.stream('good');
  let open = 0;
  for (let round = 0; round < 600; round++) {
    const mix = mixes[round % mixes.length] ?? {};
    const operations = operationsOf(new RandomHistory(stream, randomShape(stream, mix)).run());
    const orders = mustBeLinearizable(operations);
    assertExplains(orders, operations);
    open += orders.flat().filter(({ outcome }) => outcome.kind === 'open').length;
  }
  assert.ok(open > 50, `${open} unanswered operations were needed for an explanation`);
});

for (const [name, plant] of Object.entries(plants)) {
  test(`${name} is found`, () => {
    const stream = random.stream(name);
    let planted = 0;
    for (let round = 0; round < 2000 && planted < 150; round++) {
      const mix = name.startsWith('appends') ? { get: 3, append: 1 } : { get: 2, put: 2 };
      const shape = { ...randomShape(stream, mix), operations: 20 + stream.below(100) };
      const events = plant(new RandomHistory(stream, shape).run(), stream);
      if (events === null) continue;
      planted++;
      const verdict = checkLinearizability(operationsOf(events));
      assert.is(verdict.kind, 'not-linearizable', `${planted}th plant`);
    }
    assert.ok(planted >= 100, `${planted} were planted`);
  });
}

test.run();
