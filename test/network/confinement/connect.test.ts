/** Confined clients of `connect`: all works inside, and nothing outside is shown or changed. */
// real-time: nodes on sockets, with TLS
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Themis } from '../../../src/index.ts';
import { isThemisError, type ThemisError } from '../../../src/runtime/base/index.ts';
import { eventually } from '../../deploy/eventually.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { TwoApplications } from './two-applications.ts';

const cluster = new TwoApplications();
let admin: Themis;
let shop: Themis;
/** Neighbours of the sublevel `shop` in the order of keys. */
const outside = ['!shop', '!shop"', '!shop-2!a', '!shoo!a', '!blog!a', 'shop'];

async function refusalOf(call: Promise<unknown>): Promise<ThemisError> {
  const error = await call.then(
    () => null,
    (thrown: unknown) => thrown,
  );
  assert.ok(isThemisError(error, 'THEMIS_PERMISSION_DENIED'), `It ended with ${error}`);
  assert.equal((error as ThemisError).hints.sublevels, ['catalog', 'shop'], `${error}`);
  return error as ThemisError;
}

test.before(async () => {
  await cluster.start();
  [admin, shop] = [await cluster.connect('admin'), await cluster.connect('shop')];
  await admin.batch(outside.map((key) => ({ type: 'put', key, value: 'secret' })));
  await admin.sublevel('catalog').put('pen', '3');
});
test.after(() => cluster.stop());

test('reads, writes, scans, snapshots and clear stay inside the sublevel', async () => {
  const own = shop.sublevel('shop');
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  await own.batch(keys.map((key) => ({ type: 'put', key, value: key })));
  await own.sublevel('nested').put('g', 'g', { ttlMs: 60_000 });
  assert.equal(await own.getMany(keys), keys);
  assert.is(await own.get('a'), 'a');
  const snapshot = own.snapshot();
  assert.equal(await own.keys({ snapshot }).all(), ['!nested!g', ...keys]);
  await snapshot.close();
  assert.equal(await own.values({ reverse: true, limit: 2 }).all(), ['f', 'e']);
  assert.is(await own.count(), 7);
  assert.type(await own.approximateSize({}), 'number');
  await own.compactRange({});
  await own.clear({ limit: 1, reverse: true });
  await own.clear();
  assert.equal(await own.keys().all(), []);
  assert.equal(await admin.getMany(outside), Array(outside.length).fill('secret'));
});

test('conditional writes and increments stay inside the sublevel', async () => {
  const own = shop.sublevel('shop');
  const version = await own.putVersioned('count', '1', { ifAbsent: true });
  await own.put('count', '2', { ifVersion: version });
  assert.is(await own.increment('count'), 3);
  await own.del('count');
  await refusalOf(shop.put('!blog!a', 'mine', { ifAbsent: true }));
  await refusalOf(shop.sublevel('catalog').increment('pen'));
});

test('a refusal names the sublevels, and is in the audit log', async () => {
  for (const key of outside) {
    await refusalOf(shop.get(key));
    await refusalOf(shop.put(key, 'mine'));
  }
  const { message } = await refusalOf(shop.sublevel('catalog').del('pen'));
  assert.match(message, 'confined to the sublevels catalog (read), shop (read, write)');
  assert.match(message, 'It lacks the role write there');
  await refusalOf(shop.keys().all());
  await refusalOf(shop.clear());
  await refusalOf(shop.events());
  await refusalOf(shop.lease('nightly'));
  await refusalOf(shop.batch(['!shop!a', '!blog!a'].map((key) => ({ type: 'del', key }))));
  await shop.put('!shop!after', 'a refusal');
  await eventually(() => {
    const isAudited = cluster.audited().some(({ who, what, outcome }) => {
      const isWrite = what.endsWith('/writeInSession');
      return who === 'client shop of shop' && isWrite && outcome === 'PERMISSION_DENIED';
    });
    assert.ok(isAudited);
  });
});

test('each call on the whole store is refused, with the sublevels', async () => {
  await refusalOf(shop.traffic());
  await refusalOf(shop.contents());
  await refusalOf(shop.takeSnapshot());
  await refusalOf(shop.repair());
  await refusalOf(shop.compactRange({ history: 'drop' }));
  await refusalOf(shop.backup(join(temporaryFolder(), 'backup')));
});

test('a transaction may read a sublevel that it may not write, under a lease', async () => {
  const [own, catalog] = [shop.sublevel('shop'), shop.sublevel('catalog')];
  const foreign = await admin.lease('!blog!{!shop!}');
  const lease = await shop.lease('!shop!nightly');
  await shop.transaction(
    async (tx) => {
      const price = await tx.in(catalog).get('pen');
      await tx.in(own).keys().all();
      for (const key of ['p', 'q', 'r', 's']) tx.in(own).put(key, `${price}`);
    },
    { lease },
  );
  assert.is(await own.get('s'), '3');
  assert.equal(
    (await shop.leases.list()).map(({ name }) => name),
    ['!shop!nightly'],
  );
  await refusalOf(own.put('a', 'fenced', { lease: { name: foreign.name, token: foreign.token } }));
  await Promise.all([lease.release(), foreign.release()]);
});

test('a watch has only the changes inside', async () => {
  const since = shop.snapshot();
  const watch = shop.sublevel('shop').watch({ since });
  const keys = ['!shop"', '!shop!watched'];
  for (const key of keys) await admin.put(key, 'secret', { ttlMs: key === keys[0] ? 3e6 : 1 });
  const seen: string[] = [];
  for await (const { changes } of watch) {
    seen.push(...changes.map(({ type, key }) => `${type} ${key}`));
    if (seen.length >= 2) break;
  }
  assert.equal(seen, ['put watched', 'del watched']);
  await since.close();
});

test('large values are written, and read at any node, also at a snapshot', async () => {
  const own = shop.sublevel<string, Buffer>('shop', { valueEncoding: 'buffer' });
  const value = randomBytes(3 * 2 ** 20);
  await own.putStream(
    'large',
    (async function* () {
      yield value;
    })(),
  );
  const snapshot = own.snapshot();
  assert.ok(await own.has('large', { snapshot }));
  assert.ok(value.equals(Buffer.concat(await own.getStream('large').toArray())));
  await own.put('large', Buffer.from('small'));
  const [read] = await own.values({ gte: 'large', lte: 'large', snapshot }).all();
  assert.ok(read?.equals(value));
  await snapshot.close();
});

test('health and the list of transactions need no more', async () => {
  assert.is((await shop.health()).nodes.length, 3);
  assert.is((await shop.health()).groups.length, 4);
  assert.equal([...(await shop.transactions.list())], []);
});

test.run();
