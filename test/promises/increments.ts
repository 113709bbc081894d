/** "Increment a counter" of docs/learn/TRANSACTIONS.md. */
import * as assert from 'uvu/assert';
import {
  all,
  alone,
  chunks,
  errorOf,
  hourMs,
  large,
  outcome,
  refused,
  type Topic,
  take,
  times,
  until,
  wrong,
} from './trial.ts';

const max = Number.MAX_SAFE_INTEGER;
const invalid = 'THEMIS_CONFIG_INVALID';
const json = { valueEncoding: 'json' } as const;

export const increments: Topic = {
  'a counter begins at 0, and each call returns the new value': async ({ db, keys: [a, b] }) => {
    const sums = [await db.increment(a)];
    for (const by of [10, 0, -20, -0]) sums.push(await db.increment(a, by));
    assert.equal(sums, [1, 11, 11, -9, -9]);
    assert.equal([await db.get(a), await db.get(a, json)], ['-9', -9]);
    assert.equal([await db.increment(b, -0), await db.get(b)], [0, '0']);
    await db.put(b, wrong(41), json);
    assert.is(await db.increment(b), 42);
  },

  'the writers of a busy key get distinct sums, and no conflict': alone(async (trial) => {
    const [key] = trial.keys;
    const handles = [trial.db, await trial.another(), await trial.another()];
    const workers = times(24, async (worker) => {
      const sums = [];
      for (let left = 10; left > 0; left--) sums.push(await handles[worker % 3]?.increment(key));
      return sums as number[];
    });
    const sums = (await all(workers)).flat().sort((one, other) => one - other);
    assert.equal([sums, await trial.db.get(key)], [times(240, (at) => at + 1), '240']);
  }),

  'updates and transactions of the key lose no increment': async ({ db, keys: [a] }) => {
    const ways = [
      () => db.increment(a),
      () => db.update(a, (count = '0') => `${Number(count) + 1}`).then(Number),
      () => db.transaction((tx) => tx.increment(a)),
    ];
    const workers = ways.map(async (way) => [await way(), await way(), await way()]);
    const sums = (await all(workers)).flat().sort();
    assert.equal(sums, [1, 2, 3, 4, 5, 6, 7, 8, 9]);
  },

  'calls that are not awaited take effect in their order': async ({ db, keys: [a] }) => {
    const add = (by: number) => db.increment(a, by);
    const results = await all<unknown>([
      ...[db.put(a, large), db.put(a, '10'), add(1), add(2), add(-5), add(-1), add(3)],
      ...[db.put(a, '100'), add(1), add(1), db.del(a), add(1), add(1)],
      ...[
        db.clear({ gte: a, lte: a }),
        add(7),
        db.put(a, '0', { ifAbsent: true }).catch(() => 'no'),
      ],
      add(1),
    ]);
    const sums = results.filter((result) => result !== undefined);
    assert.equal(sums, [11, 13, 8, 7, 10, 101, 102, 1, 2, 7, 'no', 8]);
    // The value is in memory, and the signal makes the first call wait.
    const { signal } = new AbortController();
    assert.is(await add(1), 9);
    assert.equal(await all([db.increment(a, 1, { signal }), add(10)]), [10, 20]);
  },

  'a read sees no increment that was called after it': async ({ db, keys: [a] }) => {
    await db.put(a, '0');
    const [, read] = await all<unknown>([db.increment(a), db.get(a), db.increment(a, 10)]);
    assert.ok(read === '0' || read === '1', `${read}`);
  },

  'a later stream replaces the counter': async ({ db, keys: [a] }) => {
    const sum = db.increment(a);
    await db.putStream(
      a,
      (async function* () {
        await Promise.allSettled([sum]);
        yield* chunks('streamed');
      })(),
    );
    assert.equal([await sum, await db.get(a)], [1, 'streamed']);
  },

  'a value that is no integer is refused by its key, and stays': async ({ db, keys: [a] }) => {
    const texts = ['', 'x', '1.5', '1e3', ' 1', '1\n', '+1', '01', '-0', '0x1', '"1"', 'null', '٣'];
    for (const value of [...texts, large]) {
      await db.put(a, value);
      const { code, message } = await errorOf(db.increment(a));
      assert.equal([code, message.includes(a)], ['THEMIS_VALUE_NOT_INTEGER', true]);
      assert.ok((await db.get(a)) === value);
    }
    await refused(
      'THEMIS_VALUE_NOT_INTEGER',
      db.transaction((tx) => tx.increment(a)),
    );
  },

  'a sum beyond the safe integers is refused, and only that call': async ({ db, keys: [a] }) => {
    for (const sign of [1, -1]) {
      await db.put(a, `${sign * (max - 3)}`);
      const calls = [2, 2, 1, 1].map((by) => outcome(db.increment(a, sign * by)));
      const overflow = 'THEMIS_INTEGER_OVERFLOW';
      assert.equal(await all(calls), ['ok', overflow, 'ok', overflow]);
      assert.is(await db.get(a), `${sign * max}`);
    }
    const [low, zero, high] = await all([0, max, max].map((by) => db.increment(a, by)));
    assert.equal([low, zero, high], [-max, 0, max]);
    const mixed = [-1, 2, -2].map((by) => outcome(db.increment(a, by)));
    assert.equal(await all(mixed), ['ok', 'THEMIS_INTEGER_OVERFLOW', 'ok']);
    await db.put(a, `${max + 2}`);
    const { code, message } = await errorOf(db.increment(a, -9));
    assert.equal([code, message.includes(a)], ['THEMIS_INTEGER_OVERFLOW', true]);
  },

  'a TTL applies to a counter without one, and is never extended': async ({ db, prefix }) => {
    const plain = db.sublevel(`${prefix}plain`);
    const timed = db.sublevel(`${prefix}timed`, { ttlMs: 2 * hourMs });
    const inHours = (hours: number) => ({ expiresMs: Date.now() + hours * hourMs });
    // The level, the stored counter's TTL, the call's TTL, and the hours that are left afterwards.
    const cases = [
      [plain, null, {}, Infinity],
      [plain, null, { ttlMs: hourMs }, 1],
      [plain, Infinity, {}, Infinity],
      [plain, Infinity, { ttlMs: hourMs }, 1],
      [plain, Infinity, inHours(3), 3],
      [plain, 5 * hourMs, {}, 5],
      [plain, 5 * hourMs, { ttlMs: hourMs }, 5],
      [plain, 5 * hourMs, inHours(9), 5],
      [timed, null, {}, 2],
      [timed, Infinity, {}, Infinity],
      [timed, Infinity, { ttlMs: Infinity }, Infinity],
      [timed, Infinity, { ttlMs: hourMs }, 1],
    ] as const;
    const checks = cases.map(async ([level, ttlMs, options, hours], at) => {
      const { signal } = new AbortController();
      const ways = {
        alone: (key: string) => level.increment(key, 1, options),
        grouped: (key: string) =>
          all(times(3, () => level.increment(key, 1, { ...options, signal }))),
        transaction: (key: string) => level.transaction((tx) => tx.increment(key, 1, options)),
      };
      for (const [way, add] of Object.entries(ways)) {
        const key = `${at} ${way}`;
        if (ttlMs !== null) await level.put(key, '-1', { ttlMs });
        await add(key);
        const { expiresMs = Infinity } = (await level.getEntry(key)) ?? { expiresMs: 0 };
        assert.is(Math.round((expiresMs - Date.now()) / hourMs), hours, key);
      }
    });
    await all(checks);
  },

  'of calls in flight together, the first with a TTL of its own sets it': async (trial) => {
    const level = trial.db.sublevel(trial.prefix, { ttlMs: hourMs });
    const expiresMs = Date.now() + 9 * hourMs;
    await level.put('a', '0', { ttlMs: Infinity });
    const { signal } = new AbortController();
    const calls = [{ signal }, {}, { ttlMs: hourMs }, {}, { expiresMs }];
    assert.equal(await all(calls.map((one) => level.increment('a', 1, one))), [1, 2, 3, 4, 5]);
    assert.ok(((await level.getEntry('a'))?.expiresMs ?? Infinity) < expiresMs);
  },

  'an expired counter begins again': async ({ db, keys: [a, b] }) => {
    await db.increment(a, 5, { ttlMs: 1 });
    await until('it has expired', async () => !(await db.has(a)));
    assert.equal([await db.increment(a), (await db.getEntry(a))?.expiresMs], [1, undefined]);
    const past = { expiresMs: Date.now() - hourMs };
    assert.equal(await all(times(3, () => db.increment(b, 1, past))), [1, 1, 1]);
  },

  'a sublevel gives its prefix, key encoding and default TTL': async ({ db, prefix }) => {
    const options = { keyEncoding: 'tuple', valueEncoding: 'json', ttlMs: hourMs } as const;
    const level = db.sublevel(prefix, options);
    const key = ['ada', 1];
    // The sublevel is still opening, and the caller reuses its key.
    const early = all<unknown>([level.put(key, 4, { ttlMs: Infinity }), level.increment(key)]);
    const named = level.increment(key.with(1, 2), 7);
    assert.equal([(await early)[1], await named], [5, 7]);
    assert.is(await db.increment(wrong(['ada', 2]), 1, { sublevel: level }), 8);
    await level.transaction((tx) => all([tx.increment(key), tx.increment(['ada', 3])]));
    const entries = await all([1, 2, 3].map((at) => level.getEntry(['ada', at])));
    assert.equal(
      entries.map((entry) => [entry?.value, typeof entry?.expiresMs]),
      [
        [6, 'undefined'],
        [8, 'number'],
        [1, 'number'],
      ],
    );
    await level.put(['bob'], 'text');
    assert.match((await errorOf(level.increment(['bob']))).message, 'tuple["bob"]');
  },

  'a watch gets an ordinary put': async ({ db, own, keys: [a] }) => {
    const watch = own(db.watch({ gte: a, lte: a }));
    await watch.started();
    await db.increment(a, 3);
    const [commit] = await take(watch, 1);
    assert.equal(commit?.changes, [{ type: 'put', key: a, value: '3' }]);
    assert.is(commit?.version, (await db.getEntry(a))?.version);
  },

  'hooks and listeners get a put, in the order of the calls': async ({ db, prefix }) => {
    const level = db.sublevel<string, number>(prefix, json);
    const announced: unknown[] = [];
    level.hooks.prewrite.add((operation, batch) => {
      if (operation.type === 'put') batch.add({ type: 'put', key: 'copy', value: operation.value });
    });
    level.on('write', ([first]) => announced.push(first.value));
    await level.open();
    const sums = await all<unknown>([
      level.increment('a'),
      level.put('a', 7),
      level.increment('a'),
    ]);
    assert.equal([sums, await level.get('copy')], [[1, undefined, 8], 8]);
    assert.equal(announced, [1, 7, 8]);
  },

  'a transaction commits its increments with its other writes, or none': async ({ db, keys }) => {
    const [a, b] = keys;
    const sums = await db.transaction((tx) => {
      return all<unknown>([tx.increment(a), tx.increment(a, 2), tx.get(a), tx.increment(b, -3)]);
    });
    assert.equal(sums, [1, 3, '3', -3]);
    const failing = db.transaction(async (tx) => {
      await tx.increment(a);
      await outcome(tx.increment(b, -max));
    });
    await refused('THEMIS_INTEGER_OVERFLOW', failing);
    await refused(
      'THEMIS_TRANSACTION_NESTED',
      db.transaction(() => db.increment(a)),
    );
    assert.equal(await db.getMany([a, b]), ['3', '-3']);
  },

  'a lease and a signal are honoured': async ({ db, prefix, keys: [a] }) => {
    const lease = await db.lease(prefix);
    assert.is(await db.increment(a, 1, { lease }).finally(() => lease.release()), 1);
    await refused('THEMIS_FENCED', db.increment(a, 1, { lease }));
    await refused('THEMIS_ABORTED', db.increment(a, 1, { signal: AbortSignal.abort() }));
    const [kept, fired] = [new AbortController(), new AbortController()];
    const calls = [kept, fired, kept].map(({ signal }) => db.increment(a, 10, { signal }));
    fired.abort();
    assert.equal(await all(calls.map(outcome)), ['ok', 'THEMIS_ABORTED', 'ok']);
    assert.equal([await calls[2], await db.get(a)], [21, '21']);
  },

  'mistakes are refused, and nothing is written': async ({ db, prefix, keys: [a] }) => {
    const amounts = [1.5, Number.NaN, Infinity, max + 1, '1', 1n, null, undefined, { ttlMs: 5 }];
    const options = [
      ...[{ ttlMs: -1 }, { ttl: 5 }, { ttlMs: 5, expiresMs: Date.now() }, { ifAbsent: true }],
      ...[
        { ifVersion: 1 },
        { timeoutMs: 5 },
        { max: 5 },
        { valueEncoding: 'hex' },
        { lease: null },
      ],
      60_000,
    ];
    const calls = [...amounts.map((by) => [by]), ...options.map((one) => [1, one])];
    await db.put(a, '1');
    for (const [by, given] of calls) {
      await refused(invalid, db.increment(a, wrong(by), wrong(given)));
      await refused(invalid, db.sublevel(prefix).increment(a, wrong(by), wrong(given)));
      await refused(
        invalid,
        db.transaction((tx) => tx.increment(a, wrong(by), wrong(given))),
      );
    }
    await refused('LEVEL_INVALID_KEY', db.increment(wrong(undefined)));
    await refused('THEMIS_KEY_TOO_LARGE', db.increment(a.padEnd(20_000)));
    assert.is(await db.get(a), '1');
    const packed = db.sublevel(prefix, { valueEncoding: 'base64' });
    await refused(invalid, packed.increment(a));
    assert.equal([await packed.increment(a, 2, json), await packed.get(a, json)], [2, 2]);
  },
};
