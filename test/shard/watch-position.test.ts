/** Positions of watches as text, and text that is none. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../src/base/index.js';
import { positionOf, versionsOf } from '../../src/shard/watch-position.js';

const [storeId, otherId] = ['000000001267'.padEnd(32, 'f'), 'f'.repeat(32)];

const rows: [position: string, versions: Record<number, number> | null][] = [
  ['52', { 0: 52 }],
  ['2:17,1:52', { 1: 52, 2: 17 }],
  ['1:52,999999999:4711', { 1: 52 }],
  ...['', '-1', '1.5', '9007199254740993', '1:52,', '1:52,3', '1:52,x', '999999999:4711'].map(
    (text): [string, null] => [text, null],
  ),
];

test('a position has versions of shards, with or without the tag of its store', () => {
  for (const [position, versions] of rows) {
    const found = versionsOf(position, storeId);
    assert.equal(found && Object.fromEntries(found), versions, position);
  }
});

test('a position is read back by its store, and refused by another', () => {
  const versions = new Map([[1, 7]]).set(65_548, 0);
  const position = positionOf(versions, otherId);
  assert.equal(versionsOf(position, otherId), versions);
  assert.throws(
    () => versionsOf(position, storeId),
    (error: unknown) => codeOf(error) === 'THEMIS_POSITION_FOREIGN',
  );
});

test.run();
