/** `db.commit`. */
import * as assert from 'uvu/assert';
import { type CommitOperation, type Themis, typed } from '../../src/index.ts';
import { openQueue } from '../../src/modules/queue/index.ts';
import {
  all,
  alone,
  del,
  errorOf,
  hourMs,
  large,
  numbered,
  outcome,
  put,
  refused,
  type Topic,
  type Trial,
  take,
  times,
  wrong,
} from './trial.ts';

const invalid = 'THEMIS_CONFIG_INVALID';

interface User {
  id: number;
  mail: string;
  role?: 'admin' | 'guest';
  tags?: string[];
}

function add(key: string, by = 1, bounds: { min?: number; max?: number } = {}) {
  return { type: 'increment', key, by, ...bounds } as const;
}

/** `at`, `reason` and `sums` of a commit that must be refused. */
async function refusalOf(commit: Promise<unknown>): Promise<unknown[]> {
  const { code, hints } = await errorOf(commit);
  assert.is(code, 'THEMIS_COMMIT_REFUSED');
  return [hints.at, hints.reason, hints.sums];
}

function usersOf({ prefix }: Trial, db: Themis) {
  const indexes = { mail: { fields: ['mail'], unique: true }, tags: ['tags'] } as const;
  return db.collection(`${prefix}users`, { schema: typed<User>(), key: ['id'], indexes });
}

/** Keys of several shards take another route than keys of one. */
function inBothRoutes(
  check: (db: Themis, keys: readonly [string, string, string]) => Promise<void>,
) {
  return async ({ db, prefix, keys: [a, b, c] }: Trial): Promise<void> => {
    await check(db, [a, b, c]);
    await check(db, [`${prefix}{one}a`, `${prefix}{one}b`, `${prefix}{one}c`]);
  };
}

