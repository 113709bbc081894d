/** The declarations, as TypeScript's users meet them: strict, from ES modules and from CommonJS. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { isLesson, pages as manual, root } from '../manual/pages.ts';

/** Diagnostics of the compiler for the files. */
function compile(files: Readonly<Record<string, string>>, ...flags: string[]): string {
  const folder = temporaryFolder();
  mkdirSync(join(folder, 'node_modules', '@types'), { recursive: true });
  symlinkSync(root, join(folder, 'node_modules', 'themis-engine'), 'dir');
  for (const name of [
    'classic-level',
    'prom-client',
    'zod',
    'valibot',
    'keyv',
    'fastify',
    '@fastify',
  ]) {
    symlinkSync(join(root, 'node_modules', name), join(folder, 'node_modules', name), 'dir');
  }
  const types = join('node_modules', '@types', 'node');
  symlinkSync(join(root, types), join(folder, types), 'dir');
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc');
  const strict = ['--noEmit', '--strict', '--target', 'es2025', '--module', 'nodenext'];
  const words = [compiler, ...strict, '--types', 'node', ...flags, ...Object.keys(files)];
  const { status, stdout, stderr } = spawnSync(process.execPath, words, {
    cwd: folder,
    encoding: 'utf8',
    timeout: 60_000,
  });
  assert.is(status === 0, stdout === '', stderr);
  return stdout;
}

/** The examples of a page in a language, by the name of a file. */
function examplesOf(page: string, language: 'js' | 'ts'): Record<string, string> {
  const text = readFileSync(join(root, page), 'utf8');
  const blocks = [...text.matchAll(new RegExp(`\`\`\`${language}\\n([\\s\\S]*?)\`\`\``, 'g'))];
  const nameOf = (code: string, at: number): string => {
    return /^\/\/ (\S+\.mts)\n/.exec(code)?.[1] ?? `${page.replaceAll('/', '-')}-${at}.mts`;
  };
  return Object.fromEntries(blocks.map(([, code = ''], at) => [nameOf(code, at), code]));
}

const pages = [...manual.keys()].filter((page) => page.startsWith('docs/'));

test('the README and the examples in TypeScript compile as they stand there', () => {
  const typed = pages.map((page) => examplesOf(page, 'ts'));
  const files = Object.assign(examplesOf('README.md', 'ts'), ...typed);
  assert.ok(Object.keys(files).length > 1);
  assert.is(compile(files, '--allowImportingTsExtensions'), '');
});

test('the example service compiles', () => {
  const main = `import ${JSON.stringify(join(root, 'examples', 'shop', 'main.ts'))};`;
  // In this checkout, the types of Express find the newer range-parser that Themis bundles.
  const flags = ['--allowImportingTsExtensions', '--allowJs', '--skipLibCheck'];
  assert.is(compile({ 'shop.mts': main }, ...flags), '');
});

test('the examples in JavaScript fit the types, apart from values that may be missing', () => {
  const scripts = pages.filter((page) => !isLesson(page)).map((page) => examplesOf(page, 'js'));
  const files = Object.assign({}, ...scripts);
  assert.ok(Object.keys(files).length > 5);
  assert.is(compile(files, '--strictNullChecks', 'false'), '');
});

