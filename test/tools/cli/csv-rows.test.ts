/** The splitter of CSV reads what a writer has written, however the input is cut into chunks. */
import * as fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  CsvRows,
  lineBreakFor,
  type Quoting,
} from '../../../src/tools/cli/collection/input/csv-rows.js';

const text = fc.string({ unit: fc.constantFrom(...'a ,"\\\r\n\xe9'), maxLength: 40 });
const cuts = fc.array(fc.integer({ min: 1, max: 9 }));

function split(input: string, quoting: Quoting, lengths: readonly number[] = []) {
  const lineBreak = lineBreakFor(quoting, input);
  const splitter = new CsvRows({ delimiter: ',', isSpaced: false, quoting, lineBreak });
  let from = 0;
  const rows = lengths.flatMap((length) => {
    from += length;
    return [...splitter.split(input.slice(from - length, from), false)];
  });
  return [...rows, ...splitter.split(input.slice(from), true)];
}

test('quoted cells come back as they were', async () => {
  const table = fc.array(fc.array(text, { minLength: 2 }));
  const written = (cell: string) =>
    /[",\r\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell;
  const property = fc.property(
    table,
    fc.constantFrom('\n', '\r\n', '\r'),
    cuts,
    (rows, end, lengths) => {
      const input = rows.map((cells) => cells.map(written).join(',')).join(end);
      assert.equal(
        split(input, 'double', lengths).map(({ cells }) => cells),
        rows,
      );
    },
  );
  await fc.assert(property);
});

test('each line of any input is in exactly one row, which has its number', async () => {
  const quoting = fc.constantFrom<Quoting>('double', 'none');
  const property = fc.property(text, quoting, cuts, (start, quoting, lengths) => {
    const input = `${start}a`;
    const lines = (one: string) => one.split(lineBreakFor(quoting, input));
    const left = lines(input);
    let line = 1;
    for (const row of split(input, quoting, lengths)) {
      const own = left.splice(0, lines(row.text).length);
      assert.is(row.line, line);
      if (row.fault === null) assert.equal(lines(row.text), own);
      else assert.is(own.length, 1);
      line += own.length;
    }
    assert.equal(left, []);
  });
  await fc.assert(property, { numRuns: 2_000 });
});

test.run();
