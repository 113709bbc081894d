/** docs/reference/GUARANTEES.md: each call has its arguments as they were when it was made. */
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import type { Themis, Transaction } from '../../src/index.ts';
import { steady } from './forms.ts';
import {
  all,
  chunks,
  codeOf,
  hourMs,
  isOfLostLeader,
  large,
  marked,
  type Topic,
  take,
  wrong,
} from './trial.ts';

/** Overwrites bytes, arrays and plain objects at every depth. */
function spoil(argument: unknown): void {
  if (argument instanceof Uint8Array) argument.fill('?'.charCodeAt(0));
  if (typeof argument !== 'object' || argument === null) return;
  if (!Array.isArray(argument) && Object.getPrototypeOf(argument) !== Object.prototype) return;
  for (const [name, value] of Object.entries(argument)) {
    spoil(value);
    Reflect.set(argument, name, '?');
  }
}

/** Calls a method, and overwrites all its arguments as soon as it has returned. */
export function call<T = Promise<unknown>>(target: object, method: string, ...args: unknown[]): T {
  const result = Reflect.get(target, method).apply(target, args);
  spoil(args);
  return result;
}

/** Each member makes a new argument. The key has the value `old`. */
interface Given {
  readonly db: Themis;
  key(): unknown;
  value(): Buffer;
  options(more?: object): object;
  fence(): object;
}

/** A call on a level or a transaction, its result, and the value that it leaves. */
type Row = readonly [(on: object, given: Given) => Promise<unknown>, string, string?];

const append = (value: unknown) => `${value}+`;
const entryValue = (entry: unknown) => (entry as { value: unknown } | undefined)?.value;
const only = ({ key, options }: Given) => options({ gte: key(), lte: key() });
const scanned = (on: object, method: string, g: Given) =>
  call<{ all(): Promise<unknown[]> }>(on, method, only(g)).all();
const puts = ({ key, value }: Given) => [{ type: 'put', key: key(), value: value() }];
const fenced = (g: Given) => g.options({ lease: g.fence() });

const ofBoth: Record<string, Row> = {
  get: [(on, g) => call(on, 'get', g.key(), g.options()), 'old'],
  getMany: [(on, g) => call(on, 'getMany', [g.key()], g.options()), 'old'],
  has: [(on, g) => call(on, 'has', g.key(), g.options()), 'true'],
  getEntry: [(on, g) => call(on, 'getEntry', g.key(), g.options()).then(entryValue), 'old'],
  version: [
    async (on, g) => Object(await call(on, 'getEntry', g.key(), g.options())).version > 0,
    'true',
  ],
  iterator: [async (on, g) => (await scanned(on, 'iterator', g)).length, '1'],
  keys: [async (on, g) => (await scanned(on, 'keys', g)).length, '1'],
  values: [(on, g) => scanned(on, 'values', g), 'old'],
  put: [(on, g) => call(on, 'put', g.key(), g.value(), g.options({ ttlMs: hourMs })), '', 'new'],
  'fenced put': [(on, g) => call(on, 'put', g.key(), g.value(), fenced(g)), '', 'new'],
  del: [(on, g) => call(on, 'del', g.key(), g.options()), '', ''],
  batch: [(on, g) => call(on, 'batch', puts(g), fenced(g)), '', 'new'],
  update: [(on, g) => call(on, 'update', g.key(), append, fenced(g)), 'old+', 'old+'],
};

const ofLevels: Record<string, Row> = {
  hasMany: [(on, g) => call(on, 'hasMany', [g.key()], g.options()), 'true'],
  clear: [(on, g) => call(on, 'clear', only(g)), '', ''],
  stat: [async (on, g) => (await call(on, 'stat', g.key(), g.options())) !== undefined, 'true'],
  getStream: [(on, g) => text(call(on, 'getStream', g.key(), g.options({ start: 1 }))), 'ld'],
  putStream: [
    (on, g) => call(on, 'putStream', g.key(), chunks('new'), g.options({ ttlMs: hourMs })),
    '',
    'new',
  ],
  'chained batch': [
    (on, g) => call(call(call(on, 'batch'), 'put', g.key(), g.value(), fenced(g)), 'write', {}),
    '',
    'new',
  ],
  'fenced chained batch': [
    (on, g) => {
      const batch = call<object>(call(on, 'batch'), 'del', g.key(), g.options());
      return call(batch, 'write', { lease: g.fence() });
    },
    '',
    '',
  ],
};

