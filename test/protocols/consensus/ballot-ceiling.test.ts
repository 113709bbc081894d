/** The ballot ceiling: above every ballot that it covers, and rarely another one. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ballotOf, ceilingFor, nodeMax } from '../../../src/protocols/consensus/ballot.ts';

test('a ceiling is higher than its ballot, and never falls when ballots rise', () => {
  let before = ceilingFor(0);
  for (let epoch = 1; epoch < 5000; epoch += 7) {
    for (const [priority, node] of [
      [0, 1],
      [255, nodeMax],
    ] as const) {
      const ballot = ballotOf(epoch, priority, node);
      const ceiling = ceilingFor(ballot);
      assert.ok(ceiling > ballot && ceiling >= before);
      before = ceiling;
    }
  }
});

test('a thousand elections share a ceiling; the ceiling itself needs the next one', () => {
  const ceilings = new Set<number>();
  for (let epoch = 1; epoch <= 10_240; epoch++) ceilings.add(ceilingFor(ballotOf(epoch, 3, 9)));
  assert.is(ceilings.size, 11);
  const ceiling = ceilingFor(ballotOf(5, 0, 1));
  assert.ok(ceilingFor(ceiling) > ceiling);
});

test.run();
