/** Ordinary patterns cost what they should. The checks count runs, entries and held objects. */
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as assert from 'uvu/assert';
import type { Themis, Transaction } from '../../src/index.ts';
import * as fc from '../fixtures/properties.ts';
import { withClock } from '../fixtures/thread-clock.ts';
import { openNew, steady } from './forms.ts';
import { ownWritesPassed } from './internals.ts';
import {
  all,
  asAnother,
  fill,
  gate,
  hourMs,
  KiB,
  marked,
  numbered,
  once,
  outcome,
  protocols,
  put,
  refused,
  type Topic,
  type Trial,
  times,
  until,
} from './trial.ts';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

function whenFreed(what: string, references: readonly WeakRef<object>[]): Promise<void> {
  return until(`${what} are freed`, async () => {
    await setImmediate();
    collectGarbage();
    return references.every((reference) => reference.deref() === undefined);
  });
}

async function takeFirst(tx: Transaction, range: object): Promise<string | undefined> {
  const [key] = await tx.keys({ ...range, limit: 1 }).all();
  if (key !== undefined) await tx.del(key);
  return key;
}

async function emptyQueue(db: Themis, workers: readonly Themis[], prefix: string): Promise<void> {
  const jobs = numbered(prefix, 30);
  await fill(db, jobs);
  const taken: string[] = [];
  let runs = 0;
  const work = async (worker: Themis) => {
    for (;;) {
      const job = await worker.transaction((tx) => {
        runs++;
        return takeFirst(tx, { prefix });
      });
      if (job === undefined) return;
      taken.push(job);
    }
  };
  await all(workers.map(work));
  assert.equal(taken.sort(), jobs);
  assert.ok(runs <= 4 * jobs.length, `${runs} runs`);
}

