/** docs/learn/EXPIRY.md. The table of options covers which methods take a time. */
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import type { Themis, Transaction } from '../../src/index.ts';
import { withClock } from '../fixtures/thread-clock.ts';
import { steady } from './forms.ts';
import {
  all,
  asAnother,
  chunks,
  del,
  hourMs,
  large,
  marked,
  numbered,
  once,
  outcome,
  protocols,
  put,
  refused,
  type Topic,
  take,
  until,
  wrong,
} from './trial.ts';

/** Writes a value that expires in a moment, and returns a wait for that. */
async function putBrief(db: Themis, key: string, value = 'brief'): Promise<() => Promise<void>> {
  const expiresMs = Date.now() + 100;
  await db.put(key, value, { expiresMs });
  return () => until('its time is over', () => Date.now() > expiresMs);
}

function hoursLeft(entry: { readonly expiresMs: number | undefined } | undefined) {
  return entry?.expiresMs && Math.round((entry.expiresMs - Date.now()) / hourMs);
}

export const expiry: Topic = {
  'the values of one batch expire together': async ({ db, prefix }) => {
    const keys = Array.from({ length: 2_000 }, (_, at) => `${prefix}${at}`);
    const ends = [keys[0] ?? '', keys.at(-1) ?? ''];
    const [puts, options] = [keys.map((key) => put(key, 'v')), { ttlMs: hourMs }];
    for (const write of [
      () => db.batch(puts, options),
      () => db.transaction((tx) => tx.batch(puts, options)),
    ]) {
      await write();
      const [first, last] = await Promise.all(ends.map((key) => db.getEntry(key)));
      assert.type(first?.expiresMs, 'number');
      assert.is(last?.expiresMs, first?.expiresMs);
    }
  },

  'the writes of a hook have no lifetime but their own': async ({ db, prefix }) => {
    const level = db.sublevel(prefix);
    level.hooks.prewrite.add(({ key }, batch) => {
      batch.add({ type: 'put', key: `${key} audit`, value: wrong('written') });
    });
    const ttl = { ttlMs: hourMs };
    await level.put('put', 'v', ttl);
    await level.batch([put('batch', 'v')], { expiresMs: Date.now() + hourMs });
    await level.batch().put('chained', 'v').write(ttl);
    await db.transaction((tx) => tx.in(level).put('tx', 'v', ttl));
    await level.update('put', () => 'again');
    for (const key of ['put', 'batch', 'chained', 'tx']) {
      const entries = await all([level.getEntry(key), level.getEntry(`${key} audit`)]);
      assert.equal([entries.map(hoursLeft), entries[1]?.value], [[1, undefined], 'written'], key);
    }
  },

  'a sublevel gives its time to every write without one, also below it': async ({ db, prefix }) => {
    const timed = db.sublevel(prefix, { ttlMs: 2 * hourMs });
    const below = wrong<typeof timed>(timed.sublevel('below'));
    for (const sublevel of [timed, below]) {
      const writes: Record<string, (key: string, options: { ttlMs?: number }) => Promise<unknown>> =
        {
          put: (key, options) => sublevel.put(key, 'v', options),
          batch: (key, options) => sublevel.batch([put(key)], options),
          chained: (key, options) => sublevel.batch().put(key, 'v', options).write(),
          root: (key, options) => db.batch([{ ...put(key), sublevel, ...options }]),
          stream: (key, options) => sublevel.putStream(key, chunks('v'), options),
          update: (key, options) => sublevel.update(key, () => 'v', options),
          tx: (key, options) => db.transaction((tx) => tx.in(sublevel).put(key, 'v', options)),
        };
      for (const [name, write] of Object.entries(writes)) {
        await all([write(name, {}), write(`${name} own`, { ttlMs: 5 * hourMs })]);
        const entries = await all([sublevel.getEntry(name), sublevel.getEntry(`${name} own`)]);
        assert.equal(entries.map(hoursLeft), [2, 5], name);
      }
    }
  },

  'a put that a hook adds gets the time of its sublevel': async ({ db, prefix }) => {
    const top = db.sublevel(prefix);
    const hook: Parameters<typeof top.hooks.prewrite.add>[0] = ({ key }, batch) => {
      if (/^\w+$/.test(key)) batch.add({ ...put(`${key} added`), sublevel: wrong(timed) });
    };
    // This hook is older than the sublevel that it adds to.
    top.hooks.prewrite.add(hook);
    const timed = wrong<typeof top>(top.sublevel('timed', { ttlMs: 2 * hourMs }));
    timed.hooks.prewrite.add(hook);
    for (const [name, level] of Object.entries({ top, timed })) {
      await level.put(`${name}Put`, 'v');
      await level.batch().put(`${name}Chained`, 'v').write();
      await db.transaction((tx) => tx.in(level).put(`${name}Tx`, 'v'));
    }
    const entries = await all((await timed.keys().all()).map((key) => timed.getEntry(key)));
    assert.equal(entries.map(hoursLeft), Array(9).fill(2));
  },

  'an expired value is none for every read, also at an earlier snapshot': async ({
    db,
    keys: [a, b, c],
    range,
    takeSnapshot,
  }) => {
    await db.put(b, 'stays', { ttlMs: hourMs });
    const waits = await all([putBrief(db, a), putBrief(db, c, large)]);
    const snapshot = await takeSnapshot();
    for (const expired of waits) await expired();
    for (const at of [{}, { snapshot }]) {
      assert.equal([await db.get(a, at), await db.has(a, at)], [undefined, false]);
      assert.equal(await db.getMany([a, b, c], at), [undefined, 'stays', undefined]);
      assert.equal(await db.hasMany([a, b, c], at), [false, true, false]);
      assert.equal(await db.iterator({ ...range, ...at, limit: 1 }).all(), [[b, 'stays']]);
      assert.equal(await db.keys({ ...range, ...at, reverse: true }).all(), [b]);
      await refused('THEMIS_KEY_NOT_FOUND', text(db.getStream(c, at)));
    }
    assert.equal([await db.getEntry(a), await db.stat(c)], [undefined, undefined]);
    const found = await db.transaction(async (tx) => [
      await tx.get(a),
      await tx.has(c),
      await tx.keys(range).all(),
    ]);
    assert.equal(found, [undefined, false, [b]]);
  },

  'an expired value is none for conditions': async ({ db, keys: [a] }) => {
    const feed = db.watch({ gte: a, lte: a });
    const expired = await putBrief(db, a);
    const ifVersion = (await take(feed, 1))[0]?.version ?? 0;
    await expired();
    await refused('THEMIS_VERSION_CONFLICT', db.put(a, 'v', { ifVersion }));
    await db.put(a, 'next owner', { ifAbsent: true, ttlMs: hourMs });
    await refused('THEMIS_VERSION_CONFLICT', db.put(a, 'v', { ifAbsent: true }));
  },

  'the last write of a key decides, and a watch gets the deletion': async ({ db, keys, range }) => {
    const [a, b, c, d] = keys;
    await db.put(c, 'v', { ttlMs: hourMs });
    const feed = db.watch(range);
    const brief = { ttlMs: 300 };
    await all([
      db.put(a, 'v', brief),
      db.put(a, 'stays'),
      db.put(b, 'v', brief),
      db.put(b, 'longer', { ttlMs: hourMs }),
      db.put(c, 'v', brief),
      db.put(d, large, brief),
    ]);
    let deleted: string[] = [];
    for await (const { changes } of feed) {
      // On a slow host, a first value may expire before its key is written again.
      for (const { type, key } of changes) {
        deleted = type === 'del' ? [...deleted, key] : deleted.filter((one) => one !== key);
      }
      if (deleted.includes(c) && deleted.includes(d)) break;
    }
    assert.equal(await db.getMany([...keys]), ['stays', 'longer', undefined, undefined]);
    assert.equal(deleted.sort(), [c, d]);
  },

  'a watch that catches up gets an expiry where it happened': async ({ db, keys: [a], range }) => {
    const [live, behind] = [db.watch(range), db.watch(range)];
    await putBrief(db, a);
    await take(live, 2);
    await db.put(a, 'again');
    const changes = (await take(behind, 2)).flatMap((commit) => commit.changes);
    assert.equal(changes, [put(a, 'brief'), del(a)]);
  },

  'update keeps the time, unless it is given another': async ({ db, prefix, keys: [a] }) => {
    const sublevel = db.sublevel(prefix);
    for (const level of [db, sublevel]) {
      const expiresMs = Date.now() + hourMs;
      await (level === db ? db.put(a, 'v', { expiresMs }) : sublevel.put(a, 'v', { expiresMs }));
      await level.update(a, () => 'kept');
      assert.is((await level.getEntry(a))?.expiresMs, expiresMs);
      await level.update(a, () => 'renewed', { ttlMs: 5 * hourMs });
      assert.is(hoursLeft(await level.getEntry(a)), 5);
    }
  },

  'a window that has begun keeps its end': async ({ db, keys: [a] }) => {
    const hit = (at: number) =>
      db.transaction(async (tx) => {
        const { value = '', expiresMs = Date.now() + hourMs + at } = (await tx.getEntry(a)) ?? {};
        await tx.put(a, `${value}|`, { expiresMs });
        return expiresMs;
      });
    assert.is(new Set(await all([1, 2, 3].map(hit))).size, 1);
    assert.is(await db.get(a), '|||');
  },

  'a value that expires during a callback stays, or the callback runs again': async ({
    db,
    keys: [a, b],
  }) => {
    const expired = once(await putBrief(db, a));
    const [before, after] = await db.transaction(async (tx) => {
      await tx.put(b, 'v');
      const first = await tx.get(a);
      await expired();
      return [first, await tx.get(a)];
    });
    assert.is(after, before);
  },

  'a transaction shows no value beside a write that came after its expiry': async ({
    db,
    keys: [a, b],
  }) => {
    await db.batch([put(b, 'early'), { ...put(a, 'brief'), expiresMs: Date.now() + hourMs }]);
    const clock = { offsetMs: 0 };
    const expire = once(() => {
      clock.offsetMs = 2 * hourMs;
      return asAnother(() => db.put(b, 'late'));
    });
    const work = async (tx: Transaction) => {
      const first = await tx.get(a);
      await expire();
      return [first, await tx.get(b)];
    };
    assert.equal(await withClock(clock, () => db.transaction(work)), [undefined, 'late']);
  },

  'a transaction that read a value does not commit after it has expired': async ({ db, keys }) => {
    const [a, b] = keys;
    const reads: Record<string, (tx: Transaction) => Promise<unknown>> = {
      get: (tx) => tx.get(b),
      getMany: async (tx) => (await tx.getMany([b, a]))[0],
      has: (tx) => tx.has(b),
      keys: async (tx) => (await tx.keys({ gte: b, lte: b }).all())[0],
    };
    const cases = Object.entries(reads).flatMap(([name, read]) =>
      protocols.flatMap((protocol) => {
        const written = protocol === 'percolator' ? [[b], keys] : [[b], [a], keys];
        return written.map((some) => ({ name, read, protocol, some }));
      }),
    );
    for (const { name, read, protocol, some } of cases) {
      await db.put(b, 'v', { expiresMs: Date.now() + hourMs });
      let runs = 0;
      const work = async (tx: Transaction) => {
        const isThere = Boolean(await read(tx));
        if (isThere) await tx.batch(some.map((key) => put(key)));
        if (runs++ === 0) clock.offsetMs = 2 * hourMs;
        return isThere;
      };
      const clock = { offsetMs: 0 };
      const saw = await withClock(clock, () => db.transaction(work, { protocol }));
      assert.is(saw, false, `${name}, ${protocol}, ${some.length} written`);
    }
  },

  'an expiry is no conflict where a write would be none': marked(
    { forms: steady },
    async ({ db, keys: [a, b], range }) => {
      const works = {
        'two-phase': (tx: Transaction) => tx.keys({ ...range, limit: 1 }).all(),
        percolator: (tx: Transaction) => tx.get(b),
      };
      for (const protocol of ['two-phase', 'percolator'] as const) {
        await db.batch([put(a), { ...put(b), expiresMs: Date.now() + hourMs }]);
        const clock = { offsetMs: 0 };
        const work = async (tx: Transaction) => {
          await works[protocol](tx);
          await tx.put(a, 'w');
          clock.offsetMs = 2 * hourMs;
        };
        await withClock(clock, () => db.transaction(work, { protocol, attemptsMax: 1 }));
      }
    },
  ),

  'a value that was read as expired is not renewed by its version': async ({
    db,
    keys: [a, b],
  }) => {
    for (let round = 0; round < 40; round++) {
      const others = round % 2 === 0 ? [] : [put(b)];
      await db.put(a, 'v', { expiresMs: Date.now() + hourMs });
      const ifVersion = (await db.getEntry(a))?.version ?? 0;
      const clock = { offsetMs: 0 };
      await withClock(clock, async () => {
        const renewed = outcome(db.batch([{ ...put(a, 'renewed'), ifVersion }, ...others]));
        // The value expires at another step of the commit each time.
        for (let turn = 0; turn < round / 2; turn++) await setImmediate();
        clock.offsetMs = 2 * hourMs;
        const seen = await db.get(a);
        assert.is(await renewed, seen === undefined ? 'THEMIS_VERSION_CONFLICT' : 'ok');
      });
    }
  },

  'a callback that sees an expiry sees the writes before it': async ({ db, prefix }) => {
    const [reservation, order] = [`{${prefix}}hold`, `{${prefix}}order`];
    await db.put(reservation, 'v', { expiresMs: Date.now() + hourMs });
    const clock = { offsetMs: 0 };
    const orderInTime = once(async () => {
      await asAnother(() => db.put(order, 'v'));
      clock.offsetMs = 2 * hourMs;
    });
    const read = async (tx: Transaction) => {
      const isOrdered = await tx.has(order);
      await orderInTime();
      return isOrdered || tx.has(reservation);
    };
    assert.ok(await withClock(clock, () => db.transaction(read)));
  },

  'a callback sees values that expire together all or not at all': async ({ db, keys }) => {
    for (const protocol of ['two-phase', 'percolator'] as const) {
      const expiresMs = Date.now() + 300;
      await db.batch(keys.map((key) => ({ ...put(key), expiresMs })));
      const work = async (tx: Transaction) => {
        await tx.get(keys[0]);
        await until('they have expired', async () => Date.now() > expiresMs);
        return tx.getMany([...keys]);
      };
      assert.is(new Set(await db.transaction(work, { protocol })).size, 1, protocol);
    }
  },

  'an iterator has the value that its callback has read': async ({ db, keys: [a] }) => {
    const scan = async (tx: Transaction) => (await tx.values({ gte: a, lte: a }).all())[0];
    for (const protocol of protocols) {
      for (const first of [scan, (tx: Transaction) => tx.get(a)]) {
        await db.put(a, 'v', { expiresMs: Date.now() + hourMs });
        const clock = { offsetMs: 0 };
        const work = async (tx: Transaction) => {
          const before = await first(tx);
          clock.offsetMs = 2 * hourMs;
          return [before, await scan(tx)];
        };
        const [before, after] = await withClock(clock, () => db.transaction(work, { protocol }));
        assert.is(after, before, protocol);
      }
    }
  },

  'reads across an expiry get all values of that time or none': async ({ db, keys }) => {
    const reads = [
      () => db.getMany([...keys]),
      () => db.transaction((tx) => tx.getMany([...keys])),
    ];
    for (const read of [...reads, ...reads]) {
      const expiresMs = Date.now() + 100;
      await db.batch(keys.map((key) => ({ ...put(key), expiresMs })));
      while (Date.now() <= expiresMs) assert.is(new Set(await read()).size, 1);
    }
  },

  'ttlMs: Infinity exempts a value from the TTL of its sublevel': async ({ db, prefix }) => {
    const timed = db.sublevel(prefix, { ttlMs: hourMs });
    const lasting = { ttlMs: Infinity };
    await timed.put('a', 'v', lasting);
    await timed.batch([{ ...put('b'), ...lasting }, put('c'), put('d')]);
    await timed.update('c', () => 'w', lasting);
    await timed.sublevel('inner', lasting).put('e', 'v');
    const entries = await timed.iterator(wrong<object>({ expiries: true })).all();
    assert.equal(
      entries.filter((entry) => entry.length > 2).map(([key]) => key),
      ['d'],
    );
  },

  'update gives the TTL of its sublevel to a new value only': async ({ db, prefix }) => {
    const timed = db.sublevel(prefix, { ttlMs: hourMs });
    const lasting = { ttlMs: Infinity };
    await timed.batch([put('alone'), put('grouped'), put('in tx'), put('named')], lasting);
    await timed.update('alone', () => 'w');
    await db.update('named', () => 'w', wrong<object>({ sublevel: timed }));
    const keys = ['grouped', 'new'].flatMap((key) => [key, key, key]);
    await Promise.all(keys.map((key) => timed.update(key, () => 'w')));
    await timed.transaction(async (tx) => {
      await tx.put('own', 'v', lasting);
      await tx.put('own default', 'v');
      for (const key of ['in tx', 'own', 'own default']) await tx.update(key, () => 'w');
    });
    const entries = await timed.iterator(wrong<object>({ expiries: true })).all();
    assert.equal(
      entries.filter((entry) => entry.length > 2).map(([key]) => key),
      ['new', 'own default'],
    );
  },

  'a time that is none is refused': async ({ db, keys: [a], prefix }) => {
    const years100 = 100 * 366 * 24 * hourMs;
    for (const ttlMs of [0, -1, Number.NaN, -Infinity, years100, '5', null, 5n]) {
      await refused('THEMIS_CONFIG_INVALID', db.put(a, 'v', wrong<object>({ ttlMs })));
      await refused('THEMIS_CONFIG_INVALID', () => db.sublevel(prefix, wrong<object>({ ttlMs })));
    }
    const inSeconds = Math.floor(Date.now() / 1000);
    for (const expiresMs of [inSeconds, Date.now() + 0.5, new Date(), Number.MAX_SAFE_INTEGER]) {
      await refused('THEMIS_CONFIG_INVALID', db.put(a, 'v', wrong<object>({ expiresMs })));
    }
    await refused('THEMIS_CONFIG_INVALID', db.put(a, 'v', { ttlMs: 1, expiresMs: Date.now() }));
    assert.is(await db.get(a), undefined);
  },

  'a transaction does not find its own put whose time is over': async ({ db, keys, range }) => {
    const [a, b, c, d] = keys;
    await db.put(d, 'old');
    const seen = await db.transaction(async (tx) => {
      for (const key of keys) await tx.put(key, '5', { expiresMs: Date.now() - hourMs });
      const found = [await tx.get(a), await tx.has(d), await tx.keys(range).all()];
      await tx.put(b, 'absent', { ifAbsent: true });
      await tx.put(c, 'later');
      return [...found, await tx.increment(a)];
    });
    assert.equal(seen, [undefined, false, [], 1]);
    assert.equal(await db.getMany([a, b, c, d]), ['1', 'absent', 'later', undefined]);
  },

  'a transaction judges its own puts by one time': async ({ db, keys: [a, b] }) => {
    const seen = await db.transaction(async (tx) => {
      const expiresMs = Date.now() + 100;
      await tx.put(a, 'v', { expiresMs });
      await until('its time is over', () => Date.now() > expiresMs + 100);
      await tx.put(b, 'v', { expiresMs });
      return tx.getMany([a, b]);
    });
    assert.is(seen[1], seen[0]);
    assert.equal(await db.getMany([a, b]), [undefined, undefined]);
  },

  'a callback that commits has seen all values of one time, or none': async ({ db, keys }) => {
    for (const protocol of ['two-phase', 'percolator'] as const) {
      const [first, ...others] = keys;
      const expiresMs = Date.now() + 200;
      await db.batch(
        keys.map((key) => put(key, 'v')),
        { expiresMs },
      );
      const read = async (tx: Transaction): Promise<(string | undefined)[]> => {
        const value = await tx.get(first);
        await until('their time is over', () => Date.now() > expiresMs);
        // As the expiry does, which deletes in each shard at a time of its own.
        if (value !== undefined) for (const key of others) await asAnother(() => db.del(key));
        return [value, ...(await tx.getMany(others))];
      };
      const seen = await db.transaction(read, { protocol });
      assert.equal(new Set(seen), new Set([undefined]));
    }
  },

  'a backlog is deleted beside writers, whose calls keep their order': marked(
    { forms: steady, isAlone: true },
    async ({ db, prefix, range, own, meant }) => {
      const overdue = numbered(`${prefix}overdue`, 20_000);
      const watch = own(db.watch({ gte: `${prefix}overdue`, lt: `${prefix}overduf` }));
      await watch.started();
      let deleted = 0;
      let page = '';
      const counting = (async () => {
        for await (const { changes } of watch) {
          deleted += changes.filter(({ type }) => type === 'del').length;
          if (deleted > 0 && page === '') page = await db.metrics();
          if (deleted >= overdue.length) return;
        }
      })();
      const batch = (keys: string[], options: object) => {
        return db.batch(
          keys.map((key) => put(key)),
          options,
        );
      };
      await batch(overdue, { expiresMs: Date.now() - hourMs });
      await until('the sweep has begun', () => deleted > 0);
      const live = numbered(`${prefix}live`, 10_000);
      for (let at = 0; at < live.length; at += 2_500) {
        const keys = live.slice(at, at + 2_500);
        const [first = ''] = keys;
        await all([batch(keys, { ttlMs: hourMs }), db.put(first, 'later')]);
        const entry = await db.getEntry(first);
        assert.equal([entry?.value, entry?.expiresMs], ['later', undefined]);
      }
      await counting;
      assert.is(deleted, overdue.length);
      const lag = /^themis_expiry_lag_seconds (.+)$/m.exec(page)?.[1];
      if (meant('metrics()') === 'of the store') assert.ok(Number(lag) >= 3_600, `${lag} s`);
      await db.clear(range);
    },
  ),

  'times survive a restart': async ({ db, site, keys: [a, b] }) => {
    const expiresMs = Date.now() + hourMs;
    await db.put(a, 'v', { expiresMs });
    const again = await site.reopen(await putBrief(db, b));
    assert.equal(
      [(await again.getEntry(a))?.expiresMs, await again.get(b)],
      [expiresMs, undefined],
    );
  },

  'a clock that is set forward for a moment hides values and deletes none': async ({
    db,
    keys: [a],
  }) => {
    await db.put(a, 'v', { ttlMs: hourMs });
    assert.is(await withClock({ offsetMs: 2 * hourMs }, () => db.get(a)), undefined);
    assert.is(await db.get(a), 'v');
  },
};
