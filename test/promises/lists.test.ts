/** The tables of differences agree with the suite. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { memoryTable, probes, readRows, table } from './differences.ts';

test('the docs list exactly the differences that the suite measures or allows', () => {
  assert.equal([...table.keys()].sort(), [...Object.keys(probes), ...readRows].sort());
  for (const [row, cells] of table) assert.ok(new Set(cells).size > 1, `${row} is no difference`);
  for (const [row, [cell]] of memoryTable) assert.ok((table.get(row)?.[0] ?? cell) !== cell, row);
});

test.run();
