/** State hashes: a quorum accuses, nobody else does, and each once. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Membership } from '../../../src/protocols/consensus/index.js';
import { StateHashes } from '../../../src/protocols/consensus/state-hashes.js';

const membership: Membership = {
  epoch: 1,
  members: [
    { node: 1, incarnation: 1, role: 'voter' },
    { node: 2, incarnation: 4, role: 'voter' },
    { node: 3, incarnation: 1, role: 'voter' },
    { node: 4, incarnation: 1, role: 'learner' },
  ],
  removed: [],
};
const incarnationOf = (node: number) => (node === 2 ? 4 : 1);

function hashes() {
  const all = new StateHashes();
  return (node: number, index: number, hash: bigint, incarnation = incarnationOf(node)) =>
    all.add({ node, incarnation }, index, hash, membership);
}

test('equal states accuse nobody', () => {
  const add = hashes();
  for (const node of [1, 2, 3, 4]) assert.equal(add(node, 10, 5n), []);
});

test('whoever differs from a quorum at an equal index is found, in any order, once', () => {
  for (const order of [
    [1, 2, 3],
    [3, 1, 2],
    [1, 3, 2],
  ]) {
    const add = hashes();
    const found = order.flatMap((node) => add(node, 10, node === 3 ? 6n : 5n));
    assert.equal(found, [{ node: 3, index: 10 }]);
    assert.equal(add(3, 10, 6n), []);
    assert.equal(add(4, 10, 6n), [{ node: 4, index: 10 }], 'a learner is compared');
  }
});

test('without a quorum nobody is accused; other indexes do not count', () => {
  const add = hashes();
  assert.equal([add(1, 10, 5n), add(2, 10, 6n), add(3, 10, 7n)].flat(), []);
  assert.equal([add(1, 20, 5n), add(2, 21, 5n), add(3, 22, 6n)].flat(), []);
  assert.equal([add(4, 30, 5n), add(1, 30, 5n), add(2, 30, 6n)].flat(), [], 'no vote of a learner');
});

test('strangers and former incarnations are not compared', () => {
  const add = hashes();
  assert.equal([add(1, 10, 5n), add(3, 10, 5n)].flat(), []);
  assert.equal([add(2, 10, 6n, 3), add(9, 10, 6n)].flat(), []);
  assert.equal(add(2, 10, 6n), [{ node: 2, index: 10 }]);
});

test('only the newest indexes are remembered', () => {
  const add = hashes();
  for (let index = 1; index <= 20; index++) add(1, index, 5n);
  assert.equal([add(2, 12, 5n), add(3, 12, 6n)].flat(), [], 'forgotten');
  assert.equal([add(2, 13, 5n), add(3, 13, 6n)].flat(), [{ node: 3, index: 13 }]);
});

test.run();