export const patterns: Topic = {
  'a sublevel for each request is freed': async ({ db, prefix }) => {
    const serve = async () => {
      const tenant = db.sublevel(prefix);
      await tenant.sublevel('users').keys().all();
      return new WeakRef(tenant);
    };
    const references = await all(times(3, serve));
    // V8 may keep the last object that a function has used.
    await serve();
    await whenFreed('the sublevels', references);
  },

  'sublevels close with their database': async ({ db, site, prefix }) => {
    const [idle, heard] = [db.sublevel(prefix), db.sublevel(prefix).sublevel('below')];
    await all([idle.open(), heard.open()]);
    const [events, batch] = [[] as string[], db.sublevel(prefix)];
    heard.once('closed', () => events.push('closed'));
    await batch.open();
    const chained = batch.batch();
    await site.reopen(async () => {
      assert.equal([idle.status, heard.status, events], ['closed', 'closed', ['closed']]);
      await refused('LEVEL_DATABASE_NOT_OPEN', idle.get('a'));
      await refused('LEVEL_DATABASE_NOT_OPEN', idle.open());
      await refused('LEVEL_BATCH_NOT_OPEN', () => chained.put('a', 'v'));
    });
  },

  'the events of one key have the order of its writes': async ({ db, prefix }) => {
    const level = db.sublevel(prefix);
    const seen: unknown[] = [];
    level.on('write', ([first]) => seen.push(first.value));
    const { signal } = new AbortController();
    const writes: ((key: string, value: string) => Promise<void>)[] = [
      (key, value) => level.put(key, value),
      (key, value) => level.put(key, value, { signal }),
      (key, value) => level.batch([{ type: 'put', key, value }]),
      (key, value) => level.batch().put(key, value).write(),
      (key, value) => level.batch([{ type: 'put', key, value, ifAbsent: value === 'first' }]),
    ];
    for (const [one, first] of writes.entries()) {
      for (const [other, second] of writes.entries()) {
        const key = `${one} then ${other}`;
        await all([first(key, 'first'), second(key, 'second')]);
        assert.equal(seen.splice(0), ['first', 'second'], key);
      }
    }
  },

  'a closed sublevel takes no increment': async ({ db, prefix }) => {
    const level = db.sublevel(prefix);
    await level.close();
    await refused('LEVEL_DATABASE_NOT_OPEN', level.increment('a'));
  },

  'the iterators of a transaction end with it': async ({ db, prefix, keys, range }) => {
    await fill(db, keys);
    const sublevel = db.sublevel(prefix);
    const peek = async (tx: Transaction) => {
      const iterators = [tx.keys(range), tx.iterator(range), tx.in(sublevel).values()];
      for (const iterator of iterators) await iterator.next();
      return iterators;
    };
    const references = (await db.transaction(peek)).map((iterator) => new WeakRef(iterator));
    for (const iterator of await db.transaction(peek)) {
      await refused('THEMIS_TRANSACTION_ENDED', iterator.next());
    }
    await whenFreed('the iterators', references);
  },

  'taking first keys in one transaction is linear': marked(
    { forms: steady },
    async ({ db, prefix }) => {
      const range = { prefix: `{${prefix}}` };
      const jobs = numbered(range.prefix, 60);
      await fill(db, jobs);
      const read = await ownWritesPassed(() =>
        db.transaction(
          async (tx) => {
            for (const job of jobs.slice(0, 30)) assert.is(await takeFirst(tx, range), job);
            for (const job of jobs.slice(30).reverse()) {
              assert.is(await takeFirst(tx, { ...range, reverse: true }), job);
            }
          },
          { timeoutMs: 120_000 },
        ),
      );
      assert.ok(read <= 4 * jobs.length, `${read} steps`);
    },
  ),

  'scans after deletes and puts give what a sorted set gives': marked(
    { forms: ['plain', 'memory', 'replicas'] },
    async ({ db, prefix }) => {
      const keys = numbered(prefix, 8);
      const key = fc.constantFrom(...keys);
      const step = fc.record({
        kind: fc.constantFrom('take', 'take', 'put', 'seek'),
        key,
        reverse: fc.boolean(),
        lower: fc.constantFrom({ gte: keys[0] }, { gt: keys[0] }, { gte: keys[2] }),
        upper: fc.constantFrom({ lte: keys[7] }, { lt: keys[7] }, { lt: keys[4] }),
      });
      await fill(db, keys);
      const undo = new Error('undo');
      const holds = fc.property(fc.array(step, { minLength: 20, maxLength: 40 }), (steps) =>
        db
          .transaction(async (tx) => {
            const model = new Set(keys);
            for (const { kind, key, reverse, lower, upper } of steps) {
              const bounds: Record<string, string | undefined> = { ...lower, ...upper };
              const { gt = '', gte = '', lt = '~', lte = '~' } = bounds;
              const isInside = (one: string) => one > gt && one >= gte && one < lt && one <= lte;
              const left = [...model].filter(isInside).sort();
              if (reverse) left.reverse();
              const range = { ...bounds, reverse };
              if (kind === 'put') await tx.put(key, 'v').then(() => model.add(key));
              else if (kind === 'take') {
                assert.is(await takeFirst(tx, range), left[0]);
                model.delete(left[0] ?? '');
              } else if (isInside(key)) {
                const iterator = tx.keys(range);
                iterator.seek(key);
                assert.equal(
                  await iterator.all(),
                  left.filter((one) => (reverse ? one <= key : one >= key)),
                );
              }
            }
            throw undo;
          })
          .catch((error) => {
            if (error !== undo) throw error;
          }),
      );
      await fc.assert(holds, { numRuns: 25 });
    },
  ),

  "workers of one queue do not repeat each other's work": marked(
    { forms: steady },
    async ({ db, another, prefix }) => {
      await emptyQueue(db, await all(times(8, another)), prefix);
    },
  ),

  'workers of one queue do not repeat it either where every scan needs a thread': marked(
    { forms: ['plain'] },
    async ({ own, prefix }) => {
      const db = own(await openNew('plain', { kernel: 'portable' }));
      await emptyQueue(
        db,
        times(8, () => db),
        prefix,
      );
    },
  ),
};

/** Values that expire an hour apart, and a clock half an hour before the first expiry. */
async function slidingWindow(db: Themis, prefix: string) {
  const keys = numbered(prefix, 40);
  const startMs = Date.now() + hourMs;
  await db.batch(keys.map((key, at) => ({ ...put(key), expiresMs: startMs + at * hourMs })));
  const clock = { offsetMs: hourMs / 2 };
  /** Returns the key that expires. */
  const passHour = (): string => {
    clock.offsetMs += hourMs;
    return keys[Math.floor(clock.offsetMs / hourMs) - 1] ?? '';
  };
  return { range: { prefix }, clock, passHour };
}

