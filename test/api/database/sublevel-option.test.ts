/**
 * The option `sublevel`: where it stores what, and how an operator finds it. The contract suite
 * shows that a database with it keeps every promise.
 */
import { text } from 'node:stream/consumers';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restore, type Themis } from '../../../src/index.ts';
import { openQueue } from '../../../src/modules/queue/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { openNew } from '../../promises/forms.ts';
import { Machine } from '../../tools/cli/in-process.ts';

/** Leaves the saga `order-17` unfinished, with this input. */
async function beginSaga(db: Themis, input: string): Promise<void> {
  await new Promise<void>((begun) => {
    const run = () => new Promise<never>(() => begun());
    db.registerSaga('order', { steps: [{ name: 'ship', run }] });
    db.saga('order', input, { id: 'order-17' }).catch(codeOf);
  });
}

/** Uses every kind of data, with the same names whatever the owner. */
async function settle(db: Themis, owner: string): Promise<void> {
  await db.put('title', owner);
  const users = await db.collection('users', { key: ['id'], indexes: { byOwner: ['owner'] } });
  await users.put({ id: 'ada', owner });
  await openQueue(db, 'mails').add(owner, { id: 'first' });
  await beginSaga(db, owner);
}

async function machineOf(...sublevels: (string | undefined)[]): Promise<Machine> {
  const machine = new Machine();
  for (const sublevel of sublevels) {
    await machine.use((db) => settle(db, sublevel ?? 'root'), { sublevel });
  }
  return machine;
}

const storedKeys = (db: Themis) => db.keys({ keyEncoding: 'hex' }).all();

test('a sublevel has the keys of a whole database behind its prefix, and its sagas', async () => {
  const alone = await (await machineOf(undefined)).use((db) => db.count());
  const machine = await machineOf('shop');
  const own = await machine.use(storedKeys, { sublevel: 'shop' });
  const prefix = Buffer.from('!shop!').toString('hex');
  const saga = `${'ff'.repeat(16)}${Buffer.from('saga/open/{order-17}').toString('hex')}`;
  assert.is(own.length, alone);
  assert.equal(
    await machine.use(storedKeys),
    [...own, saga].map((key) => prefix + key),
  );
  await machine.use((db) => db.put('!', 'of a neighbour'));
  await machine.use((db) => db.clear(), { sublevel: 'shop' });
  assert.equal(await machine.use(storedKeys), ['21', prefix + saga]);
});

test('commands with --sublevel act as that application', async () => {
  const machine = await machineOf(undefined, 'shop', 'shop/eu', 'shop2');
  for (const sublevel of ['shop', 'shop/eu', 'shop2']) {
    const printed = async (line: string) => {
      const { out, err } = await machine.run([
        ...line.split(' '),
        '--dir=d',
        '--sublevel',
        sublevel,
      ]);
      return out + err;
    };
    assert.is(await printed('get title'), sublevel);
    assert.match(await printed('collection get users ada'), `"${sublevel}"`);
    assert.match(await printed('queue show mails first'), `"${sublevel}"`);
    assert.match(await printed('queue list'), /mails +1 /);
    assert.match(await printed('saga show order-17'), `"${sublevel}"`);
    assert.match(await printed('saga list'), /\norder-17 /);
  }
});

test('an export of one sublevel is imported into another', async () => {
  const machine = await machineOf('shop', 'shop2');
  const { out } = await machine.run(['export', '--dir=d', '--sublevel=shop']);
  machine.write('/work/shop.jsonl', out);
  const imported = await machine.run(['import', 'shop.jsonl', '--dir=d', '--sublevel=copy']);
  assert.is(imported.exit, 0, imported.err);
  const entries = (sublevel: string) =>
    machine.use((db) => db.iterator({ keyEncoding: 'hex', valueEncoding: 'hex' }).all(), {
      sublevel,
    });
  assert.equal(await entries('copy'), await entries('shop'));
});

test('an operator lists and resumes the sagas of all sublevels', async () => {
  const machine = await machineOf(undefined, 'shop', 'shop/eu', 'shop2', 'z');
  const odd = ['!', '!!', '!a', '!a b', '!a"', '!aä', '!ä', '!~ä', '!shop', '!shop"', '!y/!'];
  await machine.use((db) => db.batch(odd.map((key) => ({ type: 'put', key, value: '' }))));
  // Other steps park the saga.
  const park = async (db: Themis) => {
    db.registerSaga('order', { steps: [{ name: 'send', run: () => null }] });
    assert.is(
      await db.saga('order', 'shop/eu', { id: 'order-17' }).catch(codeOf),
      'THEMIS_SAGA_PARKED',
    );
  };
  await machine.use(park, { sublevel: 'shop/eu' });
  const listed = async () => {
    const { out } = await machine.run(['saga', 'list', '--dir=d', '--json']);
    return JSON.parse(out).map((one: Record<string, string>) => `${one['id']} ${one['state']}`);
  };
  const running = ['', '!shop!', '!shop2!', '!z!'].map((prefix) => `${prefix}order-17 running`);
  assert.equal(await listed(), [...running, '!shop!!eu!order-17 parked']);
  const shown = await machine.run(['saga', 'show', '!shop2!order-17', '--dir=d']);
  assert.match(shown.out, '"shop2"');
  assert.is((await machine.run(['saga', 'resume', '!shop!!eu!order-17', '--dir=d'])).exit, 0);
  assert.equal(await listed(), [...running, '!shop!!eu!order-17 running']);
  const own = await machine.use((db) => db.sagas.list());
  assert.equal(
    own.map(({ id }) => id),
    ['order-17'],
  );
});

test('errors have short names, and the prefix counts toward the longest key', async () => {
  await new Machine().use(
    async (db) => {
      await db.put('taken', 'v');
      const lease = await db.lease('nightly');
      const calls = [
        () => db.put('taken', 'v', { ifAbsent: true }),
        () => text(db.getStream('absent')),
        () => db.lease('nightly', { waitMs: 0 }),
        () => lease.release().then(() => db.put('a', 'v', { lease })),
      ];
      for (const call of calls) {
        const message = await call().then(String, String);
        assert.match(message, /taken|absent|nightly/);
        assert.not.match(message, 'shop');
      }
      const long = 'k'.repeat(limits.keyBytesMax - '!shop!'.length);
      await db.put(long, 'v');
      const writes = [
        db.put(`${long}k`, 'v'),
        db.put(`${long}k`, 'v', { ifAbsent: true }),
        db.increment(`${long}k`),
        db.transaction((tx) => tx.put(`${long}k`, 'v')),
      ];
      const codes = await Promise.all(writes.map((write) => write.catch(codeOf)));
      assert.equal([...new Set(codes)], ['THEMIS_KEY_TOO_LARGE']);
    },
    { sublevel: 'shop' },
  );
});

test('a backup has the whole store, with the sagas of its sublevels', async () => {
  const [folder, backup, restored] = [temporaryFolder(), temporaryFolder(), temporaryFolder()];
  for (const sublevel of ['blog', 'shop']) {
    await using db = await openNew('plain', { sublevel }, folder);
    await settle(db, sublevel);
    if (sublevel === 'shop') await db.backup(backup);
  }
  await restore(backup, restored);
  await using whole = await open(restored);
  const sagas = await whole.sagas.list({ sublevels: true });
  assert.equal(
    sagas.map(({ id, input }) => `${id} ${input}`),
    ['!blog!order-17 blog', '!shop!order-17 shop'],
  );
});

test.run();
