/** docs/reference/GUARANTEES.md: every function of a user runs in the async context of its request. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import type { Collection, Themis, Transaction } from '../../src/index.ts';
import { KeyvThemis } from '../../src/modules/keyv/index.ts';
import { openQueue } from '../../src/modules/queue/index.ts';
import { sessionStore } from '../../src/modules/session/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { lasting, openBy, steady } from './forms.ts';
import {
  all,
  asAnother,
  type Check,
  failure,
  gate,
  large,
  type Marks,
  marked,
  once,
  outcome,
  put,
  refused,
  type Topic,
  type Trial,
  take,
  times,
} from './trial.ts';

const requests = new AsyncLocalStorage<string>();

interface Scene extends Trial {
  /** Notes that `what` runs for `request`, and returns the request. */
  see(what: string, request: string): string;
  /** Starts `count` requests in one tick. */
  crowd(count: number, serve: (request: string) => Promise<unknown>): Promise<unknown>;
}

interface Row extends Marks {
  /** The functions that `run` must see. */
  readonly functions: readonly string[];
  run(scene: Scene): Promise<unknown>;
}

/** More than one group of results. */
const manyResults = 40;

/** For the callback of a transaction that has read `key`: makes its first run conflict. */
function conflictOnce(db: Pick<Themis, 'put'>, key: string): () => Promise<void> {
  return once(() => asAnother(() => db.put(key, 'conflict')));
}

/** A sublevel whose values name their requests, with a function at every place that takes one. */
function observed({ db, prefix, see }: Scene, hasListeners = true) {
  const valueEncoding = {
    name: 'observed',
    format: 'utf8',
    encode: (request: string) => see('encode', request),
    decode: (stored: string) => stored,
  } as const;
  const level = db.sublevel<string, string>(prefix, { valueEncoding });
  const seeWrite = (what: string, write: object) => see(what, Reflect.get(write, 'value'));
  level.hooks.prewrite.add((write: object) => void seeWrite('prewrite', write));
  if (!hasListeners) return level;
  level.on('write', (writes: object[]) => writes.map((write) => seeWrite('write', write)));
  level.on('clear', ({ gte }: { gte: string }) => see('clear', gte));
  return level;
}

function decoding({ see }: Scene, request: string) {
  const decode = (stored: string) => see('decode', request) && stored;
  return { name: `decoding ${request}`, format: 'utf8', encode: String, decode } as const;
}

interface Note {
  id: string;
  count: number;
}

/** Each request opens the collection with functions of its own. */
function notesOf({ db, prefix, see }: Scene, request: string, isMigrated = false) {
  const validate = (note: unknown) => {
    see('validate', request);
    return { value: note as Note };
  };
  const migrate = (note: Note) => see('migrate', request) && note;
  return db.collection(prefix, {
    schema: { '~standard': { version: 1, vendor: 'test', validate } },
    key: ['id'],
    computed: { twice: (note: Note) => see('compute', request) && note.count * 2 },
    indexes: { byTwice: ['twice'], ...(isMigrated && { byCount: ['count'] }) },
    ...(isMigrated && { migrations: { 1: migrate } }),
    onMigration: () => see('onMigration', request),
    onProgress: () => see('onProgress', request),
  } as never) as Promise<unknown> as Promise<Collection<Note, [string], { byTwice: ['count'] }>>;
}

function aborted(signal: AbortSignal, listener: () => unknown): Promise<unknown> {
  return new Promise((resolve) => signal.addEventListener('abort', () => resolve(listener())));
}

