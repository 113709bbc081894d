/**
 * "Signals" of docs/reference/OPTIONS.md; options.ts has the writing methods with a signal that has
 * fired.
 */
import { getEventListeners, once } from 'node:events';
import * as assert from 'uvu/assert';
import type { SignalOptions, Themis, Transaction } from '../../src/index.ts';
import {
  all,
  asAnother,
  codeOf,
  gate,
  outcome,
  refused,
  type Topic,
  times,
  until,
} from './trial.ts';

const calls: readonly ((db: Themis, key: string, options: SignalOptions) => unknown)[] = [
  (db, key, options) => db.get(key, options),
  (db, key, options) => db.getMany([key], options),
  (db, key, options) => db.has(key, options),
  (db, key, options) => db.hasMany([key], options),
  (db, key, options) => db.getEntry(key, options),
  (db, key, options) => db.stat(key, options),
  (db, key, options) => db.getStream(key, options).toArray(),
  (db, key, options) => db.approximateSize(key, key, options),
  (db, key, options) => db.sublevel(key).get(key, options),
  (db, key, options) => db.sublevel(key).getEntry(key, options),
  (db, key, options) => db.transaction((tx) => tx.get(key), options),
  (db, key, options) => db.transaction((tx) => tx.get(key, options)),
  (db, _, options) => db.health(options),
  (db, _, options) => db.info(options),
  (db, _, options) => db.devices(options),
  (db, _, options) => db.sagas.list(options),
  (db, _, options) => db.transactions.list(options),
];

/** These take long when they run. */
const chores: typeof calls = [
  (db, key, options) => db.getSync(key, options),
  (db, key, options) => db.compactRange(key, key, options),
  (db, key, options) => db.saga(key, null, { id: key, ...options }),
  (db, _, options) => db.watch(options),
  (db, _, options) => db.contents(options),
  (db, _, options) => db.metrics(options),
  (db, _, options) => db.takeSnapshot(options),
  (db, _, options) => db.repair(options),
  (db, _, options) => db.scrub(options),
  (db, _, options) => db.removeDevice(1, options),
];

