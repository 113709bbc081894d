/** The readers of imports find each record and its line, however the input is cut into chunks. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { textLines } from '../../../src/tools/cli/backup/text-lines.ts';
import { csvRows, type Quoting } from '../../../src/tools/cli/collection/input/csv-rows.ts';
import { jsonTexts } from '../../../src/tools/cli/collection/input/json-texts.ts';
import * as fc from '../../fixtures/properties.ts';

const cuts = fc.array(fc.integer({ min: 1, max: 9 }));
const lineOf = (before: string) => before.split(/\r\n?|\n/).length;

/** Reuses its buffer, as the reader of files does. */
async function* chunksOf(input: Buffer, lengths: readonly number[]) {
  const buffer = Buffer.alloc(input.length);
  let from = 0;
  for (const length of [...lengths, input.length]) {
    const bytes = input.subarray(from, from + length).copy(buffer.fill(0));
    yield buffer.subarray(0, bytes);
    from += bytes;
  }
}

test('the cells of CSV come back as they were written', async () => {
  const cell = fc.string({ unit: fc.constantFrom(...'a ,"\\\r\n\0\xe9'), maxLength: 12 });
  const inQuotes = (text: string, inner: string) => (/[",\r\n]/.test(text) ? `"${inner}"` : text);
  const writers = {
    double: (text: string) => inQuotes(text, text.replaceAll('"', '""')),
    escaped: (text: string) => inQuotes(text, text.replace(/["\\]/g, '\\$&')),
    backslash: (text: string) => text.replaceAll('\r', 'r').replace(/[\\,\n]/g, '\\$&'),
  };
  const property = fc.asyncProperty(
    fc.array(fc.array(cell, { minLength: 2 })),
    fc.constantFrom<Quoting & keyof typeof writers>('double', 'escaped', 'backslash'),
    fc.constantFrom('\n', '\r\n', '\r'),
    cuts,
    async (table, quoting, end, lengths) => {
      const lineBreak = quoting === 'backslash' ? '\n' : end;
      const written = table.map((cells) => cells.map(writers[quoting]));
      const lines = written.map((cells) => cells.join(',') + lineBreak);
      const input = chunksOf(Buffer.from(lines.join(''), 'latin1'), lengths);
      const dialect = { delimiter: ',', isSpaced: false, quoting };
      const rows = await Array.fromAsync(csvRows(input, dialect, 1));
      assert.equal(
        rows.map(({ line, cells }) => [line, cells]),
        (quoting === 'backslash' ? written : table).map((cells, at) => [
          lineOf(lines.slice(0, at).join('')),
          cells,
        ]),
      );
    },
  );
  await fc.assert(property, { numRuns: 1_000 });
});

test('the records of JSON come back as they were written', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'a"\\\n\0}é😀\ufeff', '\ud800') });
  const record = fc.record({ text, any: fc.jsonValue({ stringUnit: 'binary' }) });
  const property = fc.asyncProperty(
    fc.array(record),
    fc.nat(2),
    fc.boolean(),
    cuts,
    async (records, indent, isArray, lengths) => {
      const texts = records.map((one) =>
        JSON.stringify(one, null, indent).replace('😀', '\\ud83d\\ude00'),
      );
      const whole = isArray ? `[${texts.join(',\n')}]` : texts.join('\n');
      const input = chunksOf(Buffer.from(whole), lengths);
      const reader = isArray || indent > 0 ? jsonTexts(input) : textLines(input, 2 ** 20);
      assert.equal(
        await Array.fromAsync(reader),
        texts.map((text, at) => {
          const number = lineOf([...texts.slice(0, at), ''].join('\n'));
          return { kind: 'text', number, text };
        }),
      );
    },
  );
  await fc.assert(property, { numRuns: 500 });
});

test.run();
