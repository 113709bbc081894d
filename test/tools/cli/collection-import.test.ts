/** An import takes files as people have them, or names the line and the fix. */
import { deepStrictEqual } from 'node:assert';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import '../../../src/index.ts';
import type { IndexDefinition } from '../../../src/modules/collection/index.ts';
import { Machine } from './in-process.ts';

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

test('lines may end in several ways, and the last needs no end', async () => {
  const records = ['1', '2', '3'].map((id) => ({ id, v: 'a' }));
  const forms: [input: string, flags?: string][] = [
    ['id,v\n1,a\r\n2,"a"\r3,a'],
    ['id,v\r\n1,a\r\n2,"a"\n3,a\r\n\n'],
    ['id,v\n\ufeff"1",a\r\n\ufeff2,a\r\n3,a\r\n'],
    ['id\tv\n1\ta\r\n2\ta\n3\ta\r\n', '--quoting none'],
    ['id\tv\r\n1\ta\n2\ta\r\n3\ta', '--quoting backslash'],
  ];
  for (const [input, flags] of forms) {
    const outcome = await imported(input, flags);
    assert.equal([outcome.exit, outcome.err, outcome.records], [0, '', records], input);
  }
  assert.match((await imported('id\tv\r1\ta\r', '--quoting none')).err, 'LF or CRLF');
});

test('the row labels of pandas and R are the field index', async () => {
  for (const input of [',id\noak,1\n7,2\n', '"","id"\n"oak",1\n"7",2\n']) {
    const { records, err } = await imported(input);
    assert.equal(
      records,
      [
        { index: 'oak', id: '1' },
        { index: '7', id: '2' },
      ],
      err,
    );
  }
});

test('row numbers that were added to an export are left out', async () => {
  const { records, err } = await imported(",id,v,$expiresMs\n0,1,'NA,\n");
  assert.equal(records, [{ id: 1, v: 'NA' }]);
  assert.match(err, 'first column were left out');
});

test('no flag stores a number that a spreadsheet has shortened', async () => {
  const shortened = /line 2: .*spreadsheet shortens/;
  for (const type of ['number', 'bigint', 'json', 'jsonb', 'string']) {
    await assertValue('id,v,$expiresMs\n1,4.00638E+12,', `--types v:${type}`, shortened);
    if (type !== 'string') await assertValue('id,v\n1,4.00638E+12', `--types v:${type}`, shortened);
  }
  await assertValue('id;v\n1;4,00638E+12', '--types v:number --decimal comma', shortened);
  await assertValue('id,v,$expiresMs\n1,a,1.79954E+12', '', shortened);
  await assertValue('id,v,$expiresMs\n1,a,TRUE', '', /line 2: .*expiresMs/);
  await assertValue('id,v\n1,4.00638e+12', '--types v:number', 4.00638e12);
  assert.match((await imported('id,v\n1,4.00638E+12')).err, shortened);
});

test('an error of JSON has advice in place of the words of a parser', async () => {
  for (const input of ['{"id":1,}\n', '[\n{"id":1,}]', "[\n{'id':1}]"])
    assert.match(
      (await imported(input)).err,
      /line \d.*(?:JSON|malformed); check its double quotes/,
    );
});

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
    [csv(',').replace('id', 'ID')],
    ['id,note\n01,"é€ \\"}, ;\n\\\\"\n02,""\n', '--quoting escaped'],
    [`title\n${csv(',', '\r\n')}`],
    [csv('~'), '--delimiter ~'],
    ['id\tnote\n01\té€ "}, ;\\n\\\\\n02\t\n', '--quoting backslash'],
    ['id\tnote\n01\té€ "}, ;\\\n\\\\\n02\t\n', '--quoting backslash'],
    [Buffer.from(`\ufeff${csv('\t')}`, 'utf16le'), '--charset utf-16'],
    [Buffer.from(`\ufeff${csv(',')}`, 'utf16le').swap16(), '--charset utf-16be'],
    [Buffer.from(csv(',').replace('€', '\x80'), 'latin1'), '--charset windows-1252'],
  ];
  for (const [input, flags] of forms) {
    const outcome = await imported(input, flags);
    assert.equal([outcome.exit, outcome.records], [0, records], `${input}: ${outcome.err}`);
  }
});

