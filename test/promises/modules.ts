/** The queue, the store of sessions and the adapter of Keyv. */

import { promisify } from 'node:util';
import expressSession from 'express-session';
import Keyv from 'keyv';
import * as assert from 'uvu/assert';
import type { Themis } from '../../src/index.ts';
import { KeyvThemis } from '../../src/modules/keyv/index.ts';
import {
  openQueue,
  type Queue,
  type QueueJob,
  queueMetrics,
} from '../../src/modules/queue/index.ts';
import { expressStore, sessionStore } from '../../src/modules/session/index.ts';
import { lasting } from './forms.ts';
import { runChild } from './run-child.ts';
import {
  all,
  alone,
  failure,
  gate,
  hourMs,
  marked,
  outcome,
  refused,
  type Topic,
  type Trial,
  times,
  until,
  wrong,
} from './trial.ts';

/** A worker that stops with its trial at the latest. */
function startWorker<Data>(
  { own }: Trial,
  queue: Queue<Data>,
  handle: (job: QueueJob<Data>) => unknown,
  concurrency = 1,
) {
  const stop = new AbortController();
  const working = queue.work(handle, { concurrency, signal: stop.signal });
  void Promise.allSettled([working]);
  return own({
    close() {
      stop.abort();
      return working;
    },
  });
}

const emptied = (queue: Queue<never> | Queue<number> | Queue<string>) =>
  until('no job is left', async () => (await queue.count()) === 0);

