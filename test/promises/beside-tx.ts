/** "Calls on `db` inside a callback" of docs/reference/TRANSACTIONS.md. */
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import * as assert from 'uvu/assert';
import { type Themis, type Transaction, typed } from '../../src/index.ts';
import { KeyvThemis } from '../../src/modules/keyv/index.ts';
import { openQueue } from '../../src/modules/queue/index.ts';
import { sessionStore } from '../../src/modules/session/index.ts';
import { steady } from './forms.ts';
import {
  all,
  asAnother,
  type Check,
  chunks,
  failure,
  gate,
  leaveRunning,
  marked,
  numbered,
  once,
  outcome,
  put,
  refused,
  type Topic,
  type Trial,
  times,
  wrong,
} from './trial.ts';

const nested = 'THEMIS_TRANSACTION_NESTED';

const crowd = 40;

type Call<T> = () => Promise<T>;

/** The ways from a callback to a call. */
const ways: Record<string, <T>(call: Call<T>, tx: Transaction, key: string) => Promise<T>> = {
  'at once': (call) => call(),
  'after tx': (call, tx, key) => tx.has(key).then(call),
  'after another await': (call) => setImmediate().then(call),
  'in a helper': async (call) => (await Promise.all([later(call), setImmediate()]))[0],
  'in an update': async (call, tx, key) => {
    let result: unknown;
    await tx.update(key, async () => {
      result = await later(call);
      return undefined;
    });
    return result as never;
  },
};

async function later<T>(call: Call<T>): Promise<T> {
  await setImmediate();
  return await call();
}

/** No chain of awaits leads from the call to the callback. */
function fromTimer<T>(call: Call<T>): Promise<T> {
  return new Promise((resolve, reject) => setTimeout(() => call().then(resolve, reject)));
}

async function layersOf({ db, prefix }: Trial) {
  const schema = typed<{ id: string; sum: number }>();
  const records = await db.collection(prefix, { key: ['id'], schema, indexes: { sum: ['sum'] } });
  return { sublevel: db.sublevel(prefix), records, queue: openQueue(db, prefix) };
}

const reads: Record<string, (db: Themis, key: string) => Promise<unknown>> = {
  get: (db, key) => db.get(key),
  getMany: async (db, key) => (await db.getMany([key]))[0],
  getEntry: async (db, key) => (await db.getEntry(key))?.value,
  getStream: (db, key) => text(db.getStream(key)),
  getSync: async (db, key) => (Reflect.get(db.supports, 'getSync') ? db.getSync(key) : db.get(key)),
  values: async (db, key) => (await db.values({ gte: key, lte: key }).all())[0],
  stat: async (db, key) => '+'.repeat((await db.stat(key))?.bytes ?? 0),
  snapshot: async (db, key) => {
    await using snapshot = db.snapshot();
    return await db.get(key, { snapshot });
  },
};

/** Each of several callbacks appends to what `read` gives it. */
async function losesNoAppend(
  db: Themis,
  key: string,
  count: number,
  read: (tx: Transaction) => Promise<unknown>,
): Promise<void> {
  await db.put(key, '+');
  await all(times(count, () => db.transaction(async (tx) => tx.put(key, `${await read(tx)}+`))));
  assert.is(await db.get(key), '+'.repeat(count + 1));
}

/** For what only an async context can tell. A change of leader would add runs. */
function withContext(check: Check): Check {
  return marked({ forms: steady }, check);
}

