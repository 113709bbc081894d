/** An export as CSV is safe in a spreadsheet, and an import reads it back whole. */
import { deepStrictEqual } from 'node:assert';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import * as fc from '../../fixtures/properties.ts';
import '../../../src/index.ts';
import { Machine } from './in-process.ts';

async function withRecords(records: object[], ttlMs?: number) {
  const machine = new Machine();
  await machine.use(async (db) => {
    const indexes = { byTown: { fields: ['town'] as const } };
    const types = { id: ['string', 'number'] } as const;
    const collection = await db.collection('c', { key: ['id'], indexes, types });
    await collection.putMany(records as never, ttlMs === undefined ? {} : { ttlMs });
  });
  const run = (line: string) => machine.run(`collection ${line} --dir d`.split(' '));
  return { machine, run };
}

test('a spreadsheet finds neither a formula nor a number in a string', async () => {
  const rows: [value: unknown, cell: string][] = [
    ['Zoë', 'Zoë'],
    ['Smith, "J"', '"Smith, ""J"""'],
    ...['=1+1', '+49 30', '-2', '@SUM(A1)', '\tx', ' =1', '01234', '1e5', '1/2', "'", ''].map(
      (text): [string, string] => [text, `'${text}`],
    ),
    ['TRUE', "'TRUE"],
    ['SEPT2', "'SEPT2"],
    ['WAHR', "'WAHR"],
    ['März 2020', "'März 2020"],
    ['오후 3:00', "'오후 3:00"],
    ['a;=1+1', "a;'=1+1"],
    ['a\n=1+1', `"a\n'=1+1"`],
    [-1.5, '-1.5'],
    [99_999_999_999, '99999999999'],
    ...[4006381333931, 52.5200066012, 1e-7].map((long): [number, string] => [
      long,
      `"{""$number"":""${long}""}"`,
    ]),
    [false, 'false'],
    [null, 'null'],
    [new Date(0), '1970-01-01T00:00:00.000Z'],
    [[7n], '"[{""$bigint"":""7""}]"'],
  ];
  const { run } = await withRecords([...rows.map(([v], id) => ({ id, '=v': v })), { id: 99 }]);
  const lines = [
    "\ufeffid,'=v,$expiresMs",
    ...rows.map(([, cell], id) => `${id},${cell},`),
    '99,,',
  ];
  assert.equal((await run('export c --format csv')).out.split('\r\n'), [...lines, '']);
});

test('an import of the CSV gives the same records, with their expiry', async () => {
  const units = [
    ...' \t\r\n\0,;"\'\\=-$a1{}[é😀\ufeff\ufffd',
    'true',
    'NULL',
    '$expiresMs',
    '$oid',
  ];
  const text = fc.string({ unit: fc.constantFrom(...units), maxLength: 6 });
  const scalar = fc.oneof(
    text,
    fc.double().map((number) => number + 0),
    fc.bigInt(),
    fc.integer().map((seconds) => new Date(seconds * 299_999)),
    fc.constantFrom(true, null, Buffer.of(1), new Set([1]), '2030-01-01T00:00:00.000Z'),
  );
  // No field's name may begin with a byte order mark.
  const name = text.filter((one) => !one.startsWith('\ufeff'));
  const options = { noNullPrototype: true, maxKeys: 4 };
  const value = fc.oneof(scalar, fc.array(scalar), fc.dictionary(name, scalar, options));
  const property = fc.asyncProperty(
    fc.array(fc.dictionary(name, value, options), { minLength: 1 }),
    fc.constantFrom(undefined, 3_600_000),
    async (fields, ttlMs) => {
      const records = fields.map((one, at) => ({ ...one, id: at % 2 ? at : `0${at}` }));
      const { machine, run } = await withRecords(records, ttlMs);
      machine.write('/work/c.csv', Buffer.from((await run('export c --format csv')).out));
      const { exit, err } = await run('import copy c.csv --key-fields id');
      assert.is(exit, 0, err);
      const scanned = async (name: string) =>
        (await run(`scan ${name}`)).out.split('\n').map((line) => line && JSON.parse(line));
      deepStrictEqual(await scanned('copy'), await scanned('c'));
    },
  );
  await fc.assert(property, { numRuns: 60 });
});

test('only an export loses its apostrophes, and a cell of no type is refused', async () => {
  const { machine, run } = await withRecords([]);
  machine.write('/work/other', Buffer.from("id,v\na,'1\n"));
  machine.write('/work/edited', Buffer.from("id,v,$expiresMs\nb,'1,\nc,TRUE,\nd,007,\n"));
  await run('import c other');
  assert.match((await run('import c edited')).err, /line 4: v is "007".*--types/);
  const lines = ['{"id":"a","v":"\'1"}', '{"id":"b","v":"1"}', '{"id":"c","v":true}', ''];
  assert.equal((await run('scan c')).out.split('\n'), lines);
});

test('records with too many fields are no table', async () => {
  const { run } = await withRecords(
    Array.from({ length: 3_000 }, (_, id) => ({ id, [`f${id}`]: 1 })),
  );
  const { exit, out, err } = await run('export c --format csv');
  assert.equal([exit, out, /too many fields/.test(err)], [2, '', true]);
});

test('count agrees with scan', async () => {
  const towns = ['Bern', 'Berlin', 'Bern', 'Lyon', null];
  const { run } = await withRecords(towns.map((town, id) => ({ id, town })));
  const rows: [flags: string, count: number][] = [
    ['', 5],
    [' --gte 1 --lt 3', 2],
    [' --index byTown', 4],
    [' --index byTown --prefix Bern', 2],
    [' --index byTown --starts-with Ber', 3],
    [' --index byTown --prefix Rome', 0],
  ];
  for (const [flags, count] of rows) {
    const listed = (await run(`scan c${flags}`)).out.split('\n').length - 1;
    assert.equal([(await run(`count c${flags}`)).out, listed], [`${count}\n`, count]);
  }
  assert.is((await run('count c --json')).out, '{"count":5}\n');
  assert.match((await run('count missing')).err, 'there is no collection');
});

test.run();
