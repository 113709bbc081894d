/** The command line shows data as the program sees it, and copies collections. */
import { deepStrictEqual } from 'node:assert';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { parseTupleKey } from '../../../src/api/level/index.ts';
import {
  findCollections,
  prefixOfApplication,
  type Themis,
} from '../../../src/modules/collection/index.ts';
import '../../../src/index.ts';
import { Machine } from './in-process.ts';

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

/** Writes keys as `scan` prints them, beside their collection. Null deletes. */
function bypass(machine: Machine, values: Record<string, string | null>): Promise<void> {
  return machine.use(async (db) => {
    for (const [text, value] of Object.entries(values)) {
      const key = parseTupleKey(text);
      await (value === null
        ? db.del(key, { keyEncoding: 'buffer' })
        : db.put(key, value, { keyEncoding: 'buffer' }));
    }
  });
}

/** Runs each line of `themis collection`, and compares its exit code and output. */
async function assertSteps(
  machine: Machine,
  steps: [line: string, exit: number, output?: RegExp][],
) {
  for (const [line, wanted, output = /^/] of steps) {
    const { exit, out, err } = await run(machine, ['collection', ...line.split(' ')]);
    assert.is(exit, wanted, `${line}: ${err}`);
    assert.match(out + err, output);
  }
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
  assert.match((await run(copy, words, '{"id":9007199254740993}\n')).err, 'id:bigint');
  await copy.use(async (db) => {
    const collection = await openOrders(db);
    deepStrictEqual((await collection.page()).records, [...orders, { id: 3 }]);
    assert.is((await collection.getEntry([2])).expiresMs, expiresMs);
  });
});

test('check finds the writes that bypassed a collection', async () => {
  const machine = await withOrders();
  await bypass(machine, { '!$orders!tuple[1]': null, '!$orders$byInvoice!tuple["B"]': null });
  const { exit, out } = await run(machine, ['collection', 'check', 'orders', '--json']);
  assert.equal(
    [exit, JSON.parse(out)],
    [3, [{ index: 'byInvoice', entries: 1, missing: 1, stale: 1 }]],
  );
});

test('an import repeats no migration that its export has had', async () => {
  const source = new Machine();
  await source.use(async (db) => {
    const migrations = { 1: { defaults: { trial: true } } };
    await (await db.collection('users', { key: ['id'], migrations })).put({ id: 1 });
  });
  const { out } = await run(source, ['collection', 'export', 'users']);
  const copy = new Machine();
  await run(copy, ['collection', 'import', 'users'], out);
  assert.is((await run(copy, ['collection', 'get', 'users', '1'])).out, '{"id":1}\n');
});