test('a table is not taken for JSON where a cell begins a line with a brace', async () => {
  for (const mark of ',;|\t') {
    const { records, err } = await imported(`id${mark}a${mark}b\n1${mark}"\n{"${mark}x}\n`);
    assert.equal(records, [{ id: '1', a: '\n{', b: 'x}' }], err);
  }
  const { records, err } = await imported('a,id\rx,"\r{"\ry,2}\r');
  assert.equal(
    records.map(({ id }) => id),
    ['\r{', '2}'],
    err,
  );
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
    ['5.97e24', 'number', 5.97e24],
    ['-5,97E+24', 'number --decimal comma', -5.97e24],
    ['5,97E+24', 'number', /--decimal/],
    ['5.9700000000000003e+24', 'number', 5.97e24],
    ['9.007199254740993e15', 'number', /lose digits/],
    ['1e400', 'number', /lose digits/],
    ['1e-400', 'number', /lose digits/],
    ['0.0e5', 'number', 0],
    ['-Infinity', 'number', -Infinity],
    ['1.23457e+18', 'bigint', /all of its digits/],
    ['NULL', 'date', /add --null 'NULL'/],
    ['"NULL"', 'date --null NULL', null],
    ['"NULL"', 'string --null NULL', 'NULL'],
    ['NA', 'string --null NULL,NA', null],
    ['', 'string --null=', null],
    ['""', 'string --null=', ''],
    ['\\N', 'string --quoting backslash', null],
    ['\\\\N', 'string --quoting backslash', '\\N'],
    ['"a" 5"', 'string --quoting none', '"a" 5"'],
    ['FALSE', 'boolean', false],
    ['[1]', 'json', [1]],
    ['AQ==', 'bytes', Buffer.of(1)],
    ['"a""b"', 'string --quoting escaped', /^(?!.*--quoting escaped).*--quoting double/],
    ['t', 'boolean', true],
    ['0xDEADBEEF00', 'bytes', /--quoting backslash/],
    ['d41d8cd98f00b204', 'bytes', /if it is hexadecimal/],
    ['\\x01ff', 'bytes', Buffer.of(1, 255)],
    ['0xDEADBEEF01', 'bytes --quoting backslash', Buffer.from('deadbeef01', 'hex')],
    ['test1234', 'bytes --quoting backslash', /--binary-as-hex/],
    ['AQID\\nBA==', 'base64 --quoting backslash', Buffer.of(1, 2, 3, 4)],
    ['', 'base64 --quoting backslash --null NULL', Buffer.of()],
    ['""', 'base64 --null=', Buffer.of()],
    ['', 'base64 --null=', null],
    ['[9007199254740993]', 'jsonb', /too long for a number; put it in quotes/],
    ['{"$set":[1,1]}', 'jsonb --quoting none', { $set: [1, 1] }],
    ['{"$regex":"^a"}', 'json --quoting none', /type jsonb/],
    ['['.repeat(9_000) + ']'.repeat(9_000), 'jsonb', /line 2/],
    ['a\r\\nb\r\n', 'string --quoting backslash', 'a\r\nb'],
    ['a\\\r\nb', 'string --quoting backslash', 'a\r\nb'],
  ];
  for (const [cell, type, wanted] of rows)
    await assertValue(`id;v\n1;${cell}`, `--types v:${type}`, wanted);
});

