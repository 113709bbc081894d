/** An import takes files as people have them, or names the line and the fix. */
import { deepStrictEqual } from 'node:assert';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import '../../../src/index.js';
import { Machine } from './in-process.js';

/** A string arrives character by character, so that every token crosses the end of a chunk. */
async function imported(input: string | Buffer, flags = '', machine = new Machine()) {
  const words = `collection import c --key-fields id --dir d ${flags}`.trim().split(' ');
  if (typeof input !== 'string') machine.write('/work/input', input);
  const outcome = await (typeof input === 'string'
    ? machine.run(words, { stdin: [...input] })
    : machine.run([...words, 'input']));
  const { records } = await machine.use(async (db) =>
    (await db.collection('c', { key: ['id'] })).page(),
  );
  return { ...outcome, records };
}

test('every form of a table gives the same records', async () => {
  const records = [
    { id: '01', note: 'é€ "}, ;\n\\' },
    { id: '02', note: '' },
  ];
  const csv = (mark: string, end = '\n') =>
    [`id${mark}note`, `01${mark}"é€ ""}, ;\n\\"`, `02${mark}`].join(end);
  const forms: [string | Buffer, string?][] = [
    [records.map((one) => JSON.stringify(one)).join('\r\n')],
    [records.map((one) => JSON.stringify(one, null, 2)).join('\n')],
    [JSON.stringify(records)],
    [`\ufeff\n${JSON.stringify(records, null, '\t')}`],
    [`\ufeff${csv(',', '\r\n')}`],
    [`sep=;\nOrders, all;\n\n${csv(';')}\n;\n`],
    [`${csv('|', '|\r')}|`],
    [csv(', ')],
    [csv('~'), '--delimiter ~'],
    [Buffer.from(`\ufeff${csv('\t')}`, 'utf16le')],
    [Buffer.from(csv(',').replace('€', '\x80'), 'latin1'), '--charset windows-1252'],
  ];
  for (const [input, flags] of forms) {
    const outcome = await imported(input, flags);
    assert.equal([outcome.exit, outcome.records], [0, records], `${input}: ${outcome.err}`);
  }
});

/** A pattern stands for a refusal. */
async function assertValue(input: string, flags: string, wanted: unknown): Promise<void> {
  const { records, err } = await imported(input, flags);
  if (wanted instanceof RegExp) assert.match(err, wanted);
  deepStrictEqual(
    records.map(({ v }) => v),
    wanted instanceof RegExp ? [] : [wanted],
  );
}

test('a cell gets the named type, unless it has two readings', async () => {
  const rows: [cell: string, type: string, wanted: unknown][] = [
    [' -1.5 ', 'number', -1.5],
    ['', 'number', null],
    ['1.234', 'number', /line 2: v is "1.234".*--decimal/],
    ['1,5', 'number --decimal point', /decimal point/],
    ['1.234,5', 'number --decimal comma', 1234.5],
    ['0x10', 'number', /give a number/],
    ['9007199254740993', 'number', /bigint/],
    ['9007199254740993', 'bigint', 9007199254740993n],
    ['FALSE', 'boolean', false],
    ['[1]', 'json', [1]],
    ['AQ==', 'bytes', Buffer.of(1)],
    ['2030-02-01', 'date', new Date('2030-02-01T00:00Z')],
    ['2030-02-01 10:00:00+01', 'date', new Date('2030-02-01T09:00Z')],
    ['2030-02-30', 'date', /no such day/],
    ['01/02/2030', 'date', /--date-order/],
    ['2030-02-01 10:00', 'date', /--time-zone/],
    [
      '31.3.2030 3:30',
      'date --date-order dmy --time-zone Europe/Berlin',
      new Date('2030-03-31T01:30Z'),
    ],
    [
      '1/2/2030 12:05 AM',
      'date --date-order mdy --time-zone America/New_York',
      new Date('2030-01-02T05:05Z'),
    ],
  ];
  for (const [cell, type, wanted] of rows)
    await assertValue(`id;v\n1;${cell}`, `--types v:${type}`, wanted);
});