test('commands get, put, delete and list records by key or index', async () => {
  const machine = await withOrders();
  const byTime = { fields: ['user', 'placed'], nulls: 'last' } as const;
  await machine.use((db) => db.collection('orders', { key: ['id'], indexes: { byTime } }));
  const { out } = await run(machine, ['collection', 'get', 'orders', '2']);
  assert.is(
    (await run(machine, ['collection', 'put', 'orders'], out.replace('"B"', '"7"'))).exit,
    0,
  );
  await assertSteps(machine, [
    ['get orders 7 --index byInvoice', 0, new RegExp(`"id":2.*${expiresMs}`)],
    ['get orders B --index byInvoice', 4],
    ['get orders seven', 2, /give a number/],
    ['count orders --index byTime --prefix null', 2, /give \[null\] or/],
    ['put orders {"id":3,"invoice":"A"}', 1, /UNIQUE_CONFLICT/],
    ['put orders {"id":3} --ttl-ms 3600000 --json', 0, /"replaced":false/],
    ['scan orders --reverse --limit 1', 0, /^{"id":3,".expiresMs":\d+}\n$/],
    ['scan orders --starts-with 1', 2, /"--starts-with" needs strings, and id has the type number/],
    ['scan orders --index byInvoice --starts-with A', 0, /^{"id":1.*\n$/],
    ['scan orders --index byTime --lt [null,"1970-01-02"]', 0, /^{"id":1.*\n$/],
    ['scan orders --index byCity', 2, /byInvoice, byTime/],
    ['delete orders [null,null] --index byTime', 2, /several records/],
    ['delete orders []', 2],
    ['delete orders A --index byInvoice --json', 0, /true/],
    ['delete orders 1 --json', 0, /false/],
    ['check orders', 0, /byInvoice +1 +0 +0\s+byTime +2 +0 +0/],
    ['put orders {"id":"2"}', 2, /has the type string in id/],
    ['put orders {"id":"2"} --as-is', 0],
    ['get orders 3', 2, /numbers and strings/],
    ['get orders [3]', 0, /"id":3/],
  ]);
});

test('raw commands keep the indexes, or refuse', async () => {
  const machine = await withOrders();
  const record = '!$orders!tuple[1]';
  for (const key of ['!$!orders', '!$orders$byInvoice!tuple["B"]', record]) {
    for (const command of [['put'], ['object', 'put'], ['increment'], ['delete']]) {
      const { exit } = await run(machine, [...command, key], 'value');
      assert.is(exit, key === record && command[0] === 'delete' ? 0 : 2, `${command} ${key}`);
    }
  }
  await assertSteps(machine, [['check orders', 0, /byInvoice +1 +0 +0/]]);
});

test('a repair fixes the entries, and names the records that need a decision', async () => {
  const machine = await withOrders();
  const entry = (invoice: string) => `!$orders$byInvoice!tuple["${invoice}"]`;
  await bypass(machine, { '!$orders!tuple[1]': '{}', [entry('B')]: null, [entry('Z')]: '' });
  await assertSteps(machine, [
    ['put orders {"id":3,"invoice":"B"}', 0],
    ['check orders --repair', 3, /3 +1 +2.*\[1\] cannot be decoded.*\[2\] conflicts with/s],
    ['put orders {"id":1,"invoice":"A"}', 0],
    ['delete orders 3', 0],
    ['check orders --repair', 0, /byInvoice +1 +1 +0/],
    ['check orders', 0, /byInvoice +2 +0 +0/],
    ['get orders B --index byInvoice', 0, new RegExp(`"id":2.*${expiresMs}`)],
  ]);
});

test('commands respect migrations and computed fields', async () => {
  const [machine, copy] = [await withOrders(), new Machine()];
  const exported = async () => (await run(machine, ['collection', 'export', 'orders'])).out;
  const load = (into: Machine, lines: string) =>
    run(into, ['collection', 'import', 'orders'], lines);
  const oldest = await exported();
  const first = { 1: { defaults: { cents: 1n } } };
  await machine.use((db) => db.collection('orders', { key: ['id'], migrations: first }));
  assert.is((await load(machine, oldest)).exit, 0);
  const read = async (db: Themis) => {
    const collection = await db.collection('orders', {
      key: ['id'],
      migrations: { ...first, 2: (old: { cents: bigint }) => ({ ...old, cents: old.cents * 2n }) },
      computed: { label: ({ id }) => `#${id}` },
    });
    return (await collection.page()).records.map(({ label, cents }) => `${label} ${cents}`);
  };
  assert.equal(await machine.use(read), ['#1 600', '#2 2']);
  assert.match((await load(machine, oldest)).err, 'migration 2, which the export lacks');
  assert.match((await load(machine, '{"id":3}')).err, '--as-is');
  await assertSteps(machine, [
    ['put orders {"id":3}', 2, /--as-is/],
    ['put orders {"id":3} --as-is', 2, /lacks the computed label/],
    ['put orders {"id":3,"cents":5,"label":"#3"} --as-is', 0],
    ['delete orders 1', 0],
  ]);
  const newest = await exported();
  assert.match((await load(await withOrders(), newest)).err, 'lacks migration 2 of the export');
  assert.is((await load(copy, newest)).exit, 0);
  for (const one of [machine, copy]) assert.equal(await one.use(read), ['#2 2', '#3 5']);
});

test('no command stores a record as migrated while a function has yet to reach some', async () => {
  const machine = await withOrders();
  await machine.use(async (db) => {
    const stop = new AbortController();
    const migrations = { 1: (order: object) => order };
    const options = { migrations, signal: stop.signal, onMigration: () => stop.abort() };
    await Promise.allSettled([db.collection('orders', { key: ['id'], ...options })]);
  });
  for (const words of ['put orders {"id":3} --as-is', 'import orders --as-is', 'export orders']) {
    const { err } = await run(machine, ['collection', ...words.split(' ')], '{"id":3}');
    assert.match(err, 'has not finished migration 1');
  }
  await assertSteps(machine, [
    ['delete orders 1', 0],
    ['check orders', 0],
  ]);
});

test('a command fixes the record that has stopped a migration', async () => {
  const machine = new Machine();
  const key = ['shop', 'id'] as const;
  const migrations = { 1: (old: { cents: number }) => ({ ...old, cents: BigInt(old.cents) * 2n }) };
  const message = await machine.use(async (db) => {
    const old = await db.collection('orders', { key });
    await old.putMany(Array.from({ length: 300 }, (_, id) => ({ shop: 7n, id, cents: 1 })));
    const onMigration = () => old.put({ shop: 7n, id: 299, cents: 0.5 });
    return await db.collection('orders', { key, migrations, onMigration }).then(String, String);
  });
  const [, word] = /Its key is (\S+)\./.exec(message) ?? [];
  const fixed = (id: number) => `{"shop":{"$bigint":"7"},"id":${id},"cents":4}`;
  assert.match((await run(machine, ['status'])).out, /unfinished +orders: migration 1/);
  await assertSteps(machine, [
    [`get orders ${word}`, 0, /"cents":0.5/],
    [`put orders ${fixed(0)}`, 2],
    [`put orders ${fixed(299)}`, 0],
  ]);
  const read = async (db: Themis) =>
    (await db.collection('orders', { key, migrations })).get([7n, 299]);
  assert.equal(await machine.use(read), { shop: 7n, id: 299, cents: 8n });
});

test('drop deletes an index, or the collection', async () => {
  const machine = await withOrders();
  await assertSteps(machine, [
    ['drop orders --index byTown', 4, /no index byTown/],
    ['drop orders --index=', 2],
    ['drop orders byInvoice', 2],
    ['drop orders --index byInvoice', 0, /dropped the index byInvoice of orders/],
    ['put orders {"id":3,"invoice":"A"}', 0],
    ['drop orders', 0, /dropped the collection orders/],
    ['drop orders', 4, /no collection/],
  ]);
  assert.is((await run(machine, ['scan', '--prefix', '!$'])).out, '');
});

test('list and status show an unfinished drop, and a second drop finishes it', async () => {
  const machine = await withOrders();
  await machine.use(async (db) => {
    const stop = new AbortController();
    db.once('write', () => stop.abort());
    await Promise.allSettled([db.dropCollection('orders', { signal: stop.signal })]);
  });
  assert.match((await run(machine, ['status'])).out, /unfinished +orders: drop of the collection/);
  await assertSteps(machine, [
    ['list', 0, /Unfinished in orders: drop of the collection/],
    ['put orders {"id":3}', 1, /is being dropped/],
    ['drop orders', 0],
  ]);
  assert.not.match((await run(machine, ['status'])).out, 'unfinished');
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

test('raw commands spare the collections of an application, and show its records', async () => {
  const [source, machine] = [await withOrders(), new Machine()];
  const inShop = ['--sublevel', 'shop/eu'];
  await run(machine, ['import', ...inShop], (await run(source, ['export'])).out);
  const { out: lines } = await run(machine, ['export']);
  const record = '!shop!!eu!!$orders!tuple[1]';
  assert.match((await run(machine, ['get', record])).out, '"invoice":"A"');
  for (const words of [['import'], ['delete', record], ['put', record, 'v']]) {
    const { exit, err } = await run(machine, words, lines);
    assert.is(exit, 2, err);
    assert.match(err, /would break the collection orders.* shop\/eu/);
  }
  assert.is((await run(machine, ['export'])).out, lines);
  assert.is((await run(machine, ['export', ...inShop])).exit, 0);
  assert.match((await run(machine, ['export', '--sublevel', 'shpo'])).err, 'has no keys');
});

test('collections are found in every application, among any other keys', async () => {
  await new Machine().use(async (db) => {
    await openOrders(db);
    const definition = String(await db.get('!$!orders'));
    const applications = ['a', 'a/b', 'a-b', 'z/z/z'];
    const prefixes = ['', ...applications].map(prefixOfApplication);
    const others = ['', ' ', '!', '!!', '!#x!k', '!$!a!b', '!$orders!k', '!a b!k', '!plain', 'k'];
    for (const prefix of prefixes) {
      await db.put(`${prefix}!$!orders`, definition);
      for (const key of others) await db.put(prefix + key, 'v');
    }
    const found = (await findCollections(db)).map(({ application }) => application);
    assert.equal(found, ['', ...applications]);
  });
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
