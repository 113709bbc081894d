/** Positions of watches as text, and what is none. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { positionOf, versionsOf } from '../../src/shard/watch-position.js';

const rows: [position: string, shards: number[], versions: [number, number][] | null][] = [
  ['52', [0], [[0, 52]]],
  ['52', [3], [[3, 52]]],
  [
    '1:52,2:17',
    [1, 2],
    [
      [1, 52],
      [2, 17],
    ],
  ],
  ['2:17,1:52', [2], [[2, 17]]],
  ['1:52', [1, 2], null],
  ['52', [1, 2], null],
  ['', [0], null],
  ['-1', [0], null],
  ['1.5', [0], null],
  ['9007199254740993', [0], null],
  ['1:52,', [1], null],
  ['1:52,3', [1], null],
  ['1:52,x', [1], null],
];

test('a position has the versions of the shards that are asked for', () => {
  for (const [position, shards, versions] of rows) {
    const found = versionsOf(position, shards);
    assert.equal(found && [...found], versions, position);
  }
});

test('what is made of versions is read back', () => {
  for (const versions of [
    new Map([[0, 7]]),
    new Map([
      [1, 7],
      [12, 0],
    ]),
  ]) {
    assert.equal(versionsOf(positionOf(versions), [...versions.keys()]), versions);
  }
});

test.run();
