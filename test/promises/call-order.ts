/** docs/reference/TRANSACTIONS.md: calls on `tx` that are not awaited one by one. */
import { setImmediate } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import type { SublevelOf, Transaction } from '../../src/index.ts';
import {
  all,
  hourMs,
  leaveRunning,
  outcome,
  put,
  refused,
  type Topic,
  times,
  wrong,
} from './trial.ts';

const append = (value = '') => `${value}+`;
const appendLater = (value = '') => setImmediate(`${value}+`);

export const callOrder: Topic = {
  'updates of one key build on each other': async ({ db, keys: [a] }) => {
    const changes = [append, appendLater, append];
    const results = await db.transaction((tx) => all(changes.map((one) => tx.update(a, one))));
    assert.equal([results, await db.get(a)], [['+', '++', '+++'], '+++']);
  },

  'later writes and conditions follow an update': async ({ db, keys: [a, b, c] }) => {
    await db.transaction((tx) => {
      for (const key of [a, b, c]) void tx.update(key, appendLater);
      void tx.del(a);
      void tx.batch([b, c].map((key) => ({ type: 'put', key, value: 'put' })));
      void tx.update(c, append);
    });
    assert.equal(await db.getMany([a, b, c]), [undefined, 'put', 'put+']);
    const work = db.transaction((tx) =>
      all<unknown>([tx.update(a, append), tx.put(a, 'v', { ifAbsent: true })]),
    );
    await refused('THEMIS_VERSION_CONFLICT', work);
  },

  'a read sees the updates before it, and no write after it': async ({ db, prefix }) => {
    const level = db.sublevel(prefix);
    await level.open();
    const seen = await db.transaction((outer) => {
      const tx = outer.in(level);
      void tx.update('a', appendLater);
      const reads = [
        tx.get('a'),
        tx.getMany(['a', 'b']),
        tx.has('a'),
        tx.getEntry('a').then((entry) => entry?.value),
        tx.iterator().all(),
      ];
      void tx.del('a');
      void tx.put('b', 'v');
      return all<unknown>(reads);
    });
    assert.equal(seen, ['+', ['+', undefined], true, '+', [['a', '+']]]);
  },

  'nor does a read of a new sublevel, at any depth': async ({ db, prefix }) => {
    type Tx = Transaction<string, string>;
    const reads = [
      (tx: Tx) => tx.get('a'),
      (tx: Tx) => tx.getMany(['a']).then(([value]) => value),
      (tx: Tx) => tx.has('a').then((has) => has && 'v'),
      (tx: Tx) => tx.getEntry('a').then((entry) => entry?.value),
      (tx: Tx) => tx.values().all().then(String),
    ];
    for (const read of reads) {
      for (const level of [() => db.sublevel(prefix), () => db.sublevel(prefix).sublevel('in')]) {
        const [, seen] = await db.transaction((outer) => {
          const tx = outer.in(level());
          return all<unknown>([tx.put('a', 'v'), read(tx), tx.del('a')]);
        });
        assert.is(seen, 'v', String(read));
      }
    }
  },

  'calls through a new sublevel keep their place among those of other handles': async (trial) => {
    const { db, prefix } = trial;
    const older = db.sublevel([prefix, 'in']);
    await older.open();
    const levels: (() => SublevelOf<unknown, string, string>)[] = [
      () => db.sublevel([prefix, 'in']),
      () => db.sublevel(prefix).sublevel('in'),
      () => db.sublevel([prefix, 'in'], { ttlMs: hourMs }).on('write', () => undefined),
    ];
    // abstract-level takes several microtasks to open a level.
    for (const [level, microtasks] of levels.flatMap((one) =>
      times(4, (at) => [one, at] as const),
    )) {
      const [first, second, third] = [level(), level(), level()];
      for (let left = microtasks; left > 0; left--) await undefined;
      const bytes = Buffer.from('own');
      const calls = [
        first.clear(),
        older.put('kept', 'v'),
        second.batch([put('last', 'first')]),
        older.put('last', 'second'),
        third.put<string, Buffer>('copied', bytes, { valueEncoding: 'buffer' }),
      ];
      bytes.fill('x');
      await all(calls);
      assert.equal(await older.getMany(['kept', 'last', 'copied']), ['v', 'second', 'own']);
    }
  },

  'a chained batch deletes the key of a sibling': async ({ db, prefix }) => {
    const [own, sibling] = [db.sublevel([prefix, 'a']), db.sublevel([prefix, 'b'])];
    await all([own.put('k', 'v'), sibling.put('k', 'v')]);
    await own
      .batch()
      .del('k', { sublevel: wrong<never>(sibling) })
      .write();
    assert.equal([await own.get('k'), await sibling.get('k')], ['v', undefined]);
  },

  'a new sublevel emits its events, and its calls wait for a postopen hook': async (trial) => {
    const seen: string[] = [];
    const [plain, hooked] = [trial.db.sublevel(trial.prefix), trial.db.sublevel(trial.prefix)];
    const written = plain.put('a', 'v');
    for (const event of ['opening', 'open', 'closing']) plain.on(event, () => seen.push(event));
    hooked.hooks.postopen.add(() => setImmediate().then(() => plain.put('b', 'of the hook')));
    const read = hooked.get('b');
    await all([plain.open(), written]);
    assert.equal([[...seen], await read], [['opening', 'open'], 'of the hook']);
    await all([plain.close(), hooked.close()]);
  },

  'the calls of a change are part of its update': async ({ db, range, keys: [a, b, count] }) => {
    await db.transaction((tx) => {
      const toggle = (key: string) =>
        tx.update(key, async (value) => {
          await setImmediate();
          assert.is(await tx.get(key), value);
          await tx.keys(range).all();
          await tx.update(count, appendLater);
          return value === undefined ? 'v' : tx.del(key).then(() => undefined);
        });
      return all([...times(3, () => toggle(a)), ...times(2, () => toggle(b))]);
    });
    assert.equal(await db.getMany([a, b, count]), ['v', undefined, '+++++']);
  },

  'a scan of an update waits for no later update': async ({ db, keys: [a, b, c] }) => {
    await db.put(c, 'v');
    await db.transaction((tx) => {
      // The earlier update scans: the reads of the two keys may be answered in either order.
      const scanned = Promise.withResolvers<string | undefined>();
      const scan = async () => {
        await setImmediate();
        scanned.resolve((await tx.values({ gte: c, lte: c }).all())[0]);
        return scanned.promise;
      };
      return all([tx.update(a, scan), tx.update(b, () => scanned.promise)]);
    });
    assert.equal(await db.getMany([a, b]), ['v', 'v']);
  },

  'a scan behind an endless update ends with its transaction': async ({ db, range, keys }) => {
    let scanned: Promise<unknown> | undefined;
    const failing = db.transaction(async (tx) => {
      leaveRunning(tx.update(keys[0], () => new Promise<string>(() => undefined)));
      scanned = outcome(tx.keys(range).all());
      throw new Error('given up');
    });
    await outcome(failing);
    assert.match(String(await scanned), /^THEMIS_(TRANSACTION_ENDED|ABORTED)$/);
  },

  'writes of hooks keep their place among updates': async ({ db, prefix }) => {
    const level = db.sublevel(prefix);
    level.hooks.prewrite.add(({ key }, batch) => {
      if (key === 'a') batch.add({ type: 'put', key: 'b', value: wrong('hook') });
    });
    await db.transaction((tx) =>
      all<unknown>([tx.in(level).update('b', appendLater), tx.in(level).put('a', 'v')]),
    );
    assert.is(await level.get('b'), 'hook');
  },

  "updates that write each other's keys are refused": async ({ db, keys: [a, b] }) => {
    const work = db.transaction((tx) =>
      all([tx.update(a, () => tx.update(b, append)), tx.update(b, () => tx.update(a, append))]),
    );
    await refused('THEMIS_CONFIG_INVALID', work);
  },
};