test("MongoDB's values arrive as values, or are refused", async () => {
  const rows: [object, unknown][] = [
    [[{ $oid: '0123456789abcdef01234567' }], ['0123456789abcdef01234567']],
    [
      { a: { $numberInt: '1' }, b: { $numberDouble: '-Infinity' } },
      { a: 1, b: -Infinity },
    ],
    [
      [{ $numberLong: '250' }, { $numberLong: '9007199254740993' }],
      [250, 9007199254740993n],
    ],
    [{ $numberDecimal: '0.10' }, '0.10'],
    [{ $date: '1970-01-01T00:00:00.000-0100' }, new Date(3_600_000)],
    [{ $date: { $numberLong: '-1' } }, new Date(-1)],
    [
      [{ $binary: { base64: 'AQ==', subType: '00' } }, { $binary: 'Ag==', $type: '00' }],
      [Buffer.of(1), Buffer.of(2)],
    ],
    [{ $$oid: 'a field' }, { $oid: 'a field' }],
    [{ $date: '2023-02-30T00:00:00Z' }, /no valid \$date/],
    [{ $timestamp: { t: 1, i: 1 } }, /MongoDB/],
    [{ $numberInt: '' }, /MongoDB/],
  ];
  for (const [v, wanted] of rows) await assertValue(JSON.stringify({ id: 1, v }), '', wanted);
});

test('a fault names its line, and the records before it are stored', async () => {
  const rows: [string | Buffer, RegExp, stored: number][] = [
    ['[{"id":1},\n{"id":2}', /cut off/, 2],
    ['[{"id":1},\n7]', /line 2/, 1],
    ['{"id":1}\n{}\n{"id"\n', /RECORD_INVALID: line 2/, 1],
    ['id,v\r\n1,"a\r\nb"\r\n2,a,b', /line 4.*3/, 1],
    ['id,v\n1,a\n2,"b\n3,c', /line 3 is no valid CSV/, 1],
    ['id,v\n1,a\n2,5" disk\n3,c', /line 3 is no valid CSV/, 1],
    ['id,v\n1,a\n,total', /line 3: the key id is empty/, 1],
    [Buffer.from('id,v\n1,a\n2,é', 'latin1'), /line 3.*--charset/, 1],
    ['[{"id":1},{}]', /line 1, record 2/, 1],
    ['id,v,v\n1,a,b', /two columns/, 0],
    ['ID,v\n1,a', /header that names id/, 0],
    ['ID,language\n1,en\n2,id\n3,de', /header that names id/, 0],
    ['PK\x03\x04', /workbook/, 0],
    ['\n', /empty/, 0],
  ];
  for (const [input, message, stored] of rows) {
    const { exit, err, records } = await imported(input);
    assert.match(err, message);
    assert.equal([exit === 0, records.length], [false, stored], err);
  }
});

test('an import shows progress, and reports what it replaced and refused', async () => {
  const machine = new Machine();
  const { err: progress } = await machine.run(
    'collection import c --key-fields id --dir d'.split(' '),
    { stdin: ['{"id":1}'], tty: 100 },
  );
  assert.match(progress, /Importing.*1 record/);
  const input = '{"id":2}\n{"id":2,"v":1}\n{"id"\n{}\n{"id":1}';
  const { exit, out, err, records } = await imported(input, '--skip-invalid --json', machine);
  assert.equal([exit, JSON.parse(out)], [1, { records: 3, replaced: 2, refused: 2 }]);
  assert.equal(err.match(/(?<=^line )\d \w+/gm), [
    '2 replaced',
    '3 refused',
    '4 refused',
    '5 replaced',
  ]);
  assert.equal(records, [{ id: 1 }, { id: 2, v: 1 }]);
  assert.match((await imported('id\n1', '', machine)).err, 'add id:number to --types');
  assert.match((await imported('id\n1', '--types id:number', machine)).err, '0 added, 1 replaced');
});

test.run();
