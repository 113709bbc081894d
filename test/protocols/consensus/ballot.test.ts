/** Ballots: ordered by epoch, then priority, then node; parts come back; bounds are kept. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  ballotAbove,
  ballotOf,
  epochMax,
  epochOf,
  nodeMax,
  nodeOf,
  priorityMax,
} from '../../../src/protocols/consensus/ballot.ts';
import * as fc from '../../fixtures/properties.ts';

const parts = fc.tuple(
  fc.integer({ min: 1, max: epochMax - 1 }),
  fc.integer({ min: 0, max: priorityMax }),
  fc.integer({ min: 1, max: nodeMax }),
);

test('a ballot has the parts that it was made of, and is a safe integer', async () => {
  await fc.assert(
    fc.property(parts, ([epoch, priority, node]) => {
      const ballot = ballotOf(epoch, priority, node);
      assert.equal([epochOf(ballot), nodeOf(ballot)], [epoch, node]);
      assert.ok(Number.isSafeInteger(ballot) && ballot > 0);
    }),
  );
  assert.ok(Number.isSafeInteger(ballotOf(epochMax, priorityMax, nodeMax)));
});

test('the epoch decides, then the priority, then the node', async () => {
  await fc.assert(
    fc.property(parts, parts, (a, b) => {
      const at = a.findIndex((part, i) => part !== b[i]);
      const expected = at < 0 ? 0 : Math.sign((a[at] as number) - (b[at] as number));
      assert.is(Math.sign(ballotOf(...a) - ballotOf(...b)), expected);
    }),
  );
});

test('the ballot above another is higher than it, whoever asks', async () => {
  await fc.assert(
    fc.property(parts, parts, (a, [, priority, node]) => {
      const below = ballotOf(...a);
      assert.ok(ballotAbove(below, priority, node) > below);
      assert.is(nodeOf(ballotAbove(below, priority, node)), node);
    }),
  );
  assert.is(ballotAbove(0, 0, 1), ballotOf(1, 0, 1));
});

test('parts out of range are refused', () => {
  for (const [epoch, priority, node] of [
    [0, 0, 1],
    [epochMax + 1, 0, 1],
    [1, -1, 1],
    [1, priorityMax + 1, 1],
    [1, 0, 0],
    [1, 0, nodeMax + 1],
    [1.5, 0, 1],
  ] as const) {
    assert.throws(() => ballotOf(epoch, priority, node), /Assertion failed/);
  }
});

test.run();