const rows: Readonly<Record<string, Row>> = {
  'callbacks of transactions, in first runs and after conflicts': {
    functions: ['callback', 'continuation', 'tx.update'],
    run: ({ db, prefix, see, crowd }) =>
      crowd(6, (request) => {
        const key = prefix + request;
        const conflict = conflictOnce(db, key);
        return db.transaction(async (tx) => {
          see('callback', request);
          await tx.get(key);
          await conflict();
          await tx.update(key, () => see('tx.update', request));
          see('continuation', request);
        });
      }),
  },

  'a repeated callback, whose first run has read in a context of its own': {
    functions: ['callback'],
    run: ({ db, prefix, see, crowd }) =>
      crowd(2, (request) => {
        const key = prefix + request;
        const conflict = conflictOnce(db, key);
        return db.transaction(async (tx) => {
          see('callback', request);
          await requests.run('an inner span', () => tx.keys({ gte: key, lte: key }).all());
          await conflict();
          await tx.put(key, request);
        });
      }),
  },

  'hooks, encodings and listeners of transactions that commit together': {
    functions: ['encode', 'prewrite', 'write'],
    run(scene) {
      const level = observed(scene);
      return scene.crowd(manyResults, async (request) => {
        await level.transaction((tx) => tx.put(request, request));
        await level.transaction((tx) => setImmediate().then(() => tx.put(request, request)));
      });
    },
  },

  'hooks, encodings and listeners of writes': {
    functions: ['encode', 'prewrite', 'write', 'clear'],
    run(scene) {
      const level = observed(scene);
      return scene.crowd(4, async (request) => {
        const own = { gte: request, lte: request };
        await level.put('shared', request);
        await level.put(request, request, { ifAbsent: true });
        await level.batch([put('shared', request)]);
        await level.batch().put('shared', request).write();
        await level.update('shared', () => request);
        await scene.db.commit([{ ...put('shared', request), sublevel: level }]);
        await level.transaction((tx) => tx.clear(own));
        await level.clear(own);
      });
    },
  },

  'updates of one key, which share a commit': {
    functions: ['change', 'decode', 'encode', 'prewrite'],
    async run(scene) {
      const level = observed(scene, false);
      await scene.crowd(8, (request) => level.update('k', () => scene.see('change', request)));
      await scene.crowd(8, (request) => {
        const valueEncoding = decoding(scene, request);
        return level.update('k', () => request, { valueEncoding } as object);
      });
    },
  },

  'hooks and listeners of increments of one key': {
    functions: ['prewrite', 'write'],
    run({ db, prefix, see, crowd }) {
      return crowd(4, (request) => {
        const level = db.sublevel(prefix);
        level.hooks.prewrite.add(() => void see('prewrite', request));
        level.on('write', () => see('write', request));
        return level.increment('k');
      });
    },
  },

  'encodings of reads and watches, and the loop over a watch': {
    functions: ['decode', 'watch'],
    async run(scene) {
      const { db, range, keys } = scene;
      const [started, written] = [times(3, gate), gate()];
      const reading = scene.crowd(started.length, async (request) => {
        const own = { valueEncoding: decoding(scene, request) } as object;
        await using watch = db.watch({ ...range, ...own });
        await watch.started().finally(() => started[Number(request.at(-1))]?.open());
        await take(watch, keys.length);
        scene.see('watch', request);
        await written.opened;
        await all<unknown>([
          db.get(keys[0], own),
          db.getMany([...keys], own),
          db.getEntry(keys[0], own),
          db.iterator({ ...range, ...own }).all(),
          Array.fromAsync(db.values({ ...range, ...own })),
          db.transaction((tx) => tx.get(keys[0], own)),
        ]);
      });
      await all(started.map(({ opened }) => opened));
      await all([reading, db.batch(keys.map((key) => put(key))).finally(written.open)]);
    },
  },

  'calls that wait for the open of a sublevel': {
    functions: ['postopen', 'open', 'encode', 'prewrite', 'write', 'change', 'decode'],
    async run(scene) {
      await scene.db.sublevel(scene.prefix).put('k', 'old');
      const level = requests.run('opener', () => observed(scene));
      level.hooks.postopen.add(async () => void scene.see('postopen', 'opener'));
      level.on('open', () => scene.see('open', 'opener'));
      const opened = requests.run('opener', () => level.open());
      await all([opened, callsOf(scene, level)]);
    },
  },

  'calls that wait for the open of the database': {
    forms: steady,
    isAlone: true,
    functions: ['opening', 'open', 'closing', 'closed', 'encode', 'prewrite', 'write'],
    async run(scene) {
      const db = await scene.another();
      for (const event of ['opening', 'open', 'closing', 'closed'] as const) {
        db.once(event, () => scene.see(event, event.startsWith('open') ? 'opener' : 'closer'));
      }
      await requests.run('closer', () => db.close());
      const opened = requests.run('opener', () => db.open());
      await all([opened, callsOf(scene, observed({ ...scene, db }))]);
    },
  },

  'validators, computed fields, updates and filters of a collection': {
    functions: ['validate', 'compute', 'change', 'filter'],
    run: (scene) =>
      scene.crowd(4, async (request) => {
        const notes = await notesOf(scene, request);
        const change = (note?: Note) => {
          scene.see('change', request);
          return { id: 'shared', count: (note?.count ?? 0) + 1 };
        };
        await notes.put({ id: 'shared', count: 0 });
        await notes.putMany([{ id: request, count: 0 }]);
        await notes.upsert(['shared'], change);
        await notes.update(['shared'], change);
        await scene.db.commit([{ type: 'put', collection: notes, value: change() } as never]);
        await scene.db.transaction(async (tx) => {
          await setImmediate();
          await tx.in(notes).update(['shared'], change);
        });
        await notes.page({ filter: () => scene.see('filter', request) });
      }),
  },

  'migrations, and their progress': {
    functions: ['migrate', 'compute', 'onMigration', 'onProgress'],
    async run(scene) {
      await requests.run('first release', async () => {
        const notes = await notesOf(scene, 'first release');
        await notes.putMany(times(3, (count) => ({ id: `${count}`, count })));
      });
      await scene.crowd(2, (request) => notesOf(scene, request, true));
    },
  },

  'sources of streams': {
    functions: ['next', 'return'],
    run: ({ db, prefix, see, crowd }) =>
      crowd(2, async (request) => {
        async function* source(last: unknown) {
          try {
            for (const chunk of [large, large, last]) yield see('next', request) && chunk;
          } finally {
            see('return', request);
          }
        }
        await db.putStream(prefix + request, source('end') as AsyncIterable<string>);
        const invalid = source(7) as AsyncIterable<string>;
        await refused('THEMIS_CONFIG_INVALID', db.putStream(prefix + request, invalid));
        await db.del(prefix + request);
      }),
  },

  'steps and compensations of sagas': {
    functions: ['run', 'transaction', 'compensate'],
    run({ db, prefix, see, crowd }) {
      const write = (request: string) => (tx: Transaction) =>
        tx.update(prefix, () => see('transaction', request));
      db.registerSaga<string>(prefix, {
        steps: [
          {
            name: 'book',
            run: ({ input, transaction }) => transaction(write(see('run', input))),
            compensate: ({ input, transaction }) => transaction(write(see('compensate', input))),
          },
          { name: 'pay', attemptsMax: 1, run: () => Promise.reject(failure('DECLINED')) },
        ],
      });
      return crowd(3, (request) =>
        refused('THEMIS_SAGA_COMPENSATED', db.saga(prefix, request, { id: prefix + request })),
      );
    },
  },

  'a saga that is resumed has the context of registerSaga': {
    forms: steady,
    functions: ['run'],
    async run({ db, prefix, see }) {
      let isParked = false;
      // A result that is no JSON parks the saga.
      const run = () => (isParked ? see('run', 'setup') : 1n);
      const steps = [{ name: 'pay', isPivot: true, run }];
      requests.run('setup', () => db.registerSaga(prefix, { steps } as never));
      await refused('THEMIS_SAGA_PARKED', db.saga(prefix, null, { id: prefix }));
      isParked = true;
      await requests.run('an operator', () => db.sagas.resume(prefix));
      await db.saga(prefix, null, { id: prefix });
    },
  },

  'listeners of the signals of leases and steps, when another request closes the database': {
    forms: steady,
    isAlone: true,
    functions: ['lease', 'step'],
    async run({ db, site, prefix, see }) {
      const lease = await requests.run('holder', () => db.lease(prefix));
      const called = gate();
      const run = ({ signal }: { signal: AbortSignal }) => {
        called.open();
        return aborted(signal, () => see('step', 'buyer'));
      };
      db.registerSaga(prefix, { steps: [{ name: 'wait', run }] } as never);
      const ended = requests.run('buyer', () => outcome(db.saga(prefix, null, { id: prefix })));
      const lost = aborted(lease.signal, () => see('lease', 'holder'));
      await called.opened;
      const again = await requests.run('closer', () => site.reopen());
      await all([ended, lost]);
      // Leaves no unfinished saga.
      again.registerSaga(prefix, { steps: [{ name: 'wait', run: () => null }] });
      await again.saga(prefix, null, { id: prefix });
    },
  },

  'handlers of jobs and their signals have the context of work': {
    functions: ['handler', 'signal'],
    async run({ db, prefix, see, crowd }) {
      const queue = openQueue<string>(db, prefix);
      const stop = new AbortController();
      const ids = ['a', 'b'];
      const [running, ended] = [gate(), gate()];
      let [begun, left] = [0, ids.length];
      const working = crowd(ids.length, (worker) => {
        const handle = async ({ signal }: { signal: AbortSignal }) => {
          see('handler', worker);
          if (++begun === ids.length) running.open();
          await aborted(signal, () => see('signal', worker));
          if (--left === 0) ended.open();
        };
        return queue.work(handle, { signal: stop.signal, shutdownMs: 0 });
      });
      try {
        await requests.run('a producer', () => all(ids.map((id) => queue.add(id, { id }))));
        await running.opened;
      } finally {
        requests.run('a shutdown', () => stop.abort());
      }
      await all([working, ended.opened]);
    },
  },

  'callbacks of sessions, and the continuations of Keyv': {
    functions: ['session', 'cache'],
    run({ db, prefix, see, crowd }) {
      const sessions = sessionStore(db, { name: `${prefix}sessions` });
      const cache = new KeyvThemis(db, { name: `${prefix}cache` });
      return crowd(4, async (request) => {
        const answer = (call: (callback: (error: unknown) => void) => void) =>
          new Promise((resolve, reject) => {
            call((error) => (error ? reject(error) : resolve(see('session', request))));
          });
        await answer((callback) => sessions.set('shared', {}, callback));
        await answer((callback) => sessions.get('shared', callback));
        await answer((callback) => sessions.touch('shared', {}, callback));
        await answer((callback) => sessions.destroy(request, callback));
        await cache.set('shared', request).then(() => see('cache', request));
      });
    },
  },

  'the progress of repairs and backups, and events': {
    forms: lasting.filter((form) => form !== 'connect'),
    isAlone: true,
    functions: ['scrub', 'backup', 'onEvent'],
    async run({ site, own, see, crowd }) {
      const logged = gate();
      const onEvent = ({ event }: { event: string }) => {
        see('onEvent', 'setup');
        if (event.includes('clear')) logged.open();
      };
      const access = { ...site.access, folder: temporaryFolder() };
      const db = own(await requests.run('setup', () => openBy(access, { onEvent })));
      await db.put('k', large);
      await crowd(2, (request) => db.scrub({ onProgress: () => see('scrub', request) }));
      await crowd(1, async (request) => {
        await db.backup(temporaryFolder(), { onProgress: () => see('backup', request) });
        await db.clear();
      });
      await logged.opened;
    },
  },

  'the progress of a repair at the nodes': {
    forms: ['connect'],
    isAlone: true,
    functions: ['repair'],
    run: ({ db, see, crowd }) =>
      crowd(1, (request) => db.repair({ onProgress: () => see('repair', request) })),
  },
};

function callsOf(scene: Scene, level: ReturnType<typeof observed>): Promise<unknown> {
  return scene.crowd(3, (request) => {
    const own = { valueEncoding: decoding(scene, request) } as object;
    return all<unknown>([
      level.put('k', request),
      level.update('k', () => scene.see('change', request)),
      level.transaction((tx) => tx.put(request, request)),
      level.get('k', own),
      level.values(own).all(),
    ]);
  });
}

function checkOf({ functions, run, ...marks }: Row): Check {
  return marked(marks, async (trial) => {
    const [seen, strays] = [new Set<string>(), new Set<string>()];
    await run({
      ...trial,
      see(what, request) {
        seen.add(what);
        const context = requests.getStore();
        if (context !== request) strays.add(`${what} of ${request} ran in ${context}`);
        return request;
      },
      crowd(count, serve) {
        const names = times(count, (at) => `request ${at}`);
        return all(names.map((name) => requests.run(name, serve, name)));
      },
    });
    assert.equal([...strays], []);
    const unseen = functions.filter((what) => !seen.has(what));
    assert.equal(unseen, []);
  });
}

export const asyncContext: Topic = Object.fromEntries(
  Object.entries(rows).map(([name, row]) => [name, checkOf(row)]),
);