const stores = `
  interface User { name: string }
  async function use(): Promise<void> {
    const files = await open('./files', { valueEncoding: 'buffer' });
    await files.put('a', Buffer.alloc(1));
    const bytes: Buffer | undefined = await files.get('a');
    const users = await open<string, User>('./users', { valueEncoding: 'json' });
    await users.put('ada', { name: 'Ada' });
    const name: string | undefined = (await users.get('ada'))?.name;
    const same: User | undefined = await users.update('ada', (user) => user);
    await users.transaction(async (tx) => tx.put('bob', (await tx.get('ada')) ?? { name: 'Bob' }));
    const places = users.sublevel<string, number>('places', { valueEncoding: 'json' });
    const icons = users.sublevel('icons', { valueEncoding: 'buffer' });
    await icons.put('ada', Buffer.alloc(1));
    const visits = places.sublevel<string, number>('visits', { valueEncoding: 'json' });
    const next: number = await visits.update('ada', (count = 0) => count + 1);
    const sums: number[] = [
      await users.increment('count', -1, { ttlMs: 5 }),
      await visits.increment('ada'),
      await users.transaction((tx) => tx.in(visits).increment('ada', 2)),
    ];
    // @ts-expect-error An increment takes no condition.
    await visits.increment('ada', sums[0], { ifAbsent: true });
    await visits.sublevel('notes').sublevel('old').getEntry(String(next));
    await users.transaction((tx) => tx.in(visits).put('ada', next));
    const root: typeof users = visits.db;
    // @ts-expect-error Not a number.
    await root.sublevel('a').sublevel<string, number>('b').put('ada', 'one');
    const place: number | undefined = await users.transaction((tx) => tx.in(places).get('ada'));
    for await (const { changes } of users.watch({ sublevel: places })) {
      for (const change of changes) if (change.type === 'put') console.log(change.value.toFixed());
    }
    for await (const { changes } of places.watch({ values: false })) {
      // @ts-expect-error A watch of keys has no values.
      for (const change of changes) if (change.type === 'put') console.log(change.value.toFixed());
    }
    const pairs = users.sublevel<[string, number], string>('pairs', { keyEncoding: 'tuple' });
    await pairs.count({ prefix: ['ada'] });
    await pairs.watch({ prefix: ['ada'] }).close();
    // @ts-expect-error Not the first element.
    await pairs.count({ prefix: [1] });
    const json = await open('./any', { valueEncoding: 'json' });
    await json.put('list', [1, 2]);
    const texts: Themis = await open('./texts');
    // @ts-expect-error A store of text takes no numbers.
    await texts.put('a', 1);
    // @ts-expect-error Not a user.
    await users.put('ada', 'Ada');
    // @ts-expect-error Not an option.
    await open('./texts', { valueEncodin: 'json' });
    console.log(bytes, name, same, place);
  }
  void use();
`;

test('stores know the types of their keys and values', () => {
  const imports = "import { open, type Themis } from 'themis-engine';";
  assert.is(compile({ 'module.mts': imports + stores, 'common.cts': imports + stores }), '');
});

