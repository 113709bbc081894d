/** "Calls" of docs/reference/OBJECTIVES.md: how every method of a database is counted. */
import { text } from 'node:stream/consumers';
import * as assert from 'uvu/assert';
import { Themis } from '../../src/index.ts';
import { steady } from './forms.ts';
import type { Keys } from './keys.ts';
import { chunks, codeOf, failure, large, marked, put, type Topic, until } from './trial.ts';

/** Reads, writes, scans and transactions, as in `rrw`. Nodes count as the store, unless given. */
type Row = [call: (db: Themis, keys: Keys) => unknown, embedded: string, nodes?: string];

const range = ([a]: Keys) => ({ gte: a, lt: `${a}!`, limit: 1 });

/** By method. A put before each row gives the first key a value. */
const rows: Readonly<Record<string, Row>> = {
  get: [(db, [a]) => db.get(a), 'r'],
  getSync: [(db, [a]) => Reflect.get(db.supports, 'getSync') && db.getSync(a), 'r', ''],
  getMany: [(db, [a, b]) => db.getMany([a, b]), 'r', 'rr'],
  has: [(db, [a]) => db.has(a), 'r'],
  hasMany: [(db, [a]) => db.hasMany([a]), 'r'],
  getEntry: [(db, [a]) => db.getEntry(a), 'r'],
  'getEntry of a sublevel': [(db, [a]) => db.sublevel('s').getEntry(a), 'r'],
  stat: [(db, [a]) => db.stat(a), 'r', 'rr'],
  getStream: [(db, [a]) => text(db.getStream(a)), 'r'],
  put: [(db, [a]) => db.put(a, 'v'), 'w'],
  'put with a condition': [(db, [, , c]) => db.put(c, 'v', { ifAbsent: true }), 'w', 't'],
  putVersioned: [(db, [a]) => db.putVersioned(a, 'v'), 'w', 't'],
  batchVersioned: [(db, [a]) => db.batchVersioned([put(a)]), 'w', 't'],
  del: [(db, [a]) => db.del(a), 'w'],
  batch: [(db, [a]) => db.batch().put(a, 'v').write(), 'w'],
  'batch over shards': [(db, [a, b]) => db.batch([put(a), put(b)]), 'w', 't'],
  putStream: [(db, [a]) => db.putStream(a, chunks('v')), 'w'],
  'putStream of a large value': [(db, [a]) => db.putStream(a, chunks(large)), 'w'],
  clear: [(db, [a]) => db.clear({ gte: a, lt: `${a}!` }), 'w', 'wwww'],
  iterator: [(db, keys) => db.iterator(range(keys)).all(), 's', 's+'],
  keys: [(db, keys) => db.keys(range(keys)).all(), 's', 's+'],
  values: [(db, keys) => db.values(range(keys)).all(), 's', 's+'],
  count: [(db, keys) => db.count(range(keys)), 's', 's+'],
  transaction: [(db, [a]) => db.transaction((tx) => tx.put(a, 'v')), 't'],
  'transaction that only reads': [(db, [a]) => db.transaction((tx) => tx.get(a)), 't', 'r'],
  update: [(db, [a]) => db.update(a, () => 'w'), 't', 'rt'],
  increment: [(db, [a]) => db.increment(`${a}+`), 'w'],
  commit: [(db, [a]) => db.commit([put(a)]), 't'],
};

/** The owner of a shared store counts as a plain store does, except for these. */
const byOwner: Readonly<Record<string, string>> = {
  getSync: '',
  getEntry: 't',
  stat: 't',
  'getEntry of a sublevel': 't',
  'put with a condition': 't',
  putVersioned: 't',
  increment: '[wt]',
  batchVersioned: 't',
  ...Object.fromEntries(['iterator', 'keys', 'values', 'count'].map((name) => [name, 's+'])),
};