export const commits: Topic = {
  'all operations take effect, and each increment has its sum': inBothRoutes(async (db, keys) => {
    const [a, b, c] = keys;
    await db.batch([put(a, '10'), put(c)]);
    const { sums } = await db.commit([
      add(a, 5),
      put(b),
      del(c),
      add(a, -20),
      { type: 'increment', key: a },
    ]);
    assert.equal(sums, [15, undefined, undefined, -5, -4]);
    assert.equal(await db.getMany([...keys]), ['-4', 'v', undefined]);
    assert.equal(await db.commit([]), { sums: [] });
  }),

  'a refusal names the first operation at fault, and writes nothing': inBothRoutes(
    async (db, keys) => {
      const [a, b, c] = keys;
      await db.put(a, '7');
      const version = await db.putVersioned(b, 'old');
      const cases: [CommitOperation, string][] = [
        [{ ...put(b), ifAbsent: true }, 'exists'],
        [{ ...put(b), ifVersion: version + 1 }, 'changed'],
        [{ ...del(b), ifVersion: version + 1 }, 'changed'],
        [{ type: 'check', key: b, ifAbsent: true }, 'exists'],
        [{ type: 'check', key: `${b}-none`, ifVersion: version }, 'changed'],
      ];
      for (const [operation, reason] of cases) {
        const refusal = await refusalOf(db.commit([put(c), operation, add(a, 1, { max: 0 })]));
        assert.equal(refusal, [1, reason, [undefined, undefined, 7]]);
      }
      assert.equal(await db.getMany([...keys]), ['7', 'old', undefined]);
      await db.commit([
        { type: 'check', key: b, ifVersion: version },
        { ...put(c), ifAbsent: true },
      ]);
      await db.commit([{ type: 'check', key: b, ifVersion: version }]);
      assert.equal([await db.get(c), (await db.getEntry(b))?.version], ['v', version]);
    },
  ),

  'a sum may reach its bounds, and not pass them': inBothRoutes(async (db, [a, b]) => {
    const bounds = { min: -2, max: 3 };
    assert.equal(await db.commit([add(b), add(a, 3, bounds)]), { sums: [1, 3] });
    assert.equal(await refusalOf(db.commit([add(b), add(a, 1, bounds)])), [1, 'limit', [1, 3]]);
    const twice = db.commit([add(a, -5, bounds), add(b), add(a, -1, bounds)]);
    assert.equal(await refusalOf(twice), [2, 'limit', [3, 1, 3]]);
    assert.equal(await db.commit([add(a, -5, bounds), add(b, 0, { max: Infinity })]), {
      sums: [-2, 1],
    });
    await db.put(b, large);
    await refused('THEMIS_VALUE_NOT_INTEGER', db.commit([add(a), add(b)]));
    await db.put(b, `${Number.MAX_SAFE_INTEGER}`);
    await refused('THEMIS_INTEGER_OVERFLOW', db.commit([add(a), add(b)]));
    assert.is(await db.get(a), '-2');
  }),

  'ifAbsent sees the earlier operations': inBothRoutes(async (db, [a, b]) => {
    const fresh = { ...put(a, 'new'), ifAbsent: true };
    assert.equal((await refusalOf(db.commit([fresh, put(b), fresh]))).slice(0, 2), [2, 'exists']);
    await db.put(a, 'old');
    await db.commit([del(a), put(b), fresh]);
    assert.is(await db.get(a), 'new');
  }),

  'large values and many keys are written together': inBothRoutes(async (db, [a, b, c]) => {
    await db.commit([add(a), { ...put(b, large), ifAbsent: true }]);
    const keys = numbered(c, 700);
    const { sums } = await db.commit([...keys, a].map((key) => add(key)));
    assert.equal(sums, [...times(700, () => 1), 2]);
    assert.ok((await db.get(b)) === large);
  }),

  'clients on busy counters get distinct sums, keep the limit, and never conflict': alone(
    async (trial) => {
      const handles = [trial.db, await trial.another(), await trial.another()];
      const { prefix } = trial;
      const together = times(3, (at) => `${prefix}{busy}${at}`);
      for (const [a = '', b = '', c = ''] of [trial.keys, together]) {
        const sums: number[] = [];
        const workers = times(24, async (worker) => {
          const db = handles[worker % 3] as Themis;
          for (let at = 0; at < 10; at++) {
            // Two workers of different clients send each event.
            const event = { ...put(`${c}-${worker >> 1}-${at}`), ifAbsent: true };
            const sent = db.commit([event, add(a, 1, { max: 100 }), add(b, 2)]);
            if ((await outcome(sent)) !== 'ok') await refusalOf(sent);
            else {
              const [, one, two] = (await sent).sums;
              assert.is(two, 2 * one);
              sums.push(one);
            }
          }
        });
        await all(workers);
        assert.equal(
          sums.sort((one, other) => one - other),
          times(100, (at) => at + 1),
        );
        assert.equal(await trial.db.getMany([a, b]), ['100', '200']);
        assert.is(await trial.db.count({ prefix: `${c}-` }), 100);
      }
    },
  ),

  'the failure of one commit is none of its neighbours': async ({ db, keys: [a, b, c] }) => {
    await db.put(c, 'text');
    const stop = new AbortController();
    const calls = [
      db.commit([add(a), add(b)]),
      db.commit([add(a), add(c)]),
      db.commit([add(a), add(b), { type: 'check', key: c, ifAbsent: true }]),
      // It is aborted, or else was sent already.
      db.commit([add(`${a}+`), add(`${b}+`)], { signal: stop.signal }).catch(() => null),
      db.commit([add(a), add(b)]),
    ].map(outcome);
    stop.abort();
    const [first, text, checked, , last] = await all(calls);
    assert.equal(
      [first, text, checked, last],
      ['ok', 'THEMIS_VALUE_NOT_INTEGER', 'THEMIS_COMMIT_REFUSED', 'ok'],
    );
    assert.equal(await db.getMany([a, b]), ['2', '2']);
  },

  'sublevels give their prefixes, encodings and TTLs': async ({ db, prefix }) => {
    const counts = db.sublevel<[string, number], number>(`${prefix}n`, {
      keyEncoding: 'tuple',
      valueEncoding: 'json',
    });
    const timed = db.sublevel(`${prefix}t`, { ttlMs: 2 * hourMs });
    await timed.put('lasting', '1', { ttlMs: Infinity });
    await counts.put(['old', 1], 1, { ttlMs: 5 * hourMs });
    await db.commit([
      { type: 'put', sublevel: counts, key: ['put', 1], value: 7, ttlMs: hourMs },
      { type: 'increment', sublevel: counts, key: ['new', 1], ttlMs: 3 * hourMs },
      { type: 'increment', sublevel: counts, key: ['old', 1], ttlMs: hourMs },
      { type: 'put', sublevel: timed, key: 'put', value: { a: 1 }, valueEncoding: 'json' },
      { type: 'increment', sublevel: timed, key: 'new' },
      { type: 'increment', sublevel: timed, key: 'lasting' },
    ]);
    const entries = await all<{ value: unknown; expiresMs: number | undefined } | undefined>([
      ...['put', 'new', 'old'].map((name) => counts.getEntry([name, 1])),
      ...['put', 'new', 'lasting'].map((name) => timed.getEntry(name)),
    ]);
    const hoursOf = (expiresMs = Infinity) => Math.round((expiresMs - Date.now()) / hourMs);
    assert.equal(
      entries.map((entry) => entry?.value),
      [7, 1, 2, '{"a":1}', '1', '2'],
    );
    assert.equal(
      entries.map((entry) => hoursOf(entry?.expiresMs)),
      [1, 3, 5, 2, 2, Infinity],
    );
  },

  'records keep their indexes and conditions': async (trial) => {
    const { db, keys } = trial;
    const collection = await usersOf(trial, db);
    const save = (value: User) => ({ type: 'put', collection, value }) as const;
    await db.commit([
      { type: 'put', collection, value: { id: 1, mail: 'a', role: 'admin', tags: ['x'] } },
      add(keys[0]),
      save({ id: 2, mail: 'b' }),
    ]);
    const { version } = await collection.getEntry([1]);
    const cases: [CommitOperation[], number, string][] = [
      [[save({ id: 3, mail: 'a' })], 1, 'unique'],
      [[save({ id: 3, mail: 'c' }), save({ id: 4, mail: 'c' })], 2, 'unique'],
      [[{ ...save({ id: 1, mail: 'c' }), ifAbsent: true }], 1, 'exists'],
      [[{ ...save({ id: 2, mail: 'c' }), ifVersion: version }], 1, 'changed'],
      [[{ type: 'check', collection, key: [2], ifVersion: version }], 1, 'changed'],
      [[{ type: 'del', collection, key: [9], ifVersion: version }], 1, 'changed'],
    ];
    for (const [operations, at, reason] of cases) {
      const refusal = await refusalOf(db.commit([add(keys[0]), ...operations]));
      assert.equal(refusal, [at, reason, [1, ...operations.map(() => undefined)]]);
    }
    await db.commit([
      { type: 'check', collection, key: [1], ifVersion: version },
      { type: 'del', collection, key: [2] },
      { ...save({ id: 1, mail: 'b', tags: ['y'] }), ttlMs: hourMs },
      save({ id: 3, mail: 'a' }),
    ]);
    const idsOf = async (index: 'mail' | 'tags') =>
      (await collection.by(index).page()).records.map(({ id }) => id);
    assert.equal([await idsOf('mail'), await idsOf('tags')], [[3, 1], [1]]);
    assert.is(await collection.by('tags').count(), 1);
    assert.ok((await collection.getEntry([1])).expiresMs);
    await refused(invalid, db.commit([{ type: 'del', collection, key: wrong<[number]>(['1']) }]));
  },

  'a record gets an index that another client has added, and its schema': async (trial) => {
    const { db, prefix, keys } = trial;
    const validate = async (value: unknown) => {
      const user = value as User;
      return user.id > 0 ? { value: user } : { issues: [{ message: 'too low', path: ['id'] }] };
    };
    const schema = { '~standard': { validate } } as ReturnType<typeof typed<User>>;
    const collection = await db.collection(`${prefix}users`, { schema, key: ['id'] });
    const save = (value: User) => db.commit([add(keys[0]), { type: 'put', collection, value }]);
    await save({ id: 1, mail: 'a' });
    const other = await trial.another();
    const indexed = await usersOf(trial, other);
    await save({ id: 1, mail: 'b' });
    assert.equal(await refusalOf(save({ id: 2, mail: 'b' })), [1, 'unique', [2, undefined]]);
    await refused('THEMIS_RECORD_INVALID', save({ id: 0, mail: 'c' }));
    assert.equal((await indexed.by('mail').page()).records, [{ id: 1, mail: 'b' }]);
    await other.dropCollection(`${prefix}users`);
    await refused('THEMIS_COLLECTION_CHANGED', save({ id: 3, mail: 'c' }));
    assert.is(await db.get(keys[0]), '2');
  },

  'a job is added with the commit, or not at all': async ({ db, prefix, keys: [a] }) => {
    const queue = openQueue<{ n: number }>(db, `${prefix}jobs`);
    const once = { type: 'add', queue, id: 'once' } as const;
    await db.commit([
      add(a),
      { type: 'add', queue, data: { n: 1 }, priority: 1 },
      { ...once, data: { n: 2 } },
      { ...once, data: { n: 3 } },
    ]);
    await db.commit([{ ...once, data: { n: 4 } }]);
    await refusalOf(db.commit([{ type: 'add', queue, data: { n: 5 } }, add(a, 1, { max: 1 })]));
    assert.is(await queue.count(), 2);
    const stop = new AbortController();
    const ran: number[] = [];
    await queue.work(({ data }) => ran.push(data.n) === 2 && stop.abort(), { signal: stop.signal });
    assert.equal(ran, [1, 2]);
  },

  'a lease fences it, and a signal aborts it': async ({ db, prefix, keys: [a, b] }) => {
    const lease = await db.lease(`${prefix}lease`);
    const copy = { name: lease.name, token: lease.token };
    for (const one of [lease, copy]) await db.commit([add(a), add(b)], { lease: one });
    await lease.release();
    for (const one of [lease, copy])
      await refused('THEMIS_FENCED', db.commit([add(a)], { lease: one }));
    await refused('THEMIS_ABORTED', db.commit([add(a)], { signal: AbortSignal.abort() }));
    const { signal } = new AbortController();
    assert.equal(await db.commit([add(a), add(b)], { signal }), { sums: [3, 3] });
  },

  'other writes refuse the fields of a commit': async ({ db, prefix, keys: [key] }) => {
    const collection = await db.collection(prefix, { key: ['id'] });
    const operations = [{ type: 'del', collection, key }] as const;
    await refused('THEMIS_CONFIG_INVALID', db.batch([...operations]));
    await refused(
      'THEMIS_CONFIG_INVALID',
      db.transaction((tx) => tx.batch([...operations])),
    );
    await refused('THEMIS_CONFIG_INVALID', db.increment(key, 1, { limit: 0 } as object));
  },

  'a hook cannot move a write away from the key that decided it': async ({ db, prefix }) => {
    const sublevel = db.sublevel<string, number>(`${prefix}lower`, { valueEncoding: 'json' });
    sublevel.hooks.prewrite.add((operation) => {
      operation.key = operation.key.toLowerCase();
    });
    await db.commit([{ type: 'put', sublevel, key: 'N', value: 50 }]);
    for (const call of [
      () => db.commit([{ type: 'put', sublevel, key: 'N', value: 1, ifAbsent: true }]),
      () => db.commit([{ type: 'increment', sublevel, key: 'N', max: 10 }]),
      () => sublevel.increment('N'),
    ]) {
      await refused('LEVEL_HOOK_ERROR', call());
    }
    assert.is(await sublevel.increment('n'), 51);
  },

  'hooks and listeners see puts of the sums, and nothing of a refusal': async ({ db, prefix }) => {
    const sublevel = db.sublevel<string, number>(`${prefix}hooked`, { valueEncoding: 'json' });
    const copies = db.sublevel<string, number>(`${prefix}copies`, { valueEncoding: 'json' });
    await sublevel.put('n', 4, { ttlMs: hourMs });
    const { expiresMs } = (await sublevel.getEntry('n')) ?? {};
    sublevel.hooks.prewrite.add(({ type, key, value }, batch) => {
      if (type === 'put') batch.add({ type, sublevel: wrong(copies), key, value });
    });
    const events: unknown[] = [];
    sublevel.on('write', (operations: { type: string; key: string; value: number }[]) => {
      events.push(operations.map(({ type, key, value }) => [type, key, value]));
    });
    const send = () =>
      db.commit([
        { type: 'put', sublevel, key: 'p', value: 1 },
        { type: 'increment', sublevel, key: 'n', by: 2, max: 6 },
        { type: 'del', sublevel, key: 'd', ifAbsent: true },
      ]);
    assert.equal(await send(), { sums: [undefined, 6, undefined] });
    assert.equal(await refusalOf(send()), [1, 'limit', [undefined, 6, undefined]]);
    assert.equal(events, [
      [
        ['put', 'p', 1],
        ['put', 'n', 6],
        ['del', 'd', undefined],
      ],
    ]);
    assert.equal(await copies.getMany(['p', 'n']), [1, 6]);
    assert.is((await sublevel.getEntry('n'))?.expiresMs, expiresMs);
  },

  'a watch gets its writes in one commit': async ({ db, prefix, own }) => {
    const sublevel = db.sublevel(`{${prefix}watched}`);
    const watch = own(sublevel.watch());
    await watch.started();
    await db.commit([
      { ...put('a'), sublevel },
      { ...add('n', 2), sublevel },
    ]);
    const [commit] = await take(watch[Symbol.asyncIterator](), 2);
    const changes = commit?.changes.map((one) => `${one.key}=${one.type === 'put' && one.value}`);
    assert.equal(changes, ['a=v', 'n=2']);
  },

  'it has the bytes of its call, and an earlier read does not see it': async ({
    db,
    keys: [a, b],
  }) => {
    const value = Buffer.from('first');
    const operations: CommitOperation[] = [
      { type: 'put', key: a, value, valueEncoding: 'buffer' },
      add(b),
    ];
    const calls = all<unknown>([db.get(a), db.commit(operations)]);
    value.fill('x');
    operations.length = 0;
    assert.equal(await calls, [undefined, { sums: [undefined, 1] }]);
    assert.is(await db.get(a), 'first');
  },

  'a mistake is refused with advice, and writes nothing': async (trial) => {
    const { db, prefix, keys } = trial;
    const [a, b] = keys;
    const collection = await usersOf(trial, db);
    const queue = openQueue(db, `${prefix}jobs`);
    const mistakes: [unknown, RegExp][] = [
      [{ ...add(b), max: undefined }, /max is undefined/],
      [{ ...add(b), min: '0' }, /min is the string/],
      [{ ...add(b), by: undefined }, /amount of an increment is undefined/],
      [{ ...add(b), by: 0.5 }, /safe integer/],
      [{ ...add(b), min: 2, max: 1 }, /no sum could pass/],
      [{ ...add(b), limit: 1 }, /no option limit/],
      [{ ...add(b), ifAbsent: true }, /no option ifAbsent/],
      [{ ...add(b), valueEncoding: 'hex' }, /decimal digits/],
      [{ ...put(b), ifVersion: undefined }, /ifVersion is undefined/],
      [{ ...put(b), sublevel: undefined }, /sublevel is undefined/],
      [{ ...put(b), ttl: 5 }, /ttlMs/],
      [{ ...put(b), ttlMs: 0 }, /ttlMs is 0/],
      [{ ...put(b), signal: AbortSignal.abort() }, /give it to commit/],
      [{ type: 'check', key: b }, /no condition/],
      [{ type: 'check', key: a, ifVersion: 1 }, /give that first/],
      [add(a), /also put or deleted/],
      [{ type: 'set', key: b }, /give put, del, check or increment/],
      [{ type: 'put', collection: undefined, value: {} }, /collection is undefined/],
      [{ type: 'put', collection, record: {} }, /no option record/],
      [{ type: 'increment', collection, key: [1] }, /give put, del or check/],
      [{ type: 'check', collection, key: [1] }, /no condition/],
      [{ type: 'put', queue, data: 1 }, /give add/],
      [{ type: 'add', queue, data: 1, delay: 5 }, /delayMs/],
      [false, /give an object/],
    ];
    for (const [operation, advice] of mistakes) {
      const { code, message } = await errorOf(
        db.commit([put(a), wrong<CommitOperation>(operation)]),
      );
      assert.is(code, invalid, message);
      assert.match(message, advice);
    }
    for (const options of [{ ttlMs: 5 }, { lease: undefined }, { sublevel: db }, { sync: true }]) {
      await refused(invalid, db.commit([put(a)], wrong(options)));
    }
    await refused(invalid, db.commit(wrong<[]>(put(a))));
    assert.equal(await db.getMany([a, b]), [undefined, undefined]);
  },
};