const records = `
  import fastifySession from '@fastify/session';
  import fastify from 'fastify';
  import { Keyv } from 'keyv';
  import { type Collection, open, typed } from 'themis-engine';
  import { KeyvThemis } from 'themis-engine/keyv';
  import { listQueues, openQueue, queueMetrics } from 'themis-engine/queue';
  import { sessionStore } from 'themis-engine/session';
  import { z } from 'zod';

  export interface Order {
    id: number; customer: string; placed: Date; tags: string[]; invoice?: string; lines: object[];
  }
  export const db = await open('./data', { valueEncoding: 'json' });
  export const orders = await db.collection('orders', {
    schema: typed<Order>(),
    key: ['id'],
    indexes: { byCustomer: ['customer', 'placed'], byTag: ['tags'],
      byInvoice: { fields: ['invoice'], unique: true } },
  });
  export const page =
    await orders.by('byCustomer').page({ prefix: ['ada'], lte: ['ada', new Date()] });
  page.records[0]?.placed.getTime();
  await orders.by('byTag').count({ prefix: ['new'] });
  export const changed =
    await db.transaction((tx) => tx.in(orders).update([7], (old) => ({ ...old, tags: [] })));
  for await (const { changes } of orders.watch()) changes[0]?.key[0].toFixed();
  // @ts-expect-error The key is a number.
  await orders.get(['7']);
  // @ts-expect-error The second field is a date.
  await orders.by('byCustomer').page({ lte: ['ada', 5] });
  // @ts-expect-error No such index.
  orders.by('byCity');
  // @ts-expect-error A version is needed.
  await orders.del([7], { ifVersion: undefined });
  // @ts-expect-error A key is never missing.
  await db.collection('a', { schema: typed<Order>(), key: ['invoice'] });
  // @ts-expect-error Objects do not sort.
  await db.collection('a', { schema: typed<Order>(), key: ['id'], indexes: { a: ['lines'] } });
  // @ts-expect-error No such field.
  await db.collection<Order>('a', { key: ['number'] });
  export const loose =
    await db.collection<Order>('a', { key: ['id'], indexes: { a: ['customer'] } });
  (await loose.by('a').get(['ada']))?.placed.getTime();
  export const untyped = await db.collection('a', { key: ['id'] });
  await untyped.put({ id: 1, text: await untyped.get([1]) });
  const users = await db.collection('users',
    { schema: z.object({ id: z.string(), age: z.number().default(0) }), key: ['id'] });
  await users.put({ id: 'ada' });
  (await users.get(['ada']))?.age.toFixed();
  export const towns = await db.collection('towns', {
    schema: z.object({ id: z.number(), name: z.string() }),
    key: ['id'],
    indexes: { bySearch: ['search', 'changed'], byName: ['name'] },
    computed: { search: (town) => town.name.toLowerCase(),
      changed: (_, kept?: Date) => kept ?? new Date() },
    migrations: { 1: { defaults: { title: '' } },
      2: ({ title, ...town }) => ({ ...town, name: title }) },
  });
  await towns.put({ id: 1, name: 'Ulm' });
  (await towns.upsert([1], (town) => town ?? { id: 1, name: '' })).search.trim();
  (await towns.by('bySearch').get(['ulm', new Date()]))?.changed.getTime();
  // @ts-expect-error The computed field is a string.
  await towns.by('bySearch').page({ prefix: [1] });
  await db.collection('a', { schema: typed<Order>(), key: ['id'],
    // @ts-expect-error No such field.
    computed: { b: (o) => o.id }, indexes: { a: ['c'] } });
  // @ts-expect-error A migration is synchronous.
  await db.collection('a', { key: ['id'], migrations: { 1: async (record) => record } });
  const rehearsed = await db.collection('a', { key: ['id'], dryRun: true });
  // @ts-expect-error A dry run opens nothing.
  await rehearsed.count();
  const stamped = await db.collection('a',
    { schema: typed<{ id: number; at: Date }>(), key: ['id'], computed: { at: () => new Date() } });
  await stamped.put({ id: 1 });

  type Post = { id: string; author?: { mail: string }; replies: Post[] }
    & ({ kind: 'review'; stars: number } | { kind: 'photo'; url: string });
  export const posts = await db.collection('posts', { schema: typed<Post>(), key: ['id'],
    indexes: { byStars: ['stars'], byReplier: ['replies.author.mail'],
      byMail: { fields: ['kind', 'author.mail'], nulls: 'last' } } });
  await posts.by('byStars').page({ gte: [4], cursor: null, filter: ({ id }) => id.length });
  await posts.by('byMail').count({ prefix: ['photo', null] });
  await posts.by('byReplier').get(['ada']);
  // @ts-expect-error Stars are numbers.
  await posts.by('byStars').get(['4']);
  // @ts-expect-error This index leaves out null.
  await posts.by('byReplier').get([null]);
  // @ts-expect-error No such path.
  await db.collection('a', { schema: typed<Post>(), key: ['id'], indexes: { a: ['author.name'] } });
  // @ts-expect-error Not every record has it.
  await db.collection('a', { schema: typed<Post>(), key: ['stars'] });
  async function latest(from: Collection<Order>) {
    (await from.get([7]))?.placed.getTime();
    return (await from.by('byCustomer').page({ prefix: ['ada'] })).records[0]?.placed.getTime();
  }
  await latest(orders);
  await latest(loose);
  // @ts-expect-error Other records.
  await latest(posts);
  export const named: [Collection<Post>, Collection<{ id: string; age: number }>,
    Collection<Order, readonly [number]>] = [posts, users, orders];

  export const pairs = db.sublevel<[user: string, id: number], Order>('pairs',
    { keyEncoding: 'tuple', valueEncoding: 'json' });
  export const names = db.sublevel('names');
  export async function resume(gt?: string, lt?: [string, number], lte: string | null = null) {
    for await (const key of db.keys({ gt })) key.length;
    for await (const [key] of names.iterator({ gt, lte, valueEncoding: 'utf8' })) key.length;
    for await (const [key] of names.sublevel('old').iterator({ prefix: 'a', gt })) key.length;
    for await (const key of names.keys({ gt: undefined })) key.length;
    for await (const [, id] of pairs.keys({ lt })) id.toFixed();
    for await (const key of db.keys({ gt: Buffer.of(1), keyEncoding: 'buffer' })) key.readInt8();
    await db.transaction(async (tx) => (await tx.keys({ gt }).all()).map((key) => key.length));
    await orders.by('byTag').page({ gt: gt === undefined ? gt : [gt], startsWith: gt });
  }
  for await (const [, id] of pairs.keys({ gte: ['ada', 1], lt: ['b'] })) id.toFixed();
  for await (const [[, id], order] of pairs.iterator({ prefix: ['ada'] })) id.toFixed(order.id);
  await pairs.transaction(async (tx) => (await tx.keys({ lt: ['b'] }).all())[0]?.[1].toFixed());
  await db.batch([{ type: 'del', sublevel: pairs, key: ['ada', 1] },
    { type: 'put', sublevel: names, key: 'a', value: 'b' }]);
  // @ts-expect-error The value of another sublevel.
  await db.batch([{ type: 'put', sublevel: pairs, key: ['ada', 1], value: 'b' },
    { type: 'del', sublevel: names, key: 'a' }]);

  export const mails = openQueue<{ to: string }>(db, 'mails');
  export const added = await db.transaction((tx) => tx.in(mails).add({ to: 'ada' }));
  await mails.work(({ data }) => data.to.length);
  const typedDb = await open<[number], Order>('./typed');
  await Promise.all([listQueues(typedDb), queueMetrics(typedDb)]);
  export const store = sessionStore(db);
  await fastify().register(fastifySession, { store, secret: '' });
  new Keyv({ store: new KeyvThemis(db) });
  // Each of these needs a name in the declarations of this file.
  export const results = [db.snapshot(), db.watch(), pairs.iterator(), db.batch(),
    await db.health(), await db.info(), await db.lease('a'), await db.getEntry('a'),
    await db.stat('a'), await db.slo(), await db.backup('a'), db.sagas, orders.by('byTag'),
    await orders.getEntry([1]), await mails.failed.values().all(), mails.failed] as const;
`;

