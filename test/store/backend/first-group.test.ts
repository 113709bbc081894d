/** A group that never ran knows its members, in order, and nothing else. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { firstGroup, firstMembership } from '../../../src/store/backend/first-group.js';

test('voters are in the order of their nodes, and the log is empty', () => {
  const membership = firstMembership([
    { node: 3, incarnation: 1 },
    { node: 1, incarnation: 2 },
  ]);
  assert.equal(membership, {
    epoch: 1,
    members: [
      { node: 1, incarnation: 2, role: 'voter' },
      { node: 3, incarnation: 1, role: 'voter' },
    ],
    removed: [],
  });
  const { sequence, commitIndex, blocks, tailKnown } = firstGroup(membership);
  assert.equal([sequence, commitIndex, blocks.length, tailKnown], [0, 0, 0, true]);
});

test.run();