export const besideTx: Topic = {
  'a call within outside is no part of the transaction, and stays after an abort': async ({
    db,
    prefix,
    keys: [a, b],
  }) => {
    const cache = db.sublevel(prefix);
    for (const [name, way] of Object.entries(ways)) {
      const fillCache = async () => {
        // In the transaction, this read would conflict with the writes.
        await cache.get(name);
        await cache.put(name, '1');
        await setImmediate();
        await cache.update(name, (count) => `${Number(count) + 1}`);
        return cache.transaction((tx) => tx.increment(name));
      };
      let runs = 0;
      const filled = db.transaction(async (tx) => {
        runs++;
        await tx.put(a, name);
        return way(() => db.outside(fillCache), tx, b);
      });
      assert.equal([await filled, runs, await db.get(a)], [3, 1, name], name);
    }
    const aborted = db.transaction(async (tx) => {
      await tx.put(a, 'aborted');
      assert.is.not(await db.outside(() => db.get(a)), 'aborted');
      await cache.outside(() => cache.put('kept', 'v'));
      throw failure('MINE');
    });
    await refused('MINE', aborted);
    assert.is(await cache.get('kept'), 'v');
    assert.is.not(await db.get(a), 'aborted');
  },

  'outside ends with its function, and keeps the guard of a transaction within it': async ({
    db,
    keys: [a, b],
  }) => {
    const after = db.transaction(async () => {
      await db.outside(() => db.put(a, 'v'));
      await db.put(b, 'v');
    });
    await refused(nested, after);
    await refused(nested, () => db.outside(() => db.transaction(() => db.put(b, 'v'))));
    await refused('THEMIS_CONFIG_INVALID', () => db.outside(wrong(Promise.resolve())));
    assert.equal(await db.getMany([a, b]), ['v', undefined]);
  },

  'a write within outside parks no saga whose step fails': async ({ db, prefix, keys: [a] }) => {
    db.registerSaga(prefix, {
      steps: [
        {
          name: 'book',
          run: () => db.outside(() => db.put(a, 'v')).then(() => Promise.reject(failure('NO'))),
          compensate: ({ transaction }) => transaction((tx) => tx.del(a)),
        },
      ],
    });
    await refused('THEMIS_SAGA_COMPENSATED', db.saga(prefix, null, { id: prefix }));
    assert.is(await db.get(a), 'v');
  },

  'the adapters of Keyv and of sessions work in a callback': async ({ db, prefix, keys: [a] }) => {
    const cache = new KeyvThemis(db, { name: `${prefix}cache` });
    const sessions = sessionStore(db, { name: `${prefix}sessions` });
    let runs = 0;
    await db.transaction(async (tx) => {
      await tx.put(a, `${++runs}`);
      await all<unknown>([cache.get('k'), cache.getMany(['k']), cache.has('k')]);
      await cache.hasMany(['k']);
      for await (const entry of cache.iterator()) assert.unreachable(`${entry}`);
      await cache.set('k', 'old');
      await cache.delete('k');
      await cache.clear();
      await cache.setMany([{ key: 'k', value: 'new' }]);
      await all([promisify(sessions.get)('ada'), promisify(sessions.length)()]);
      for (const write of [sessions.set, sessions.touch]) {
        await promisify((done: (error: unknown) => void) => write('ada', { visits: 1 }, done))();
      }
      await promisify((done: (error: unknown) => void) => sessions.destroy('bob', done))();
    });
    assert.equal(
      [await db.get(a), await cache.get('k'), await promisify(sessions.get)('ada')],
      ['1', 'new', { visits: 1 }],
    );
  },

  'every write is refused, and fails the transaction': async (trial) => {
    const { db, keys, range } = trial;
    const [a, b] = keys;
    const { sublevel, records, queue } = await layersOf(trial);
    await db.put(a, '1');
    const writes: Call<unknown>[] = [
      () => db.put(a, 'beside'),
      () => db.del(a),
      () => db.batch([put(b)]),
      () => db.batch().put(b, 'v').write(),
      () => db.clear(range),
      () => db.putStream(b, chunks('v')),
      () => db.update(a, () => 'beside'),
      () => db.increment(a),
      () => db.commit([{ type: 'increment', key: a }]),
      () => db.transaction((tx) => tx.put(b, 'v')),
      () => db.saga('any', null, { id: a }),
      () => sublevel.put('k', 'v'),
      () => records.put({ id: 'k', sum: 1 }),
      () => queue.add('job'),
    ];
    for (const [name, way] of Object.entries(ways)) {
      const ends = writes.map((write) =>
        outcome(db.transaction((tx) => way(() => outcome(write), tx, b))),
      );
      assert.equal([name, await all(ends)], [name, writes.map(() => nested)]);
    }
    assert.equal(await db.iterator(range).all(), [[a, '1']]);
    assert.equal(await all([sublevel.count(), records.count(), queue.count()]), [0, 0, 0]);
  },

  'a write is refused in each of a crowd of callbacks': async ({ db, keys: [a, b] }) => {
    for (const [name, way] of Object.entries(ways)) {
      const slip = () => outcome(db.transaction((tx) => way(() => db.put(a, 'v'), tx, b)));
      assert.equal([name, new Set(await all(times(crowd, slip)))], [name, new Set([nested])]);
    }
    assert.is(await db.get(a), undefined);
  },

  'every read joins the checks': marked({ forms: steady }, async ({ db, prefix }) => {
    const appends = Object.entries(reads).map(([name, read]) =>
      losesNoAppend(db, prefix + name, 6, () => later(() => read(db, prefix + name))),
    );
    await all(appends);
  }),

  'a read joins the checks in each of a crowd of callbacks': marked(
    { forms: steady },
    async ({ db, prefix, keys: [, b] }) => {
      for (const [name, way] of Object.entries(ways)) {
        const key = prefix + name;
        await losesNoAppend(db, key, crowd, (tx) => way(() => db.get(key), tx, b));
      }
    },
  ),

  'reads of absent keys, ranges, sublevels and collections join the checks': marked(
    { forms: steady },
    async (trial) => {
      const { db, prefix } = trial;
      const { sublevel, records } = await layersOf(trial);
      const take: Record<string, (tx: Transaction, id: string) => Promise<unknown>> = {
        has: async (tx: Transaction) => !(await db.has(prefix)) && tx.put(prefix, 'v'),
        count: async (tx: Transaction, id: string) =>
          (await sublevel.count()) === 0 && tx.in(sublevel).put(id, 'v'),
        page: async (tx: Transaction, id: string) =>
          (await records.by('sum').page({ prefix: [1] })).records.length === 0 &&
          tx.in(records).put({ id, sum: 1 }),
        values: async (tx: Transaction, id: string) => {
          for await (const _ of records.by('sum').values({ prefix: [2] })) return false;
          return tx.in(records).put({ id: `other ${id}`, sum: 2 });
        },
      };
      for (const [name, claim] of Object.entries(take)) {
        const taken = await all(times(5, (at) => db.transaction((tx) => claim(tx, `${at}`))));
        assert.equal([name, taken.filter((one) => one !== false).length], [name, 1]);
      }
    },
  ),

  'a read finds none of the writes of tx': async ({ db, range, keys: [a, b] }) => {
    await db.put(a, 'old');
    const found = await db.transaction(async (tx) => {
      await all<unknown>([tx.del(a), tx.put(b, 'new'), tx.keys(range).all()]);
      return [await db.getMany([a, b]), await db.has(b), await db.keys(range).all()];
    });
    assert.equal(found, [['old', undefined], false, [a]]);
  },

  'a read that others share outlasts a conflict and the transaction': marked(
    { forms: steady },
    async ({ db, prefix, own }) => {
      const sublevel = db.sublevel(prefix);
      const names = numbered('k', 3_000);
      await sublevel.batch(names.map((name) => put(name)));
      const [first = '', last = ''] = [names[0], names.at(-1)];
      let runs = 0;
      const found: unknown[] = [];
      const [keys, head] = await db.transaction(async (tx) => {
        await tx.in(sublevel).get(first);
        if (++runs === 1) await asAnother(() => sublevel.put(last, 'between'));
        found.push(await sublevel.get(last));
        const iterator = own(sublevel.keys());
        return [iterator, await iterator.nextv(10)] as const;
      });
      assert.equal(new Set(found), new Set(['between']));
      assert.equal([...head, ...(await keys.all())], names);
    },
  ),

  'a read that would undo a write of tx fails the transaction': async ({ db, keys: [a] }) => {
    await db.put(a, '');
    for (const [name, read] of Object.entries(reads)) {
      const append = async (tx: Transaction) => tx.put(a, `${await read(db, a)}+`);
      const twice = db.transaction((tx) => append(tx).then(() => append(tx)));
      assert.equal([name, await outcome(twice), await db.get(a)], [name, nested, '']);
    }
  },

  'no write rests on a scan that missed a write of tx': async ({ db, range, keys: [a, b] }) => {
    const book = async (tx: Transaction, key: string) => {
      if ((await db.count(range)) === 0) await tx.put(key, 'booked');
    };
    const twice = db.transaction((tx) => book(tx, a).then(() => book(tx, b)));
    assert.equal([await outcome(twice), await db.count(range)], [nested, 0]);
  },

  'a read in an update finds the updates before it': async ({ db, keys: [a] }) => {
    const routes = { direct: <T>(call: Call<T>) => call(), fromTimer };
    for (const [name, read] of Object.entries(reads)) {
      for (const [route, reach] of Object.entries(routes)) {
        await db.put(a, '');
        const append = (value?: string) => `${value}+`;
        const unlessStale = async (value?: string) =>
          (await reach(() => read(db, a))) === value ? append(value) : undefined;
        await Promise.all([append, append, unlessStale].map((change) => db.update(a, change)));
        assert.equal([name, route, await db.get(a)], [name, route, '+++']);
      }
    }
  },

  'an update whose function writes its key fails, unless it returns nothing': async (trial) => {
    const { db, keys } = trial;
    const { records } = await layersOf(trial);
    const [a] = keys;
    await records.put({ id: 'a', sum: 0 });
    const add = (tx: Transaction, first?: () => Promise<unknown>) =>
      tx.in(records).update(['a'], async (record) => {
        await first?.();
        return { ...record, sum: record.sum + 1 };
      });
    const slips = [
      (tx: Transaction) => add(tx, () => add(tx)),
      (tx: Transaction) => tx.update(a, () => tx.put(a, 'inner').then(() => 'outer')),
    ];
    for (const slip of slips) await refused('THEMIS_CONFIG_INVALID', db.transaction<unknown>(slip));
    await db.transaction((tx) => tx.update(a, () => tx.put(a, 'inner').then(() => undefined)));
    assert.equal([await records.get(['a']), await db.get(a)], [{ id: 'a', sum: 0 }, 'inner']);
  },

  'a write after a read that nobody awaits is whole or fails all': async (trial) => {
    const { db, keys } = trial;
    const { records } = await layersOf(trial);
    await records.put({ id: 'a', sum: 0 });
    const ended = db.transaction(async (tx) => {
      const view = tx.in(records);
      leaveRunning(view.get(['a']).then(() => view.put({ id: 'a', sum: 1 })));
      await tx.put(keys[0], 'v');
    });
    const isCommitted = (await outcome(ended)) !== 'THEMIS_TRANSACTION_ENDED';
    const found = [await db.has(keys[0]), (await records.get(['a']))?.sum === 1];
    assert.equal(found, [isCommitted, isCommitted]);
  },

  'a snapshot from before the callback stays out of the checks': marked(
    { forms: steady },
    async ({ db, keys: [a, b], own }) => {
      await db.put(a, 'old');
      const snapshot = own(db.snapshot());
      await db.put(a, 'new');
      await db.transaction(async (tx) => tx.put(b, `${await db.get(a, { snapshot })}`));
      assert.is(await db.get(b), 'old');
    },
  ),

  'a request beside a waiting crowd is served': async ({ db, keys: [a, b] }) => {
    const [entered, rest] = [gate(), gate()];
    let waiting = 0;
    const wait = async () => {
      if (++waiting === crowd) entered.open();
      await rest.opened;
    };
    const running = all(times(crowd, () => db.transaction(wait)));
    await entered.opened;
    await all<unknown>([db.put(a, 'v'), db.update(b, () => 'v')]).finally(rest.open);
    await running;
  },

  'a request that the callback awaits is served': withContext(async ({ db, keys: [a, b] }) => {
    const entered = gate();
    const request = entered.opened.then(() => db.put(a, 'v'));
    await db.transaction(async (tx) => {
      entered.open();
      await request;
      await tx.put(b, 'v');
    });
    assert.equal(await db.getMany([a, b]), ['v', 'v']);
  }),

  'a job of another request that runs in the context of a callback is served': withContext(
    async ({ db, keys: [a, b] }) => {
      // A queue with one worker, which the callback happens to start.
      const [started, queued, drained] = [gate(), gate(), gate()];
      const jobs = [() => queued.opened];
      const work = async () => {
        for (const job of jobs) await job();
      };
      const start = once(() => {
        void work().finally(drained.open);
        started.open();
      });
      const first = db.transaction(async (tx) => {
        await all([tx.put(a, 'uncommitted'), start(), drained.opened]);
      });
      await started.opened;
      let found: unknown[] = [];
      jobs.push(async () => {
        found = [await db.get(a), await outcome(db.update(b, () => 'v'))];
      });
      queued.open();
      await first;
      assert.equal(found, [undefined, 'ok']);
    },
  ),

  'a read that no await leads to loses no write': withContext(async ({ db, keys: [a] }) => {
    for (const [name, read] of Object.entries(reads)) {
      await db.put(a, '+');
      const append = async (tx: Transaction) => tx.put(a, `${await fromTimer(() => read(db, a))}+`);
      const ends = await all(times(6, () => outcome(db.transaction(append))));
      const appended = ends.filter((end) => end === 'ok').length;
      assert.equal([name, (await db.get(a))?.length, appended > 0], [name, 1 + appended, true]);
    }
  }),

  'a count that no await leads to admits no phantom': withContext(async ({ db, range, prefix }) => {
    const admit = (key: string) => async (tx: Transaction) => {
      if ((await fromTimer(() => db.count(range))) < 2) await tx.put(key, 'v');
    };
    await all(numbered(prefix, 6).map((key) => outcome(db.transaction(admit(key)))));
    assert.ok((await db.count(range)) <= 2);
  }),

  'a write in one update fails no other update of its key': async ({ db, keys: [a, b] }) => {
    const change = (at: number) => async (value?: string) => {
      if (at === 3) await db.put(b, 'v');
      return `${value ?? ''}${at}`;
    };
    const ends = await all(times(6, (at) => outcome(db.update(a, change(at)))));
    assert.equal([ends[3], await db.getMany([a, b])], [nested, ['01245', undefined]]);
  },

  'a write that no await leads to spoils two runs at most': withContext(
    async ({ db, keys: [a, b] }) => {
      const credit = async (tx: Transaction) => {
        const balance = (await tx.get(a)) ?? '';
        await fromTimer(() => db.put(a, `${balance}+`));
        await tx.put(b, 'used');
      };
      await refused(nested, db.transaction(credit));
      assert.equal(await db.getMany([a, b]), ['++', undefined]);
    },
  ),

  'work that outlasts the callback is no part of it': async ({ db, keys: [a] }) => {
    const [committed, written] = [gate(), gate()];
    const leaveWork = once(() => {
      void committed.opened.then(() => db.put(a, 'v')).finally(written.open);
    });
    await db.transaction(leaveWork);
    committed.open();
    await written.opened;
    assert.is(await db.get(a), 'v');
  },
};