test('collections and modules infer their types, under the strictest options', () => {
  const flags = ['--exactOptionalPropertyTypes', '--noUncheckedIndexedAccess', '--declaration'];
  assert.is(
    compile({ 'records.mts': records }, ...flags, '--skipLibCheck', '--preserveSymlinks'),
    '',
  );
});

const commits = `
  import { type Collection, type CommitOperation, open, typed } from 'themis-engine';
  import { openQueue } from 'themis-engine/queue';
  interface User { id: number; role?: 'admin' | 'guest'; tags?: string[] }
  const db = await open('./data');
  const sublevel = db.sublevel<[string], number>('n', { keyEncoding: 'tuple' });
  const collection = await db.collection('users', { schema: typed<User>(), key: ['id'] });
  const anyUsers: Collection<User> = collection;
  const queue = openQueue<{ to: string }>(db, 'mails');
  const entry = await db.getEntry('a');
  const { sums } = await db.commit([
    { type: 'check', key: 'a', ifVersion: entry?.version, ifAbsent: !entry },
    { type: 'increment', sublevel, key: ['ada'], by: 2, max: 10, ttlMs: 5 },
    { type: 'put', key: 'b', value: { any: 1 }, valueEncoding: 'json' },
    { type: 'put', collection, value: { id: 1, role: 'admin', tags: ['x'] }, ifAbsent: true },
    { type: 'del', collection: anyUsers, key: [2] },
    { type: 'add', queue, data: { to: 'ada' }, delayMs: 5 },
  ]);
  sums[1].toFixed();
  // @ts-expect-error Only an increment has a sum.
  sums[0].toFixed();
  const listed: CommitOperation[] = [{ type: 'del', key: 'a' }];
  listed.push({ type: 'put', collection, value: { id: 1 } });
  const some: (number | undefined)[] = (await db.commit(listed)).sums.slice();
  const mapped = await db.commit(['a'].map((key) => ({ type: 'increment' as const, key })));
  mapped.sums.map((sum) => sum.toFixed());
  // @ts-expect-error The values of this sublevel are numbers.
  await db.commit([{ type: 'put', sublevel, key: ['a'], value: '7' }]);
  // @ts-expect-error The keys of the database are strings.
  await db.commit([{ type: 'increment', key: 7 }]);
  // @ts-expect-error A check has a condition.
  await db.commit([{ type: 'check', key: 'a' }]);
  // @ts-expect-error A user has an id.
  await db.commit([{ type: 'put', collection, value: { role: 'admin' } }]);
  // @ts-expect-error No user has that role.
  await db.commit([{ type: 'put', collection, value: { id: 5, role: 'root' } }]);
  // @ts-expect-error The key is a number.
  await db.commit([{ type: 'del', collection, key: ['1'] }]);
  // @ts-expect-error The address is a string.
  await db.commit([{ type: 'add', queue, data: { to: 1 } }]);
`;

