/** Positions of watches as text, and text that is none. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { Runs } from '../../../src/storage/state/index.ts';
import { indexesOf, positionOf, readPosition } from '../../../src/store/watch/watch-position.ts';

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
    const found = readPosition(position, storeId)?.versions ?? null;
    assert.equal(found && Object.fromEntries(found), versions, position);
  }
});

test('a position counts in its own store, and none from before a restore does', () => {
  const versions = new Map([[1, 7]]).set(65_548, 0);
  const [own, foreign] = [positionOf(versions, storeId), positionOf(versions, otherId)];
  const cases: [position: string, floor: number, indexes: number[] | string][] = [
    [own, 0, [7, 0]],
    [own, 1_000, [7, 0]],
    [foreign, 0, 'THEMIS_POSITION_FOREIGN'],
    [foreign, 1_000, 'THEMIS_REVISION_COMPACTED'],
    ['1:7', 0, [7]],
    ['1:1007', 1_000, 'THEMIS_REVISION_COMPACTED'],
    ['7', 0, [7]],
    ['7', 1_000, 'THEMIS_REVISION_COMPACTED'],
    ['1007', 1_000, [7]],
  ];
  for (const [position, floor, expected] of cases) {
    const record = Buffer.alloc(24);
    record.writeUInt32LE(floor);
    const runs = new Runs(undefined, record);
    const read = () => [
      ...indexesOf(must(readPosition(position, storeId), position), () => runs).values(),
    ];
    if (typeof expected === 'string')
      assert.throws(read, (error: unknown) => codeOf(error) === expected);
    else assert.equal(read(), expected);
  }
});

test.run();
