/** Applications with confined certificates and their operator, as docs/learn/APPLICATIONS.md has them. */
// real-time: a node serves TLS on a real socket, and commands are processes
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type RunningNode, restore, startNode, type Themis } from '../../../src/index.ts';
import { openQueue } from '../../../src/modules/queue/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { program } from '../../tools/cli/spawn-cli.ts';

const folder = temporaryFolder();
let node: RunningNode;
const opened: Themis[] = [];

/** Resolves with what the command prints, also if it fails. */
async function themis(line: string): Promise<string> {
  const words = [program, ...line.split(' ')];
  const ran = promisify(execFile)(process.execPath, words, { cwd: folder });
  const { stdout, stderr } = await ran.catch((failure: Awaited<typeof ran>) => failure);
  return stdout + stderr;
}

const as = (client: string, line: string) =>
  themis(`${line} --endpoints ${node.address} --certs ${client}`);

async function clientOf(client: string, sublevel?: string): Promise<Themis> {
  const db = await connect<string, string>(node.address, {
    certificates: join(folder, client),
    sublevel,
  });
  opened.push(db);
  return db;
}

/** Uses every kind of data, with the same names whatever the owner. */
async function settle(db: Themis, owner: string): Promise<void> {
  await db.put('title', owner);
  const users = await db.collection('users', { key: ['id'], indexes: { byOwner: ['owner'] } });
  await users.put({ id: 'ada', owner });
  await openQueue(db, 'mails').add(owner, { id: 'first' });
  await db.lease('nightly', { holder: owner, waitMs: 0, ttlMs: 600_000 });
  await new Promise<void>((begun) => {
    const run = () => new Promise<never>(() => begun());
    db.registerSaga('order', { steps: [{ name: 'ship', run, timeoutMs: 600_000 }] });
    db.saga('order', owner, { id: 'order-17' }).catch(codeOf);
  });
}

test('a shop and a catalog start on one node', async () => {
  await themis('cert init');
  await themis('cert issue client shop --sublevel shop=read+write,catalog=read --out shop');
  await themis('cert issue client catalog --roles read,write --sublevel catalog --out catalog');
  const place = { directory: join(folder, 'node'), listen: '127.0.0.1:0' };
  node = await startNode({ ...place, certificates: join(folder, 'certs'), shards: 2 });
  await node.whenReady();
  for (const name of ['shop', 'catalog']) await settle(await clientOf(name, name), name);
});

test('a client that forgets the option is refused, and is advised to give it', async () => {
  const db = await clientOf('shop');
  const calls = [
    () => db.get('title'),
    () => db.put('title', 'v'),
    () => db.keys().all(),
    () => db.update('title', () => 'v'),
    () => db.lease('nightly'),
    () => db.collection('users', { key: ['id'] }),
    () => openQueue(db, 'mails').add(1),
    () => db.sagas.list(),
    () => db.watch().next(),
  ];
  for (const call of calls) {
    const error = await call().catch((thrown: unknown) => thrown);
    assert.is(codeOf(error), 'THEMIS_PERMISSION_DENIED', `${call}`);
    assert.match(String(error), /sublevel: 'catalog'|sublevel: 'shop'/, `${call}: ${error}`);
  }
  assert.match(await as('catalog', 'get title'), '--sublevel catalog');
});

test('each sublevel of a client has its own roles', async () => {
  const catalog = await clientOf('shop', 'catalog');
  const users = await catalog.collection('users', { key: ['id'], indexes: { byOwner: ['owner'] } });
  const { records } = await users.by('byOwner').page();
  assert.equal(records, [{ id: 'ada', owner: 'catalog' }]);
  assert.is((await catalog.getEntry('title'))?.value, 'catalog');
  assert.is(await catalog.put('title', 'v').catch(codeOf), 'THEMIS_PERMISSION_DENIED');
  const db = await clientOf('shop');
  await db.transaction(async (tx) => {
    const title = await tx.in(db.sublevel('catalog')).get('title');
    await tx.in(db.sublevel('shop')).put('copied', `${title}`);
  });
  assert.is(await (await clientOf('shop', 'shop')).get('copied'), 'catalog');
});

test("an application's owner uses the commands with its certificate", async () => {
  const printed = (line: string) => as('catalog', `${line} --sublevel catalog`);
  await printed('put price 7');
  assert.match(await printed('scan --prefix p'), /price\s+7/);
  assert.match(await printed('collection get users ada'), '"catalog"');
  assert.match(await printed('collection list'), /users +collection/);
  assert.match(await printed('queue list'), /mails +1 /);
  assert.match(await printed('saga list'), /^ID.*\norder-17 .*\n$/);
  assert.match(await printed('saga show order-17'), '"catalog"');
  assert.match(await printed('lease list'), /^NAME.*\nnightly +catalog .*\n$/);
  assert.match(await printed('export'), '"price"');
});

test('an operator sees the sagas and leases of all applications', async () => {
  const operator = await clientOf('certs');
  const sagas = await operator.sagas.list({ sublevels: true });
  assert.equal(
    [...sagas.map(({ id }) => id), ...(await operator.leases.list()).map(({ name }) => name)],
    ['!catalog!order-17', '!shop!order-17', '!catalog!nightly', '!shop!nightly'],
  );
  assert.is((await operator.sagas.get('!shop!order-17'))?.input, 'shop');
  assert.is((await (await clientOf('shop', 'shop')).health()).verdict, 'healthy');
});

test('a restore refuses a database with the option', async () => {
  const backup = join(folder, 'backup');
  await (await clientOf('certs')).backup(backup);
  const restored = restore(backup, await clientOf('certs', 'copy'));
  assert.match(await restored.then(String, String), 'open its target without sublevel');
});

test.after(async () => {
  await Promise.all(opened.map((db) => db.close()));
  await node.stop();
});

test.run();