test('a commit ties keys, records and jobs to their targets', () => {
  assert.is(compile({ 'commits.mts': commits }), '');
});

const webApis = `import { open, type Sublevel } from 'themis-engine';
const db = await open('./data');
const files = db.sublevel('files', { valueEncoding: 'buffer' });
export const declared: Sublevel<string, Buffer> = files;
export async function copy(request: Request, bytes: Buffer) {
  await files.put('a', bytes);
  await files.put('a', await request.bytes());
  await files.put('a', await request.arrayBuffer());
  await files.batch([{ type: 'put', key: 'a', value: await request.bytes() }]);
  await files.transaction(async (tx) => tx.put('a', await request.bytes()));
  // @ts-expect-error The values of the database are strings.
  await db.put('a', await request.bytes());
  await crypto.subtle.digest('SHA-256', (await files.values().all())[0]);
  return new Response(await files.get('a'));
}
const heads = db.sublevel<[string, string], Buffer>('heads', { keyEncoding: 'tuple' });
const writes = db.sublevel<[string, number], Buffer>('writes', { keyEncoding: 'tuple' });
for (const level of [heads, writes]) {
  await level.clear({ prefix: ['t1'] });
  await level.count({ prefix: ['t1'] });
  (await level.keys({ prefix: ['t1'] }).all()).map(([thread]) => thread.length);
  (await level.values({ prefix: ['t1'] }).all()).map((bytes) => bytes.length);
  (await level.iterator({ prefix: ['t1'] }).all()).map(([[thread]]) => thread.length);
  // @ts-expect-error Both keys begin with a string.
  await level.clear({ prefix: [1] });
}
// @ts-expect-error A TTL is no string, with or without the types of Temporal.
await db.put('a', 'v', { ttlMs: '1h' });
`;

const temporal = `import { open, typed } from 'themis-engine';
import { openQueue } from 'themis-engine/queue';
const db = await open('./data');
interface Note { id: number; at: Temporal.Instant; vector: Float32Array }
const notes = await db.collection('notes', {
  schema: typed<Note>(), key: ['id'], indexes: { byTime: ['at'] },
});
const [now, hour] = [Temporal.Now.instant(), Temporal.Duration.from('PT1H')];
await notes.by('byTime').page({ gt: [now] });
await notes.put({ id: 1, at: now, vector: new Float32Array(3) }, { ttlMs: hour });
await openQueue(db, 'mail').add({}, { dueMs: now });
// @ts-expect-error The index has instants.
await notes.by('byTime').page({ gt: [new Date()] });
// @ts-expect-error A TTL is no instant.
await db.put('a', 'v', { ttlMs: now });
`;

test("bytes fit the web's APIs, sublevels a loop, and times Temporal", () => {
  assert.is(compile({ 'web.mts': webApis }), '');
  assert.is(compile({ 'temporal.mts': temporal }, '--lib', 'esnext'), '');
});

test.run();