/** They read or write no keys of the caller, or do so by the calls above. */
const others = `
  open close sublevel snapshot watch lease saga registerSaga attachResource detachResource defer
  deferAsync prefixKey keyEncoding valueEncoding approximateSize compactRange contents devices
  addDevice replaceDevice removeDevice repair scrub takeSnapshot backup health events info metrics
  slo usage traffic capacity collection dropCollection outside constructor`;

async function counts(db: Themis): Promise<[letter: string, calls: number][]> {
  const { latency_slos } = await db.slo();
  return latency_slos.map(({ query_type, calls }) => [query_type.charAt(0), calls]);
}

export const counted: Topic = {
  'every method is counted by its kind': marked({ forms: steady }, async ({ db, keys, site }) => {
    const wrong: string[] = [];
    let before = new Map(await counts(db));
    for (const [name, [call, embedded, nodes = embedded]] of Object.entries(rows)) {
      await db.put(keys[0], 'v');
      await call(db, keys);
      const after = await counts(db);
      const added = after.map(([kind, calls]) => {
        return kind.repeat(calls - (before.get(kind) ?? 0) - (kind === 'w' ? 1 : 0));
      });
      before = new Map(after);
      const here = site.access.kind === 'shared' ? (byOwner[name] ?? embedded) : embedded;
      const meant = new RegExp(`^${site.nodes === null ? here : nodes}$`);
      if (!meant.test(added.join(''))) wrong.push(`${name}: ${added.join('')}`);
    }
    assert.equal(wrong, []);
  }),

  'an error of a callback is no failure of the store': marked({ forms: steady }, async ({ db }) => {
    const before = (await db.slo()).failed_calls;
    const other = failure('THEMIS_UNAVAILABLE');
    assert.is(
      await db.transaction(() => Promise.reject(other)).catch(codeOf),
      'THEMIS_UNAVAILABLE',
    );
    assert.is((await db.slo()).failed_calls, before);
  }),

  'a signal that ends a sent write is no failure': marked({ forms: steady }, async (trial) => {
    const { db, keys } = trial;
    const before = (await db.slo()).failed_calls;
    const stop = new AbortController();
    const written = db.put(keys[0], 'v', { signal: stop.signal });
    stop.abort();
    assert.is(await written.catch(codeOf), 'THEMIS_OUTCOME_UNKNOWN');
    await until('the write has gone on', () => db.has(keys[0]));
    assert.is((await db.slo()).failed_calls, before);
  }),

  'traffic names a busy key as text, and its client': marked({ forms: steady }, async (trial) => {
    const { db, keys, site } = trial;
    const key = `${keys[0]}\u001b`;
    await db.put(key, 'v');
    // Earlier tests have had busy keys, too.
    const find = async () => (await db.traffic()).keys.find((one) => one.key === `${keys[0]}\\x1b`);
    let rounds = 0;
    do await Promise.all(Array.from({ length: 50 }, () => db.get(key)));
    while ((await find()) === undefined && ++rounds < 200);
    assert.ok(((await find())?.readsPerSecond ?? 0) > 0);
    const { nodes, clients } = await db.traffic();
    assert.ok(
      nodes.some(({ syncMs }) => syncMs !== null),
      'the sync of the put is measured',
    );
    const hasClient = clients.some(({ client }) => /127\.0\.0\.1\)?$/.test(client));
    assert.is(hasClient, site.nodes !== null, JSON.stringify(clients));
  }),

  'the table has every method': marked({ forms: ['plain'] }, async () => {
    const known = new Set([...Object.keys(rows), ...others.split(/\s+/)]);
    let level: object = Themis.prototype;
    for (; !Object.hasOwn(level, 'emit'); level = Object.getPrototypeOf(level)) {
      const methods = Object.entries(Object.getOwnPropertyDescriptors(level)).filter(
        ([name, { value }]) => typeof value === 'function' && !name.startsWith('_'),
      );
      assert.equal(
        methods.map(([name]) => name).filter((name) => !known.has(name)),
        [],
      );
    }
  }),
};