/** Blocks the event loop, as `spawnSync` does. */
function stall(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

const leftOf = (db: Themis, name: string) => db.keys({ prefix: `!$$queue{${name}}!` }).all();

export const queues: Topic = {
  'a job is added with its transaction, or not at all': async ({ db, prefix, keys }) => {
    const queue = openQueue<number>(db, prefix);
    const add = (error?: Error) =>
      db.transaction(async (tx) => {
        void tx.in(queue).add(1, { id: 'a' });
        await tx.put(keys[0], 'v');
        if (error !== undefined) throw error;
        return tx.in(queue).add(2, { id: 'a' });
      });
    await refused('NO', add(failure('NO')));
    assert.equal(await leftOf(db, prefix), []);
    assert.equal([await add(), await queue.count()], [{ id: 'a', isNew: false }, 1]);
    assert.equal(
      [await queue.remove('a'), await queue.remove('a'), await leftOf(db, prefix)],
      [true, false, []],
    );
  },

  'one worker keeps the order within a priority, and a delayed job waits': async (trial) => {
    const queue = openQueue<string>(trial.db, trial.prefix);
    await queue.add('never', { id: 'never', delayMs: hourMs });
    await all([...'cdef'].map((data) => queue.add(data)));
    await all([
      queue.add('g', { priority: -1 }),
      queue.add('b', { priority: 1 }),
      queue.add('a', { priority: 2, dueMs: Date.now() - hourMs }),
    ]);
    const done: string[] = [];
    const worker = startWorker(trial, queue, ({ data }) => done.push(data));
    await until('seven have run', () => done.length === 7);
    const dueMs = Date.now() + 50;
    await openQueue(await trial.another(), trial.prefix).add('h', { dueMs });
    await until('the delayed one has run', () => done.length === 8);
    assert.ok(Date.now() >= dueMs);
    await worker.close();
    assert.equal([done.join(''), await queue.count()], ['abcdefgh', 1]);
  },

  'workers run each job once, and no more at once than they may': alone(async (trial) => {
    const queues = [trial.db, await trial.another()].map((db) =>
      openQueue<number>(db, trial.prefix),
    );
    const [done, full] = [[] as number[], gate()];
    let [running, most] = [0, 0];
    const handle = async ({ data }: QueueJob<number>) => {
      most = Math.max(most, ++running);
      if (running === 8) full.open();
      await full.opened;
      done.push(data);
      running--;
    };
    const workers = queues.map((queue) => startWorker(trial, queue, handle, 4));
    await all(times(60, (data) => (queues[data % 2] as Queue<number>).add(data)));
    await emptied(queues[0] as Queue<number>);
    await all(workers.map((worker) => worker.close()));
    assert.equal([done.sort((a, b) => a - b), most], [times(60, (data) => data), 8]);
    assert.equal(await leftOf(trial.db, trial.prefix), []);
  }),

  'a job that throws is retried later, then listed, and can be retried': async (trial) => {
    const queue = openQueue<{ at: Date }>(trial.db, trial.prefix, { attemptsMax: 3, retryMs: 20 });
    const runs: [attempts: number, ms: number][] = [];
    const jobs = new Set<string>();
    startWorker(trial, queue, ({ id, dueMs, attempts }) => {
      jobs.add(`${id} ${dueMs}`);
      if (runs.push([attempts, Date.now()]) <= 3) throw failure('NO');
    });
    const { id } = await queue.add({ at: new Date(5) });
    await until('it has failed', async () => (await queue.failed.count()) === 1);
    const { data, attempts, error } = (await queue.failed.get(id)) ?? {};
    assert.equal([data, attempts, error], [{ at: new Date(5) }, 3, 'Error: failed with NO']);
    const [first = 0, second = 0, third = 0] = runs.map(([, ms]) => ms);
    assert.ok(second - first >= 20 && third - second >= 40);
    assert.equal([await queue.retry(id), await queue.retry(id)], [true, false]);
    await until(
      'it has run again',
      async () => (await leftOf(trial.db, trial.prefix)).length === 0,
    );
    assert.equal(
      runs.map(([attempt]) => attempt),
      [1, 2, 3, 1],
    );
    assert.is(jobs.size, 1, 'all runs have one id and one due time');
  },

  'a job that outlasts its claim runs once, and a stop waits for it': alone(async (trial) => {
    const { db, prefix } = trial;
    const queue = openQueue<number>(db, prefix, { claimMs: 100, attemptsMax: 1 });
    const slots = { prefix: `!$$queue{${prefix}}!!slots!` };
    const release = gate();
    let runs = 0;
    const handle = async () => {
      runs++;
      stall(150);
      await release.opened;
    };
    const workers = times(3, () => startWorker(trial, queue, handle));
    await queue.add(1);
    await until('it runs', () => runs > 0);
    const claims = new Set<string>();
    await until(
      'the claim is renewed',
      async () => claims.add(String(await db.keys(slots).all())).size > 3,
    );
    const stopped = all(workers.map((worker) => worker.close()));
    release.open();
    await stopped;
    assert.equal([runs, await leftOf(db, prefix)], [1, []]);
  }),

  'a removed job is told, and its end spares a new job of its id': async (trial) => {
    const queue = openQueue<string>(trial.db, trial.prefix, { claimMs: 600 });
    const done: string[] = [];
    startWorker(trial, queue, async ({ data, signal }) => {
      done.push(data);
      if (data === 'new') return;
      await trial.db.transaction((tx) =>
        all<unknown>([tx.in(queue).remove('a'), tx.in(queue).add('new', { id: 'a' })]),
      );
      await until('it is told', () => signal.aborted);
    });
    await queue.add('old', { id: 'a' });
    await until('both have run', () => done.length === 2);
    assert.equal(done, ['old', 'new']);
  },

  'the jobs of a killed worker run again': marked(
    { forms: lasting, isAlone: true },
    async (trial) => {
      const { db, lines } = await runChild(trial, 'jobs', 12);
      const queue = openQueue<number>(db, trial.prefix);
      const runs: [data: number, attempts: number][] = [];
      const worker = startWorker(
        trial,
        queue,
        ({ data, attempts }) => runs.push([data, attempts]),
        8,
      );
      await emptied(queue);
      await worker.close();
      assert.is(new Set([...lines.map(Number), ...runs.map(([data]) => data)]).size, 40);
      assert.equal(
        runs.filter(([data]) => data === 0),
        [[0, 2]],
      );
      assert.equal(await leftOf(db, trial.prefix), []);
    },
  ),

  'a schedule runs once in a period, whoever has set it, and goes on after a failure': alone(
    async (trial) => {
      const queues = [trial.db, await trial.another()].map((db) =>
        openQueue<string>(db, trial.prefix, { attemptsMax: 1 }),
      );
      const dues: number[] = [];
      const handle = ({ dueMs }: QueueJob<string>) =>
        dues.push(dueMs) > 1 || Promise.reject(failure('NO'));
      await all(queues.map((queue) => queue.schedule('report', { everyMs: 50 }, 'data')));
      const workers = queues.map((queue) => startWorker(trial, queue, handle));
      await until('it has run four times', () => dues.length >= 4);
      await all(workers.map((worker) => worker.close()));
      assert.ok(
        dues.every((dueMs, at) => dueMs % 50 === 0 && dueMs > (dues[at - 1] ?? 0)),
        `${dues}`,
      );
      const failed = await queues[0]?.failed.values().all();
      assert.equal(
        failed?.map(({ id }) => id),
        [`report@${new Date(Number(dues[0])).toISOString()}`],
      );
    },
  ),

  'a change of a schedule keeps an owed run, repeats none, and replaces no job': async (trial) => {
    const queue = openQueue<string>(trial.db, trial.prefix);
    await queue.add('job', { id: 'job' });
    await refused('THEMIS_CONFIG_INVALID', queue.schedule('job', { everyMs: hourMs }, 'no'));
    await queue.schedule('report', { everyMs: 2 ** 42 }, 'first');
    await queue.schedule('report', { cron: '0 0 29 2 *' }, 'owed');
    const done: string[] = [];
    const worker = startWorker(trial, queue, ({ data }) => done.push(data));
    await until('two have run', () => done.length === 2);
    await worker.close();
    await queue.schedule('report', { everyMs: 2 ** 42 }, 'repeated');
    await queue.add('last', { priority: -1 });
    startWorker(trial, queue, ({ data }) => done.push(data));
    await until('the last has run', () => done.includes('last'));
    assert.equal(done, ['job', 'owed', 'last']);
  },

  'each failure of an id is listed, and remove spares them': async (trial) => {
    const queue = openQueue<string>(trial.db, trial.prefix, { attemptsMax: 1 });
    startWorker(trial, queue, () => Promise.reject(failure('NO')));
    for (const data of ['first', 'second']) {
      await queue.add(data, { id: 'a' });
      await emptied(queue);
    }
    assert.is(await queue.remove('a'), false);
    const failed = await queue.failed.values().all();
    assert.equal(
      failed.map(({ data }) => data),
      ['first', 'second'],
    );
  },

  'changes during a run give one more run, with the last data': async (trial) => {
    const queue = openQueue<string>(trial.db, trial.prefix);
    const done: string[] = [];
    const handle = async ({ id, data }: QueueJob<string>) => {
      if (data === 'a') for (const next of 'bc') await queue.add(next, { id, rerun: true });
      done.push(data);
    };
    startWorker(trial, queue, handle, 4);
    await queue.add('a');
    await emptied(queue);
    assert.equal(done, ['a', 'c']);
  },

  'large jobs that fail together are all listed with their data': alone(async (trial) => {
    const queue = openQueue<string>(trial.db, trial.prefix, { attemptsMax: 1 });
    const lengths = [300_000, 300_001, 300_002, 900_000];
    for (const length of lengths) await queue.add('x'.repeat(length), { id: `${length}` });
    startWorker(trial, queue, () => Promise.reject(failure('NO')), lengths.length);
    await emptied(queue);
    const failed = await queue.failed.values().all();
    assert.equal(
      failed.map(({ data }) => data.length),
      lengths,
    );
    await queue.failed.clear();
  }),

  'an operator sees the jobs of each status': async (trial) => {
    const queue = openQueue<string>(trial.db, trial.prefix);
    const statuses = ['failed', 'running', 'waiting', 'delayed'] as const;
    for (const id of statuses) await queue.add(id, { id, delayMs: id === 'delayed' ? hourMs : 0 });
    const begun = gate();
    startWorker(trial, queue, async ({ id, signal, skipRetries }) => {
      skipRetries();
      if (id === 'failed') throw new Error('outer', { cause: failure('NO') });
      begun.open();
      if (id === 'running') await until('it is removed', () => signal.aborted);
    });
    await begun.opened;
    const { longestWaitMs, ...counts } = await queue.stats();
    assert.equal(counts, { waiting: 1, delayed: 1, running: 1, failed: 1 });
    assert.ok(longestWaitMs < hourMs);
    await refused('THEMIS_CONFIG_INVALID', Reflect.apply(queue.count, queue, ['failed']));
    const listed: string[] = [];
    for (const status of statuses) for await (const { id } of queue.jobs(status)) listed.push(id);
    assert.equal([listed, (await queue.get('delayed'))?.data], [statuses, 'delayed']);
    assert.match(String((await queue.failed.get('failed'))?.causes), 'failed with NO');
    const metrics = await queueMetrics(trial.db);
    assert.match(metrics, `themis_queue_jobs{queue="${trial.prefix}",status="running"} 1`);
    assert.match(metrics, `_run_seconds_count{queue="${trial.prefix}",outcome="failed"} 1`);
    assert.is(await queue.remove('running'), true);
  },

  'mistakes are refused': async ({ db, prefix }) => {
    const queue = openQueue(db, prefix);
    const mistakes: (() => unknown)[] = [
      () => openQueue(db, 'a b'),
      () => openQueue(db, prefix, wrong({ attempts: 3 })),
      ...[
        { delay: 5 },
        { delayMs: -1 },
        { dueMs: new Date() },
        { delayMs: 1, dueMs: 1 },
        { id: 7 },
        { dueMs: Math.floor(Date.now() / 1_000) },
        { rerun: true },
        { priority: 0.5 },
      ].map((options) => () => queue.add(1, wrong(options))),
      ...[
        '* * * * *',
        { cron: '61 * * * *' },
        { cron: '0 0 30 2 *' },
        { cron: '0 3 * * *', timeZone: 'Mars' },
        { cron: '0 3 * * *', timeZone: '' },
        { everyMs: 0 },
        {},
      ].map((schedule) => () => queue.schedule('a', wrong(schedule), 1)),
      () => queue.work(() => 1, { concurrency: 0 }),
      () => queue.work(wrong(undefined)),
      () => queue.work(() => 1, { signal: wrong(new AbortController()) }),
      () => queue.work(() => 1, wrong(AbortSignal.abort())),
    ];
    for (const [at, mistake] of mistakes.entries())
      assert.is(await outcome(mistake), 'THEMIS_CONFIG_INVALID', `${at}`);
    await refused('THEMIS_RECORD_INVALID', queue.add({ run: () => 1 }));
  },
};

function sessionsOf({ db, prefix }: Trial) {
  const { get, set, touch, destroy, compareAndSet, ...whole } = sessionStore(db, {
    name: prefix,
    ttlMs: hourMs,
  });
  return {
    all: promisify<unknown>(whole.all),
    length: promisify<unknown>(whole.length),
    clear: promisify<unknown>(whole.clear),
    get: promisify<string, unknown>(get),
    set: promisify<string, object, unknown>(set),
    touch: promisify<string, object, unknown>(touch),
    destroy: promisify<string, unknown>(destroy),
    compareAndSet: promisify<string, string, object, unknown>(compareAndSet),
  };
}

export const adapters: Topic = {
  'a session lasts as long as its cookie, or else for ttlMs': async (trial) => {
    const sessions = sessionsOf(trial);
    const hoursLeft = async () => {
      const { expiresMs = 0 } = (await trial.db.sublevel(trial.prefix).getEntry('a')) ?? {};
      return Math.round((expiresMs - Date.now()) / hourMs);
    };
    await sessions.set('a', { cookie: { expires: null }, user: 'ada' });
    assert.is(await hoursLeft(), 1);
    const expires = new Date(Date.now() + 100 * hourMs);
    await sessions.touch('a', { cookie: { expires }, user: 'outdated' });
    assert.equal(
      [await hoursLeft(), await sessions.get('a')],
      [100, { cookie: { expires: expires.toJSON() }, user: 'ada' }],
    );
    await sessions.set('a', { cookie: { expires: new Date(0) } });
    await until('it has expired', async () => (await sessions.get('a')) === undefined);
  },

  'a read renews a session, unless its cookie expires': async (trial) => {
    const stored = trial.db.sublevel<string, object>(trial.prefix, { valueEncoding: 'json' });
    const expiresMs = Date.now() + hourMs / 2;
    for (const expires of [null, new Date(expiresMs)]) {
      await stored.put('a', { cookie: { expires } }, { expiresMs });
      await sessionsOf(trial).get('a');
      assert.is(Number((await stored.getEntry('a'))?.expiresMs) > expiresMs, expires === null);
    }
  },

  'all and length skip ended sessions, and no request undoes a clear': async (trial) => {
    const sessions = sessionsOf(trial);
    for (const id of 'ab') await sessions.set(id, { user: id });
    await sessions.destroy('b');
    assert.equal([await sessions.all(), await sessions.length()], [[{ user: 'a', id: 'a' }], 1]);
    await sessions.clear();
    await sessions.set('a', { user: 'a' });
    assert.is(await sessions.length(), 0);
  },

  'a session has ended as soon as its logout is called': async (trial) => {
    const sessions = sessionsOf(trial);
    await sessions.set('a', { user: 'ada' });
    const [, during] = await Promise.all([sessions.destroy('a'), sessions.get('a')]);
    assert.equal([during, await sessions.get('a')], [undefined, undefined]);
  },

  'a slow request does not undo the age that another has saved': async (trial) => {
    const sessions = sessionsOf(trial);
    const remembered = { cookie: { originalMaxAge: 100 * hourMs }, user: 'ada' };
    await sessions.set('a', remembered);
    await sessions.touch('a', { cookie: { originalMaxAge: hourMs } });
    assert.equal(await sessions.get('a'), remembered);
    const shortened = { ...remembered, cookie: { originalMaxAge: hourMs } };
    await sessions.touch('a', shortened);
    assert.equal(await sessions.get('a'), shortened);
  },

  'a touch keeps what was saved since its read, and no change of the request': async (trial) => {
    const [sessions, others] = [sessionsOf(trial), sessionsOf(trial)];
    const touched = async (between: () => Promise<unknown>) => {
      const read = Object.assign((await sessions.get('a')) as object, { user: 'changed' });
      await between();
      await sessions.touch('a', { ...read, cookie: { path: '/' } });
      return others.get('a');
    };
    await sessions.set('a', { cookie: {}, user: 'ada' });
    assert.equal(await touched(async () => null), { cookie: { path: '/' }, user: 'ada' });
    const saved = await touched(() => others.set('a', { cookie: {}, user: 'bob' }));
    assert.equal(saved, { cookie: { path: '/' }, user: 'bob' });
    assert.is(await touched(() => others.destroy('a')), undefined);
  },

  "the store for Express is one of express-session's": async ({ db }) => {
    assert.instance(expressStore(expressSession, db), expressSession.Store);
  },

  'no request undoes a logout': async (trial) => {
    const sessions = sessionsOf(trial);
    const session = { cookie: {}, user: 'ada' };
    await sessions.set('a', session);
    await sessions.compareAndSet('a', 'a', session);
    await refused('ENOENT', sessions.compareAndSet('a', 'another generation', session));
    await all([sessions.set('a', session), sessions.destroy('a'), sessions.touch('a', session)]);
    await sessions.set('a', session);
    await refused('ENOENT', sessions.compareAndSet('a', 'a', session));
    assert.is(await sessions.get('a'), undefined);
  },

  'a Keyv may change its namespace, but not that of another Keyv': async ({ db, prefix }) => {
    const store = new KeyvThemis(db, { name: prefix }).on('error', () => undefined);
    const first = new Keyv({ store, throwOnErrors: true });
    first.namespace = 'prices';
    await first.set('tea', 3);
    assert.is(await first.get('tea'), 3);
    await refused('THEMIS_CONFIG_INVALID', async () => new Keyv({ store, namespace: 'tokens' }));
    assert.is(await first.get('tea'), 3);
  },

  "Keyv's namespaces share no key": async ({ db, prefix }) => {
    const [one, other] = ['a', 'a:b'].map(
      (namespace) =>
        new Keyv({ store: new KeyvThemis(db, { name: prefix }), namespace, throwOnErrors: true }),
    ) as [Keyv, Keyv];
    await all([one.set('b:c', 1, hourMs), other.set('c', 2)]);
    const entries: unknown[] = [];
    for await (const entry of one.iterator()) entries.push(entry);
    assert.equal([entries, await one.delete('none')], [[['b:c', 1]], false]);
    await one.clear();
    assert.equal(
      [await one.has('b:c'), await other.getMany(['c', 'd']), await other.delete('c')],
      [false, [2, undefined], true],
    );
  },
};