test('an export that a spreadsheet has saved needs the types of changed cells', async () => {
  const rows: [cell: string, flags: string, wanted: unknown][] = [
    ['19,9', '', /no value of an export.*--types/],
    ['19,9', '--types v:number --decimal comma', 19.9],
    ['1.234', '--types v:number --decimal comma', 1234],
    ['1.2.2030', '--types v:date --date-order dmy', new Date('2030-02-01')],
    ['8.80123E+12', '', /spreadsheet shortens/],
    ['"{""$number"":""4006381333931""}"', '--types v:string', '4006381333931'],
    ['WAHR', '', /true or false/],
    ["'WAHR", '', 'WAHR'],
    ['null', '--types v:string', null],
    ['1.105', '', /v is "1.105".*--decimal/],
    ['1.105', '--types id:number --decimal comma', 1105],
    ...['TRUE', '=1+1', '007'].map((text): [string, string, string] => {
      return [text, '--types v:string', text];
    }),
  ];
  for (const [cell, flags, wanted] of rows)
    await assertValue(`id;v;$expiresMs\n1;${cell};`, flags, wanted);
});

test('a cell is a date, unless it has two readings or none', async () => {
  const rows: [cell: string, type: string, wanted: unknown][] = [
    ['0001-01-01 00:00:00+00:53:28', 'date', new Date('0000-12-31T23:06:32Z')],
    ['1880-01-01 00:00:00-00:25:21', 'date', new Date('1880-01-01T00:25:21Z')],
    ['2030-02-01', 'date', new Date('2030-02-01T00:00Z')],
    ['2030-02-01 10:00:00+01', 'date', new Date('2030-02-01T09:00Z')],
    ['2030-02-30', 'date', /no such day/],
    ['2030-02-01 23:59:60Z', 'date', /give a date/],
    ['2030-02-30 10:00', 'date', /no such day/],
    ['0000-00-00 00:00:00', 'date --null NULL', /use --null 'NULL,0000-00-00 00:00:00'/],
    ['0000-00-00', 'date --null NULL,0000-00-00', null],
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

test('the flags for a dump read any of its tables', async () => {
  const long = 9007199254740993n;
  const rows: [input: string, flags: string, wanted: object][] = [
    ['id\nSmith, J\n', '--quoting backslash --decimal point', { id: 'Smith, J' }],
    ['v\tid\na\rb\t1\n', '--quoting backslash', { v: 'a\rb', id: '1' }],
    ['v\tid\r\na\rb\t1\r\n', '--quoting none', { v: 'a\rb', id: '1' }],
    [`[{"id":${long},"v":"\\"${long}"}]`, '--types id:bigint', { id: long, v: `"${long}` }],
    [`{"id":1,"v":[{"n":-${long}}]}`, '--types v.n:bigint', { id: 1, v: [{ n: -long }] }],
  ];
  for (const [input, flags, wanted] of rows) {
    const { err, records } = await imported(input, flags);
    deepStrictEqual([err, records], ['', [wanted]]);
  }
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
    [
      { $: 1, $$: 2, $$oid: 3 },
      { $: 1, $$: 2, $$oid: 3 },
    ],
    [{ $date: '2023-02-30T00:00:00Z' }, /no valid \$date/],
    [{ $timestamp: { t: 1, i: 1 } }, /MongoDB/],
    [{ $numberInt: '' }, /MongoDB/],
  ];
  for (const [v, wanted] of rows) await assertValue(JSON.stringify({ id: 1, v }), '', wanted);
});

test('a value of JSON keeps its text, unless a type states another reading', async () => {
  const micros = '1970-01-01T00:00:00.123456Z';
  const tags: [json: object, value: unknown][] = [
    [{ $set: ['a', 'a'] }, new Set('a')],
    [{ $map: [[1, 2]] }, new Map([[1, 2]])],
    [{ $bigint: '7' }, 7n],
    [{ $bytes: 'AQ==' }, Buffer.of(1)],
    [{ $number: 'NaN' }, Number.NaN],
    [{ $undefined: true }, undefined],
  ];
  type Row = [json: string, type: string, wanted: unknown];
  const rows: Row[] = [
    ...tags.flatMap(([json, value]): Row[] => [
      [JSON.stringify(json), '', /only in an export; .*--tags fields.*--tags types/],
      [JSON.stringify([{ a: json }]), 'jsonb', [{ a: json }]],
      [JSON.stringify([json]), 'json', [value]],
    ]),
    ['{"$set":{"a":1}}', '', { $set: { a: 1 } }],
    ['[{"$date":1},{"$oid":"a"}]', 'jsonb', [{ $date: 1 }, { $oid: 'a' }]],
    ['{"$bigint":"7"}', 'bigint', 7n],
    [`{"$date":"${micros}"}`, '', /milliseconds.*v:string.*v:date/],
    [`{"$date":"${micros}"}`, 'json', /replace v:json by v:string/],
    [`{"$date":"${micros}"}`, 'string', micros],
    [`{"$date":"${micros}"}`, 'date', new Date(123)],
    ['{"$date":"1970-01-01T00:00:00.123000Z"}', '', new Date(123)],
    ['{"$date":1.5}', '', /no valid \$date/],
    ['[19.90,1.10,1e3,-0,7]', 'string', ['19.90', '1.10', '1e3', '-0', '7']],
    ['1.0', 'bigint,id:string', 1n],
    ['9007199254740993', 'number', /replace v:number by v:bigint/],
  ];
  for (const [json, type, wanted] of rows)
    await assertValue(`{"id":1,"v":${json}}`, type && `--types v:${type}`, wanted);
  for (const [json, value] of tags) {
    const input = JSON.stringify({ id: 1, v: [json, '19.90', { $date: 1 }] });
    await assertValue(input, '--tags fields', [json, '19.90', new Date(1)]);
    await assertValue(input, '--tags types', [value, '19.90', new Date(1)]);
  }
  await assertValue('{"id":1,"v":{"$$ref":1}}', '--tags types', { $ref: 1 });
});

test('a fault names its line, and the records before it are stored', async () => {
  const rows: [string | Buffer, RegExp, stored: number][] = [
    ['[{"id":1},\n{"id":2}', /cut off/, 2],
    ['[{"id":1},\n7]', /line 2/, 1],
    ['{"id":1}\n{}\n{"id"\n', /RECORD_INVALID: line 2/, 1],
    ['id,v\r\n1,"a\r\nb"\r\n2,c\r\n3,a,b', /line 5.*3/, 1],
    ['id,$expiresMs,v\n1,,a', /must stay the last column/, 0],
    ['id,v\n1,a\n2,"b\n3,c', /line 3: a quote never ends.*--quoting none/, 1],
    ['id,v\n1,a\n2,5" disk\n3,c', /line 3: a cell with a quote.*--quoting none/, 1],
    ['id\tv\n1\ta\n2\t"b\n3\tc"', /line 3 to line 4: .*look like rows.*--quoting none/, 1],
    ['id\tv\tw\n1\t"cut\n2\ta\tb\n3\t5"\tb', /line 2 to line 4: .*look like rows/, 0],
    ['{"id":1}\n{"id":9007199254740993}', /line 2: .*--types id:bigint/, 1],
    ['id,v\n1,a\n2,do not\rship\n', /line 4: .*line 3 was not stored/, 1],
    ['id,"v\nw"\r\n1,a\r\n2,do not\nship\r\n', /line 5: .*line 4 was not stored/, 1],
    ['\ufeffid,v\n1,a\n\ufeffid,v\n2,b', /line 3: .*repeats the header/, 1],
    ['\ufeff"id",v\n1,a\n\ufeff"id",v\n2,b', /line 3: .*repeats the header/, 1],
    ['id,v,$expiresMs\n1,1970-01-01T00:00:00.1234Z,', /line 2: .*no value of an export/, 0],
    ['id,v\n1,a\n,total', /line 3: the key id is empty/, 1],
    [Buffer.from('id,v\n1,a\n2,é', 'latin1'), /line 3.*--charset/, 1],
    ['[{"id":1},{}]', /line 1, record 2/, 1],
    ['{"id":1,"":{"id":"\\"id\\":}"}}\n{"id":2,"v":"","id":3}', /line 2: .*"id" stands twice/, 1],
    ['id,v,v\n1,a,b', /two columns/, 0],
    ['id,v\n1,a\n2,"b\n3,c\n4,5"', /line 3 to line 5: .*look like rows.*--quoting double/, 1],
    ['id,v\n1,a\n2,"3\\" wide"', /line 3: .*--quoting escaped/, 1],
    ['{"id":1}\n{"id":2,"v":99999999999999.99}', /line 2: .*v:number.*v:string/, 1],
    ['| id | v |\n|----|---|\n| A1 | a |\n', /drawn for reading/, 0],
    [' id | v \n----+---\n A1 | a \n', /drawn for reading/, 0],
    ['{"id":1,"v":41808350290109490}', /line 1: .*v:bigint/, 0],
    [',id\n0,1\nMonday,2', /line 3: column 1 has a value/, 1],
    ['key,language\n1,en\n2,id\n3,de', /header that names id/, 0],
    ['PK\x03\x04\x14\0', /workbook/, 0],
    [Buffer.from('\ufeffid\n1', 'utf16le'), /--charset.*utf-16/, 0],
    ['id\n1\n"2\n3\n4"', /line 3 to line 5: .*look like rows/, 1],
    ['\n', /empty/, 0],
  ];
  for (const [input, message, stored] of rows) {
    const { exit, err, records } = await imported(input);
    assert.match(err, message);
    assert.equal([exit === 0, records.length], [false, stored], err);
  }
});

const lines = (bad: string) => `{"id":"1"}\n${bad}\n{"id":"3"}\n{"id":"4"}\n`;
const array = (bad: string) => `[{"id":"1"},\n${bad},\n{"id":"3"},\n{"id":"4"}]\n`;
const table = (bad: string) => `id,v\n1,a\n${bad}\n3,c\n4,"d"\n`;

test('--skip-invalid names a whole record, and stores those around it', async () => {
  const badLines = ['{"id":"é"}', '{"id":"[\\"",}', '{"id":2,}', '7', '}'];
  const rows: [text: string, line: number, flags?: string][] = [
    ...badLines.map((bad): [string, 2] => [lines(bad), 2]),
    ...['7', '"{"', '[{"id":"2"}]', '{}'].map((bad): [string, 2] => [array(bad), 2]),
    ...['2,é', '\xef\xbb\xbfid,v'].map((bad): [string, 3] => [table(bad), 3]),
    [`[log] connected\n${lines('')}`, 1],
    ['[{"id":"1"},null,{"id":"3"},{"id":"4"}]', 1],
    [table(',"a\n1,fake\n7,inner"'), 3, '--quoting double'],
    [table('2,b,c'), 3, '--quoting double'],
    [table('2'), 3, '--quoting double'],
    [table('2,\x81'), 3, '--charset shift_jis'],
  ];
  for (const [text, line, flags = ''] of rows) {
    const outcome = await imported(Buffer.from(text, 'latin1'), `--skip-invalid ${flags}`);
    const ids = ['1', '3', '4'];
    assert.equal([outcome.exit, outcome.records.map(({ id }) => id)], [1, ids], outcome.err);
    assert.match(outcome.err, new RegExp(`^line ${line}\\b.* refused`));
  }
});

test('a record without a known end stops the import, also with --skip-invalid', async () => {
  const long = 'x'.repeat(34 * 2 ** 20);
  const inner = '\n1,fake\n7,inner\n';
  const badRows = [`2,"a${inner}`, `2,"a${inner}b"c`, `2,"a${inner}b",`, `2, "a${inner}b"`];
  const badRecords = ['{"id":"é"}', '{"id":"2', '{"id":"2"', '['.repeat(9_000), `{"id":"${long}"}`];
  const rows: [text: string, line: number, flags?: string][] = [
    ...[...badRows, `2","a${inner}b"`, '"2"x,b', ' "2,b', `2,${long}`].map(
      (bad): [string, 3, string] => [table(bad), 3, '--quoting double'],
    ),
    ...['2,"b\n5,6"', '2,5" disk', '2,"a\\",b"', `2,"a\\",b${inner}"`].map((bad): [string, 3] => [
      table(bad),
      3,
    ]),
    ['id\tv\r\n1\ta\r\n2\tb\nc\r\n', 4, '--quoting none'],
    ...['{"id":"2', '{"id":"2","v":[', '{"id":"é","v":', '],"v":[', '{"v":"5" }","w":['].map(
      (bad): [string, 2] => [lines(`${bad}\n{"id":"1","v":"inner"}\n]}`), 2],
    ),
    ...badRecords.map((bad): [string, 2] => [array(bad), 2]),
    [lines(`{"id":"${long}"}`), 2],
    ['id\tv\n1\ta\n2\tb\\\n3\tc\n4\td', 3, '--quoting backslash'],
  ];
  for (const [text, line, flags = ''] of rows) {
    const bytes = Buffer.from(text, 'latin1');
    const { exit, err, records } = await imported(bytes, `--skip-invalid ${flags}`);
    assert.equal([exit, records.map(({ id, v = 'a' }) => `${id}${v}`)], [2, ['1a']], err);
    assert.match(err, new RegExp(`: line ${line}\\b`));
  }
});

test('no part of a record is stored that a bare line break has cut', async () => {
  const cut = ['2|Main St\nApt 2', '2|Main St\n\nApt 2', '2|Fits\nA|B|C', 'Ann\nLee|x'];
  for (const record of cut) {
    for (const flags of [
      '',
      '--skip-invalid',
      '--skip-invalid --quoting none',
      '--skip-invalid --quoting backslash',
    ]) {
      const { exit, err, records } = await imported(`id|v\n0|a\n1|a\n${record}\n3|c\n`, flags);
      const ids = record.startsWith('2') ? ['0', '1'] : ['0'];
      assert.equal([exit, records.map(({ id }) => id)], [2, ids], err);
      assert.match(err, /part of its neighbour, so line \d was not stored either/);
    }
  }
});

test('a doubtful cell is stored, and reported unless an option decides', async () => {
  const rows: [input: string, stored: string, note: RegExp, flags: string][] = [
    ['id\tv\n1\t"Heroes"', 'Heroes', /quotes around v.*--quoting none/, '--quoting double'],
    ['id\tv\n1\tC:\\new', 'C:\\new', /--quoting backslash/, '--quoting none'],
    ['id,v\n1,"C:\\\\a, b"', 'C:\\\\a, b', /--quoting escaped/, '--quoting double'],
    ['id,v\n1,NULL\n2,NULL', 'NULL', /^line 2, line 3: .*--null 'NULL'/, '--null NA'],
  ];
  for (const [input, stored, note, flags] of rows) {
    const [plain, decided] = [await imported(input), await imported(input, flags)];
    assert.match(plain.err, note);
    assert.equal([plain.exit, plain.records[0]?.['v']], [0, stored]);
    assert.equal([decided.err, decided.records], ['', plain.records]);
  }
});

test('a value that may have changed is stored with a warning', async () => {
  const exported = (line: string) => `{"$collection":{"key":["id"]}}\n${line}\n{"$records":1}`;
  const large = '{"id":1,"v":41808350290109490}';
  const merged = /^line 2 to line \d: .*look like rows/;
  const berlin = '--types v:date --time-zone Europe/Berlin';
  const rows: [input: string, flags: string, stored: unknown, note: RegExp][] = [
    ['id,v\n1,"a\n2,b"', '--quoting double', 'a\n2,b', merged],
    ['id,v\n"1,1","a\n2,b"', '--quoting double', 'a\n2,b', merged],
    ['id,u,v\n1,x,"S, J\n2,a,b\nend"', '--quoting double', 'S, J\n2,a,b\nend', merged],
    ['v\tid\n"a\nb"\t1', '', 'a\nb', /^$/],
    ['id,v\n1,"C:\\new"', '--quoting escaped', 'C:\\new', /^$/],
    ['id,u,v\n1,x,"a, b\nc, d"', '', 'a, b\nc, d', /^$/],
    ['id\tv\n1\\\n2\tb', '--quoting backslash', 'b', /look like rows; a backslash/],
    ['id,v\n1,99999999999999.99', '--types v:number', 99999999999999.98, /v was rounded/],
    ['id,v\n1,0.10000000000000001', '--types v:number', 0.1, /^$/],
    ['{"id":1,"v":99999999999999.99}', '--types v:number', 99999999999999.98, /rounded/],
    ['{"id":1,"v":19.989999999999998436}', '', 19.99, /^$/],
    [large, '--types v:number', Number(41808350290109490n), /^line 1: .*rounded/],
    [`id,v\n1,1${'0'.repeat(23)}`, '--types v:jsonb', 1e23, /^$/],
    [',id,v\n0,1,a', '', 'a', /first column were left out/],
    ['\tid\n0\t1', '', undefined, /first column were left out/],
    ['{"id":1,"v":2,"$records":1}', '', 2, /^$/],
    [exported('{"id":1,"v":{"$$oid":1}}'), '', { $oid: 1 }, /^$/],
    ['id,v\n1,\x8cc', '--charset windows-949', '똠', /^$/],
    [large, '--types v:bigint', 41808350290109490n, /^$/],
    [exported(large), '', Number(41808350290109490n), /^$/],
    ['id,v\n1,"{""$set"":[1,1]}"', '--types v:json', new Set([1]), /type jsonb/],
    ['id,v\n1,ab12', '--types v:bytes', Buffer.from('ab12', 'base64'), /as base64/],
    ['id,v\n1,1970-01-01 00:00:00.123999Z', berlin, new Date(123), /v was cut/],
    ['id,v\n1,1970-01-01 01:00:00.123000', berlin, new Date(123), /^$/],
    ['id,v\n1,2030-03-31 02:30', berlin, new Date('2030-03-31T01:30Z'), /skips/],
    ['id,v\n1,2030-10-27 02:30', berlin, new Date('2030-10-27T00:30Z'), /repeats/],
    ['id,v\n1,a\n\n"",""\n" ", \n', '', 'a', /^line 4, line 5: skipped/],
  ];
  for (const [input, flags, stored, note] of rows) {
    const bytes = flags.startsWith('--charset') ? Buffer.from(input, 'latin1') : input;
    const { exit, err, records } = await imported(bytes, flags);
    assert.ok(note.test(err), `${input}: ${err}`);
    deepStrictEqual([exit, records.map(({ v }) => v)], [0, [stored]]);
  }
});

type AnyIndex = IndexDefinition<Record<string, unknown>>;

async function withCollection(indexes: Record<string, AnyIndex>, records: object[] = []) {
  const machine = new Machine();
  await machine.use(async (db) => {
    const types = { id: ['string', 'number', 'boolean'] } as const;
    await (await db.collection('c', { key: ['id'], indexes, types })).putMany(records as never);
  });
  return machine;
}

test('empty cells conflict in a unique index until they are null', async () => {
  const machine = await withCollection({ byV: { fields: ['v'], unique: true } });
  assert.match((await imported('id,v\n1,\n2,', '', machine)).err, /line 3.*--null ''/);
  const { records } = await imported('id,v\n1,\n2,', '--null=', machine);
  assert.equal(records, [
    { id: '1', v: null },
    { id: '2', v: null },
  ]);
  assert.match((await imported('{"id":"3"}', '--null=', machine)).err, '--null is for CSV');
});

test('a value of another type than its indexed field is reported, in every format', async () => {
  const [day, due] = ['2040-06-01', new Date('2040-06-01')];
  const empty = Array.from({ length: 1_100 }, (_, at) => ({ id: `${at}`, a: at, v: null }));
  const rows: [index: AnyIndex, value: unknown, input: string, field: string][] = [
    [{ fields: ['v'], nulls: 'first' }, due, `id,v\nnew,${day}`, 'v'],
    [{ fields: ['a', 'v'], nulls: 'last' }, due, `id,v\nnew,${day}`, 'v'],
    [{ fields: ['v'] }, due, `{"id":"new","v":"${day}"}`, 'v'],
    [{ fields: ['v'] }, [due], `[{"id":"new","v":["${day}"]}]`, 'v'],
    [{ fields: ['v.at'] }, [{ at: due }], `{"id":"new","v":[{"at":"${day}"}]}`, 'v.at'],
  ];
  for (const [byV, v, input, field] of rows) {
    const machine = await withCollection({ byV }, [...empty, { id: 'z', a: 2_000, v }]);
    const stored = () =>
      machine.use(async (db) => (await db.collection('c', { key: ['id'] })).get(['new']));
    assert.match((await imported(input, '', machine)).err, `add ${field}:date to --types`);
    assert.is(await stored(), undefined);
    assert.is((await imported(input, `--types ${field}:date`, machine)).err, '');
    deepStrictEqual(await stored(), { id: 'new', v });
  }
});

test('a column of text is named if no stored record shows its type', async () => {
  const machine = await withCollection({ byV: { fields: ['v'] } });
  const first = await imported('id,v,w\n1,2,3', '--types id:number', machine);
  assert.equal(first.err.match(/sorts by \w+/g), ['sorts by v']);
  assert.is((await imported('id,v,w\n2,2,3', '--types id:number', machine)).err, '');
});

test('a field may have several types', async () => {
  const numbers = Array.from({ length: 1_100 }, (_, id) => ({ id }));
  const rows: [stored: object[], input: string, flags: string, isNoted: boolean][] = [
    [[], '{"id":1}\n{"id":"a"}', '', true],
    [[{ id: 1 }], '{"id":"a"}', '--as-is', true],
    [[{ id: 1 }], 'id\na', '--types id:string', true],
    [[{ id: 1 }], '{"$collection":{"key":["id"]}}\n{"id":"a"}\n{"$records":1}', '', true],
    [[...numbers, { id: 'b' }, { id: true }], '{"id":"a"}\n{"id":-1}\n{"id":false}', '', false],
  ];
  for (const [stored, input, flags, isNoted] of rows) {
    const { exit, err } = await imported(input, flags, await withCollection({}, stored));
    assert.equal([exit, /id has the type string.*number/.test(err)], [0, isNoted], err);
  }
});

test('an import that stores nothing creates neither a collection nor a store', async () => {
  const inputs = [
    '{"_id":1}',
    '{"id":{}}',
    '{"id":1,"$expiresMs":5}',
    `{"id":"${'x'.repeat(4_095)}"}`,
    `{"id":1,"v":"${'x'.repeat(2 ** 20)}"}`,
    '{"$collection":{"key":["id"]}}',
    '{"$collection":{"key":["_id"]}}\n{"_id":1}\n{"$records":1}',
    '[]',
    'id,v\n',
    'id,v\n,a',
  ];
  for (const input of inputs) {
    for (const flags of [[], ['--skip-invalid']]) {
      const machine = new Machine();
      const words = [...'collection import c --key-fields id --dir d'.split(' '), ...flags];
      const { err } = await machine.run(words, { stdin: [input] });
      assert.match(err, 'stored 0 records');
      assert.is(machine.files.stat('/work/d'), null, err);
    }
  }
  const machine = new Machine();
  const stdin = ['{"$collection":{"key":["id"]}}\n{"$records":0}'];
  await machine.run('collection import empty --dir d'.split(' '), { stdin });
  await machine.run('collection import c --key-fields id --dir d'.split(' '), { stdin: ['{}'] });
  const { out } = await machine.run('collection list --dir d'.split(' '));
  assert.equal(out.match(/^\w+(?= +collection)/gm), ['empty']);
});

test('an import shows progress, and reports what it replaced and refused', async () => {
  const machine = new Machine();
  const { err: progress } = await machine.run(
    'collection import c --key-fields id --dir d'.split(' '),
    { stdin: ['{"id":1}'], tty: 100 },
  );
  assert.match(progress, /Importing.*1 record/);
  const input = '{"id":2}\n{"id":2,"v":1}\n{"id"}\n{}\n{"id":1}';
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
