/** The command line shows data as the program sees it, and copies collections. */
import { deepStrictEqual } from 'node:assert';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Themis } from '../../../src/modules/collection/index.js';
import '../../../src/index.js';
import { Machine } from './in-process.js';

const orders = [
  { id: 1, invoice: 'A', placed: new Date(0), cents: 300n, $note: new Set([Buffer.of(1)]) },
  { id: 2, invoice: 'B' },
];
const expiresMs = Date.now() + 3_600_000;

function openOrders(db: Themis) {
  return db.collection('orders', {
    key: ['id'],
    indexes: { byInvoice: { fields: ['invoice'], unique: true } },
  });
}

async function withOrders(): Promise<Machine> {
  const machine = new Machine();
  await machine.use(async (db) => {
    const collection = await openOrders(db);
    for (const order of orders) await collection.put(order, order.id === 2 ? { expiresMs } : {});
    await db.sublevel('pairs', { keyEncoding: 'tuple' }).put(['ada', 4711], 'tea');
  });
  return machine;
}

function run(machine: Machine, words: readonly string[], stdin?: string) {
  return machine.run([...words, '--dir', 'd'], stdin === undefined ? {} : { stdin: [stdin] });
}

test('get takes back every key that scan prints', async () => {
  const machine = new Machine();
  const keys = [
    'plain',
    'a\0b',
    'a\\b',
    'tuple[1]',
    '!s!\x02ada\0',
    '!s!\x02ada\0\xff\0',
    '\xc3',
    "'",
    '!abcdefgh',
  ];
  await machine.use((db) => {
    return db.batch(
      keys.map((key, at) => ({ type: 'put', key: Buffer.from(key, 'latin1'), value: `${at}` })),
      { keyEncoding: 'buffer' },
    );
  });
  const lines = (await run(machine, ['scan'])).out.trimEnd().split('\n');
  assert.is(lines.length, keys.length);
  for (const [key = '', value] of lines.map((line) => line.split('\t'))) {
    assert.is((await run(machine, ['get', key])).out, value, key);
  }
  assert.is(
    (await run(machine, ['scan', '--prefix', '!s!tuple["ada"]'])).out,
    '!s!tuple["ada"]\t4\n',
  );
  const inHex = ['--key-encoding', 'hex'];
  await run(machine, ['put', 'ffff01', 'last', ...inHex]);
  assert.match((await run(machine, ['scan', '--prefix', 'ff', ...inHex])).out, 'ffff01\tlast');
  for (const word of ['c\\x00', '!s!tuple[7]']) await run(machine, ['put', word, 'v']);
  const read = (db: Themis) =>
    Promise.all([db.get('c\\x00'), db.sublevel('s', { keyEncoding: 'tuple' }).get([7])]);
  assert.equal(await machine.use(read), ['v', 'v']);
});

test('collections and sublevels are listed, and records printed', async () => {
  const machine = await withOrders();
  const { out } = await run(machine, ['collection', 'list']);
  assert.equal(
    out
      .trimEnd()
      .split('\n')
      .slice(1)
      .map((line) => line.trim().split(/ {2,}/)),
    [
      ['orders', 'collection', '!$orders!', 'id', 'byInvoice(invoice) unique'],
      ['pairs', 'sublevel', '!pairs!'],
    ],
  );
  assert.is((await run(machine, ['get', '!$orders!tuple[2]'])).out, '{"id":2,"invoice":"B"}\n');
  assert.match(
    (await run(machine, ['scan', '--prefix', '!$orders!'])).out,
    'tuple[1]\t{"id":1,"invoice":"A","placed":{"$date":"1970',
  );
});

test('an import of an export has the records, their expiries and the indexes', async () => {
  const { out } = await run(await withOrders(), ['collection', 'export', 'orders']);
  const [copy, words] = [new Machine(), ['collection', 'import', 'orders']];
  assert.is((await run(copy, words, '{"id":3}\n')).exit, 4);
  assert.match((await run(copy, words, out.replace(/.*\n$/, ''))).err, 'cut off');
  assert.is((await run(copy, words, out)).exit, 0);
  assert.match((await run(copy, ['collection', 'check', 'orders'])).out, /byInvoice +2 +0 +0/);
  assert.match(
    (await run(copy, words, '{"id":3}\n{"id":4,"invoice":"A"}\n')).err,
    'THEMIS_UNIQUE_CONFLICT: line 2',
  );
  assert.match((await run(copy, words, '{"id":9007199254740993}\n')).err, '$bigint');
  await copy.use(async (db) => {
    const collection = await openOrders(db);
    deepStrictEqual((await collection.page()).records, [...orders, { id: 3 }]);
    assert.is((await collection.getEntry([2])).expiresMs, expiresMs);
  });
});

test('check finds the writes that bypassed a collection', async () => {
  const machine = await withOrders();
  for (const key of ['!$orders!tuple[1]', '!$orders$byInvoice!tuple["B"]'])
    await run(machine, ['delete', key]);
  const { exit, out } = await run(machine, ['collection', 'check', 'orders', '--json']);
  assert.equal(
    [exit, JSON.parse(out)],
    [3, [{ index: 'byInvoice', entries: 1, missing: 1, stale: 1 }]],
  );
});

test('an import of raw entries copies a collection, and never changes one', async () => {
  const [machine, other] = [await withOrders(), new Machine()];
  const { out: lines } = await run(machine, ['export']);
  assert.is((await run(other, ['import'], lines)).exit, 0);
  await other.use(async (db) => (await openOrders(db)).put({ id: 1, invoice: 'C' }));
  for (const flags of [[], ['--resume']]) {
    const { err } = await run(other, ['import', ...flags], lines);
    assert.match(err, 'would break the collection orders');
  }
  assert.is((await run(other, ['collection', 'check', 'orders'])).exit, 0);
});

test('an import resumes inside a collection that it has begun', async () => {
  const [machine, other] = [await withOrders(), new Machine()];
  const more = Array.from({ length: 4_500 }, (_, at) => ({ id: 3 + at, invoice: `${at}` }));
  await machine.use(async (db) => (await openOrders(db)).putMany(more));
  const { out: lines } = await run(machine, ['export']);
  const first = lines.split('\n').slice(0, 8_500).join('\n');
  assert.match((await run(other, ['import'], first)).err, 'cut off');
  assert.is((await run(other, ['import', '--resume'], lines)).exit, 0);
  assert.is((await run(other, ['collection', 'check', 'orders'])).exit, 0);
});

test.run();