export const signals: Topic = {
  'a signal that has fired refuses every call': async ({ db, keys: [a] }) => {
    for (const call of [...calls, ...chores]) {
      const code = await outcome(() => call(db, a, { signal: AbortSignal.abort() }));
      assert.is(code, 'THEMIS_ABORTED', `${call}`);
    }
  },

  'a signal ends a stream whose store does not answer': async (trial) => {
    const [a] = trial.keys;
    await trial.db.put(a, 'v');
    const late = await trial.late();
    const release = late.delay(a);
    const stop = new AbortController();
    const stream = late.db.getStream(a, { signal: stop.signal }).pause();
    const failed = once(stream, 'error');
    stream.read();
    await new Promise(setImmediate);
    stop.abort();
    assert.is(codeOf((await failed.finally(release))[0]), 'THEMIS_ABORTED');
  },

  'a signal cancels a web stream that has stalled': async ({ db, keys: [a] }) => {
    const [stop, cancelled] = [new AbortController(), gate()];
    const source = new ReadableStream<Uint8Array>(
      { pull: () => void setImmediate(() => stop.abort()), cancel: cancelled.open },
      { highWaterMark: 0 },
    );
    assert.is(
      await outcome(() => db.putStream(a, source, { signal: stop.signal })),
      'THEMIS_ABORTED',
    );
    await cancelled.opened;
  },

  'a signal ends a putStream whose source has ended': async ({ db, keys: [a] }) => {
    const stop = new AbortController();
    async function* source() {
      yield 'v';
      setImmediate(() => stop.abort());
    }
    const code = await db.putStream(a, source(), { signal: stop.signal }).catch(codeOf);
    // The store may be faster than the signal.
    assert.is(code, stop.signal.aborted ? 'THEMIS_OUTCOME_UNKNOWN' : undefined);
    await until('the write has gone on', () => db.has(a));
  },

  'a signal ends the calls under way, with its reason as the cause': async ({ db, keys: [a] }) => {
    await db.put(a, 'v');
    const stop = new AbortController();
    const errors = calls.map((call) =>
      Promise.resolve(call(db, a, { signal: stop.signal })).then(
        () => null,
        (error) => error,
      ),
    );
    stop.abort('why');
    for (const [at, error] of (await all(errors)).entries()) {
      assert.equal([error?.code, error?.cause], ['THEMIS_ABORTED', 'why'], `${calls[at]}`);
    }
  },

  'calls share one listener of a signal, and leave none': async ({ db, keys: [a], range }) => {
    await db.put(a, 'v');
    const { signal } = new AbortController();
    const listeners = () => getEventListeners(signal, 'abort').length;
    const work = all<unknown>([
      ...calls.map(async (call) => call(db, a, { signal })),
      ...times(20, () => db.put(a, 'v', { signal })),
      db.keys({ ...range, signal }).all(),
    ]);
    assert.is(listeners(), 1);
    await work;
    await until('the listener is removed', () => listeners() === 0);
  },

  'a signal ends a watch, which has the encodings of its call': async ({ db, keys: [a], own }) => {
    const stop = new AbortController();
    const key = Buffer.from(a).toString('hex');
    const encodings = { keyEncoding: 'hex', valueEncoding: 'json' };
    const watch = own(db.watch({ gte: key, lte: key, ...encodings, signal: stop.signal }));
    await db.put(a, '7');
    assert.equal((await watch.next()).value?.changes, [{ type: 'put', key, value: 7 }]);
    const waiting = outcome(watch.next());
    stop.abort();
    assert.equal(
      [await waiting, await outcome(watch.next())],
      times(2, () => 'THEMIS_ABORTED'),
    );
  },

  'an aborted write says whether it was sent': async ({ db, keys: [a, b, c] }) => {
    const stop = new AbortController();
    const { signal } = stop;
    const writes = [
      db.put(a, 'sent', { signal }),
      // Without a signal, a plain store would send it within the call.
      db.put(b, 'first', { ifAbsent: true, signal: new AbortController().signal }),
      db.put(b, 'waits', { signal }),
      db.put(c, 'reads', { ifAbsent: true, signal }),
    ].map((write) =>
      write.then(
        () => 'ok',
        ({ code }) => code,
      ),
    );
    stop.abort();
    const codes = ['THEMIS_OUTCOME_UNKNOWN', 'ok', 'THEMIS_ABORTED', 'THEMIS_ABORTED'];
    assert.equal(await all(writes), codes);
    // These come after the writes above.
    await refused('THEMIS_VERSION_CONFLICT', db.del(b, { ifAbsent: true }));
    await db.del(c, { ifAbsent: true });
    assert.is(await db.get(b), 'first');
  },

  'a signal in a run after a refused commit says that nothing is written': async ({
    db,
    keys: [a, b],
  }) => {
    const stop = new AbortController();
    let runs = 0;
    const work = async (tx: Transaction) => {
      await tx.put(b, `${await tx.get(a)}`);
      if (++runs === 1) await asAnother(() => db.put(a, 'between'));
      else stop.abort();
    };
    const code = await db.transaction(work, { signal: stop.signal }).catch(codeOf);
    assert.equal([code, await db.has(b)], ['THEMIS_ABORTED', false]);
  },

  'a signal ends a transaction whose callback waits, and nothing is written': async ({
    db,
    keys: [a],
  }) => {
    const stop = new AbortController();
    const [rest, ended] = [gate(), gate()];
    const work = db.transaction(
      async (tx) => {
        await tx.put(a, 'v');
        stop.abort();
        await rest.opened;
        ended.open();
      },
      { signal: stop.signal },
    );
    await refused('THEMIS_ABORTED', work);
    rest.open();
    await ended.opened;
    await db.put(a, 'later', { ifAbsent: true });
  },
};
