/** The commands and the console carry Temporal's values and typed arrays. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import '../../../src/index.ts';
import { fromTagged } from '../../../src/runtime/base/index.ts';
import { fieldText } from '../../../src/tools/console/server/value-text.ts';
import { Machine } from './in-process.ts';

const at = Temporal.Instant.from('2030-01-01T08:00:00.000000001Z');
const rows: readonly (readonly [value: unknown, json: string])[] = [
  [at, '{"$instant":"2030-01-01T08:00:00.000000001Z"}'],
  [Temporal.PlainDate.from('2030-03-01'), '{"$plainDate":"2030-03-01"}'],
  [Temporal.Duration.from('PT90M'), '{"$duration":"PT90M"}'],
  [Temporal.Duration.from({ milliseconds: 1_500 }), '{"$duration":{"milliseconds":1500}}'],
  [
    at.toZonedDateTimeISO('Asia/Tokyo'),
    '{"$zonedDateTime":"2030-01-01T08:00:00.000000001Z[Asia/Tokyo]"}',
  ],
  [Float32Array.of(0.1, Number.NaN), '{"$float32Array":[0.10000000149011612,{"$number":"NaN"}]}'],
  [BigInt64Array.of(-1n), '{"$bigInt64Array":[{"$bigint":"-1"}]}'],
  [{ $instant: 'a field' }, '{"$$instant":"a field"}'],
];

async function withNotes() {
  const machine = new Machine();
  await machine.use(async (db) => {
    const notes = await db.collection('notes', { key: ['at'] });
    await notes.putMany(rows.map(([v], seconds) => ({ at: at.add({ seconds }), v })));
    await db.collection('copy', { key: ['at'] });
  });
  return (line: string, stdin?: string) =>
    machine.run(
      `collection ${line} --dir d`.split(' '),
      stdin === undefined ? {} : { stdin: [stdin] },
    );
}

for (const format of ['', ' --format csv']) {
  test(`an import of an export${format} gives the same values`, async () => {
    const run = await withNotes();
    const imported = await run('import copy', (await run(`export notes${format}`)).out);
    assert.is(imported.exit, 0, imported.err);
    const lines = (await run('export copy')).out.split('\n').slice(1, -2);
    assert.equal(
      lines,
      rows.map(([, json], seconds) => `{"at":{"$instant":"${at.add({ seconds })}"},"v":${json}}`),
    );
  });
}

test('a key and a column of text become the times that the collection has', async () => {
  const run = await withNotes();
  assert.match((await run(`get notes ${at}`)).out, rows[0]?.[1] as string);
  const csv = 'at,day,took\n2031-01-01T01:00:00+01:00,2031-01-02,PT1H\n';
  assert.match((await run('import notes', csv)).err, 'at:instant');
  const typed = 'import notes --types at:instant,day:plainDate,took:duration';
  assert.is((await run(typed, csv)).exit, 0);
  const { out } = await run('get notes 2031-01-01T00:00:00Z');
  assert.match(out, '"day":{"$plainDate":"2031-01-02"},"took":{"$duration":"PT1H"}');
  assert.match((await run(typed, csv.replace('-02,', '-02T10:00,'))).err, 'without a time');
});

test('a tag whose content would change is refused', () => {
  const tags = [
    { $instant: '2030-01-01T08:00' },
    { $plainDate: '2030-02-30' },
    { $int8Array: [300] },
    { $int8Array: 3 },
    { $float32Array: ['1'] },
  ];
  for (const tag of tags) assert.throws(() => fromTagged(tag), /is no valid/);
});

test('the console shows a time as its string, and a typed array with its tag', () => {
  assert.equal(
    [at, Int8Array.of(1)].map((one) => fieldText(one)),
    [String(at), '{"$int8Array":[1]}'],
  );
});

test.run();