/** Makes the call of a row in one of the places that have its method. */
type Place = (level: Themis, given: Given, row: Row[0]) => Promise<unknown>;

const inTransaction =
  (before: (tx: object, given: Given) => unknown): Place =>
  (level, given, row) =>
    call(
      given.db,
      'transaction',
      (outer: Transaction) => {
        const tx = outer.in(level);
        before(tx, given);
        return row(tx, given);
      },
      { lease: given.fence() },
    );

const places: Record<string, readonly [Place, Record<string, Row>]> = {
  level: [(level, given, row) => row(level, given), { ...ofBoth, ...ofLevels }],
  'level, behind a conditional write': [
    async (level, given, row) => {
      // It is refused, because an update might commit before it.
      const before = level.put(wrong(given.key()), 'no', given.options({ ifVersion: 2 ** 50 }));
      return (await all([before.catch(codeOf), row(level, given)]))[1];
    },
    { ...ofBoth, ...ofLevels },
  ],
  tx: [inTransaction(() => undefined), ofBoth],
  'tx, behind an update': [
    inTransaction((tx, { key, options }) =>
      (tx as Transaction).update(wrong(key()), () => setImmediate(undefined), options()),
    ),
    ofBoth,
  ],
};

/** The calls of one place whose result or effect is not that of their arguments. */
async function failuresIn(level: Themis, given: Given, [place, rows]: (typeof places)[string]) {
  const failures: string[] = [];
  let value = '';
  for (const [name, [row, result, left = 'old']] of Object.entries(rows)) {
    if (value !== 'old') await level.put(wrong(given.key()), 'old', given.options());
    const got = await place(level, given, row).catch((error: unknown) => {
      if (isOfLostLeader(error)) throw error;
      return codeOf(error);
    });
    value = (await level.get(wrong(given.key()), given.options())) ?? '';
    if (`${got ?? ''}` !== result || value !== left) failures.push(name);
  }
  return failures;
}

export const ownArguments: Topic = {
  'keys, values, bounds, operations and options may be overwritten after the call': marked(
    { forms: steady },
    async ({ db, prefix }) => {
      const lease = await db.lease(prefix, { ttlMs: hourMs });
      const sublevel = db.sublevel(prefix);
      await sublevel.open();
      const givenIn = (keyEncoding: string, key: () => unknown): Given => ({
        db,
        key,
        value: () => Buffer.from('new'),
        options: (more) => ({ keyEncoding, ...more }),
        fence: () => ({ name: lease.name, token: lease.token }),
      });
      const checks = Object.entries(places).map(async ([where, place]) => {
        const bytes = givenIn('buffer', () => Buffer.from(prefix + where));
        const json = givenIn('json', () => ['user', { where }]);
        const failures = [failuresIn(db, bytes, place), failuresIn(wrong(sublevel), json, place)];
        assert.equal(await all(failures), [[], []], where);
      });
      await all(checks).finally(() => lease.release());
    },
  ),

  'so may those of watches, leases, sagas and repairs': async ({ db, prefix, own }) => {
    const [gte, lte] = [Buffer.from(prefix), Buffer.from(prefix)];
    const watch = own(
      call<ReturnType<Themis['watch']>>(db, 'watch', { gte, lte, keyEncoding: 'buffer' }),
    );
    await watch.started();
    await db.put(prefix, large);
    assert.is((await take(watch, 1)).length, 1);
    await call(db, 'repair', { key: Buffer.from(prefix), keyEncoding: 'buffer' });

    const options = { ttlMs: hourMs, holder: 'me' };
    const lease = await call<ReturnType<Themis['lease']>>(db, 'lease', prefix, options);
    const { ttlMs, holder } = (await db.leases.get(prefix)) ?? {};
    await lease.release();
    assert.equal([ttlMs, holder], [hourMs, 'me']);

    const run = ({ input }: { input: unknown }) => input;
    call(db, 'registerSaga', prefix, { steps: [{ name: 'echo', run }] });
    assert.equal(await call(db, 'saga', prefix, { n: [1] }, { id: prefix }), { echo: { n: [1] } });
    assert.is((await db.sagas.get(prefix))?.id, prefix);
  },
};