/** Every way to find a value expired. */
function readsOf({ db, site, takeSnapshot }: Trial) {
  const reads: Record<string, (key: string) => Promise<unknown> | unknown> = {
    get: (key) => db.get(key),
    hasMany: (key) => db.hasMany([key, `${key}!`]),
    getEntry: (key) => db.getEntry(key),
    count: (key) => db.count({ gte: key, lte: key }),
    'scan in a transaction': (key) => db.transaction((tx) => tx.count({ gte: key, lte: key })),
    snapshot: async (key) => {
      const snapshot = await takeSnapshot();
      await db.get(key, { snapshot }).finally(() => snapshot.close());
    },
  };
  const getSync = (key: string) => db.getSync(key);
  return Object.entries(site.isExclusive ? { ...reads, getSync } : reads);
}

export const shortLived: Topic = {
  'a transaction commits among short-lived values, however it reads them': marked(
    { forms: steady },
    async ({ db, prefix, keys }) => {
      for (const [at, protocol] of protocols.entries()) {
        const name = at === 0 ? `{${prefix}}` : `${prefix}${protocol}`;
        const { range, clock, passHour } = await slidingWindow(db, `${name}window`);
        const work = async (tx: Transaction) => {
          const first = await tx.keys({ ...range, limit: 1 }).all();
          passHour();
          const found = [await tx.getMany(first), await tx.keys({ ...range, limit: 1 }).all()];
          await tx.batch((at === 0 ? [name] : keys).map((key) => put(key)));
          assert.equal(found, [['v'], first]);
        };
        await withClock(clock, () => db.transaction(work, { protocol }));
      }
    },
  ),

  'a transaction does not commit after another call has found its value expired': marked(
    { forms: steady },
    async (trial) => {
      const { db, prefix, keys } = trial;
      for (const [at, [kind, read]] of readsOf(trial).entries()) {
        const name = at % 2 === 0 ? `{${prefix}}${at}` : `${prefix}${at}`;
        const protocol = at === 1 ? 'three-phase' : 'two-phase';
        const { range, clock, passHour } = await slidingWindow(db, `${name}window`);
        const work = async (tx: Transaction) => {
          const hits = `${await tx.count(range)}`;
          await tx.batch((at % 2 === 0 ? [name] : keys).map((key) => put(key, hits)));
          await setImmediate();
          await asAnother(() => read(passHour()));
        };
        const ended = withClock(clock, () => db.transaction(work, { protocol, attemptsMax: 3 }));
        assert.is(await outcome(ended), 'THEMIS_TRANSACTION_CONFLICT', kind);
        // A change of leader would be the last conflict's cause.
        if (trial.site.access.kind === 'plain')
          assert.match(`${await ended.catch(String)}`, /expiresMs/);
      }
    },
  ),

  'a callback that has missed a commit does not see the expiries after it': marked(
    { forms: steady },
    async ({ db, another, prefix, keys }) => {
      const other = await another();
      for (const elsewhere of [[], keys]) {
        const name = `{${prefix}}${elsewhere.length}`;
        const { range, clock, passHour } = await slidingWindow(db, `${name}window`);
        const committed = gate();
        let [runs, reading] = [0, Promise.resolve(true)];
        const work = async (tx: Transaction) => {
          await tx.count(range);
          await tx.batch([name, ...elsewhere].map((key) => put(key)));
          const [expired, begun] = [passHour(), gate()];
          if (++runs !== 3) return;
          const read = async (reader: Transaction) => {
            const isWritten = await reader.has(name);
            begun.open();
            await committed.opened;
            return isWritten || reader.has(expired);
          };
          await setImmediate();
          reading = asAnother(() => other.transaction(read));
          await begun.opened;
        };
        await withClock(clock, async () => {
          await db.transaction(work).finally(committed.open);
          assert.ok(await reading);
        });
      }
    },
  ),

  'an iterator of a callback gives all values of one time': async ({ db, prefix }) => {
    const keys = numbered(prefix, 40);
    await db.batch(
      keys.map((key) => put(key, 'v'.repeat(8 * KiB))),
      { ttlMs: hourMs },
    );
    const clock = { offsetMs: 0 };
    const work = async (tx: Transaction) => {
      const iterator = tx.values({ prefix });
      const first = await iterator.nextv(1);
      clock.offsetMs = 2 * hourMs;
      return first.length + (await iterator.all()).length;
    };
    assert.is((await withClock(clock, () => db.transaction(work))) % keys.length, 0);
  },

  'a callback sees no value whose expiry came before a write that it sees': async ({
    db,
    prefix,
  }) => {
    const [reservation, order] = [`{${prefix}}hold`, `{${prefix}}order`];
    await db.put(reservation, 'v', { ttlMs: hourMs });
    await db.getMany([reservation, order]);
    const clock = { offsetMs: 0 };
    let wasOrderLate = false;
    const look = once(async () => {
      clock.offsetMs = 2 * hourMs;
      wasOrderLate = !(await db.has(reservation)) && !(await db.has(order));
    });
    const read = async (tx: Transaction) => {
      const isOrdered = await tx.has(order);
      await look();
      return (await tx.has(reservation)) && isOrdered;
    };
    const [, wasOrderInTime] = await withClock(clock, () => {
      return Promise.all([db.put(order, 'v'), db.transaction(read)]);
    });
    assert.not(wasOrderLate && wasOrderInTime);
  },

  'renewals of a value do not let a transaction outlast it': marked(
    { forms: steady },
    async ({ db, keys: [a, b] }) => {
      const reads = [
        (tx: Transaction) => tx.has(a),
        async (tx: Transaction) => (await tx.count({ gte: a, lte: a })) > 0,
      ];
      for (const read of reads) {
        const renew = (beat: number) =>
          db.put(a, 'v', { expiresMs: Date.now() + hourMs + 1000 * beat });
        const clock = { offsetMs: 0 };
        let runs = 0;
        const work = async (tx: Transaction) => {
          const isThere = await read(tx);
          await tx.put(b, 'v');
          if (++runs <= 4) await asAnother(() => renew(runs));
          else clock.offsetMs = 2 * hourMs;
          return isThere;
        };
        await renew(0);
        assert.is(await withClock(clock, () => db.transaction(work)), false);
      }
    },
  ),

  'a transaction that outlasts the values of a range does not outlast a key': marked(
    { forms: steady },
    async ({ db, prefix, keys: [a, b] }) => {
      const window = numbered(`${prefix}window`, 20);
      const startMs = Date.now() + hourMs;
      await db.batch(window.map((key, at) => ({ ...put(key), expiresMs: startMs + at * hourMs })));
      await db.put(a, 'session', { expiresMs: startMs + 2 * hourMs });
      const clock = { offsetMs: hourMs / 2 };
      const work = async (tx: Transaction) => {
        const isThere = await tx.has(a);
        await tx.put(b, `${await tx.count({ prefix: `${prefix}window` })}`);
        clock.offsetMs += hourMs;
        return isThere;
      };
      assert.is(await withClock(clock, () => db.transaction(work)), false);
    },
  ),

  'a transaction commits although a value that it reads expires in each run': marked(
    { forms: steady },
    async ({ db, prefix, keys: [a] }) => {
      const window = numbered(`${prefix}window`, 20);
      const startMs = Date.now() + hourMs;
      await db.batch(window.map((key, at) => ({ ...put(key), expiresMs: startMs + at * hourMs })));
      const clock = { offsetMs: hourMs / 2 };
      const count = async (tx: Transaction) => {
        const hits = await tx.count({ prefix: `${prefix}window` });
        clock.offsetMs += hourMs;
        await tx.put(a, `${hits} ${await tx.get(a)}`);
      };
      await withClock(clock, () => db.transaction(count, { attemptsMax: 10 }));
      // The third run commits, unless a change of leader has cost an attempt.
      assert.match((await db.get(a)) ?? '', /^1[1-8] undefined$/);
    },
  ),

  'it never renews a value that has expired': marked({ forms: steady }, async ({ db, prefix }) => {
    const window = numbered(`${prefix}{window}`, 20);
    const startMs = Date.now() + hourMs;
    await db.batch(window.map((key, at) => ({ ...put(key), expiresMs: startMs + at * hourMs })));
    const clock = { offsetMs: hourMs / 2 };
    const renew = async (tx: Transaction) => {
      await tx.batch((await tx.keys({ prefix }).all()).map((key) => put(key)));
      clock.offsetMs += hourMs;
    };
    await refused(
      'THEMIS_TRANSACTION_CONFLICT',
      withClock(clock, () => db.transaction(renew, { attemptsMax: 6 })),
    );
  }),
};
