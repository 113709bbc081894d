/**
 * The round trips of each call through `connect()`, in virtual time: those of the client, plus
 * those between nodes. Syncs and processors take no time here, and connections need no handshake.
 */
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { type Themis, type Transaction, typed } from '../../../src/index.ts';
import { openQueue } from '../../../src/modules/queue/index.ts';
import { sessionStore } from '../../../src/modules/session/index.ts';
import { MiB, must } from '../../../src/runtime/base/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { SimClock } from '../sim-clock.ts';
import { DirectedCluster } from './directed-cluster.ts';
import { publicStoreOf } from './isolation-user.ts';
import { SimClientProcess } from './sim-client-process.ts';
import { SimLife } from './sim-life.ts';

/** Round-trip times. The time of a call shows both counts, for up to seven trips between nodes. */
const [clientMs, nodesMs] = [88, 11];
const layout = {
  areBusy: false,
  delayMaxMs: 0.02,
  syncMaxMs: 0.02,
  computeMaxMs: 0.02,
  segmentBytes: MiB,
  ringBytes: 4 * MiB,
  snapshotLogBytes: 64 * MiB,
};
const { kernel } = loadKernel();
const keys = 3_000;
const value = 'v'.repeat(64);

/** Measures the call as a whole, unless it calls `start` itself. */
type Call = (start: () => void) => Promise<unknown>;
type Row = readonly [name: string, trips: string, call: Call, pauseMs?: number];

const keyAt = (at: number) => `k${String(at).padStart(6, '0')}`;
const times = <T>(length: number, each: (at: number) => T) =>
  Array.from({ length }, (_, at) => each(at));
const puts = (all: string[]) => all.map((key) => ({ type: 'put', key, value }) as const);
let serial = 0;
const pick = () => (serial++ * 37) % (keys - 99);
const some = (count: number, prefix = '') => times(count, () => prefix + keyAt(pick()));

async function drain(all: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of all);
}

class Network {
  readonly cluster: DirectedCluster;
  /** A worker keeps the real process alive until it has stopped. */
  readonly workers: Promise<void>[] = [];
  readonly ending = new AbortController();
  #clients = 0;

  constructor(cluster: DirectedCluster) {
    this.cluster = cluster;
    const { machines, land, run } = cluster;
    for (const from of machines) {
      for (const to of machines) if (from !== to) land.delay(from.address, to.address, nodesMs / 2);
    }
    // Modules use the global clock and timers. The simulation restores them at its end.
    const { clock, timers } = new SimLife('modules', new SimClock(run.scheduler, 1, 0));
    Date.now = () => clock.wallMs();
    performance.now = () => clock.monotonicMs();
    Reflect.set(globalThis, 'setTimeout', (task: () => void, ms: number) => {
      timers.after(ms, task);
      return { unref: () => undefined };
    });
  }

  connect(readPreference?: 'nearest'): Themis {
    return this.cluster.wait(this.open(readPreference));
  }

  async open(readPreference?: 'nearest'): Promise<Themis> {
    const { land, machines, run } = this.cluster;
    const { scheduler, note, fail } = run;
    const name = `distant-${this.#clients++}`;
    const places = machines.map(({ address }) => address);
    for (const address of places) {
      land.delay(name, address, clientMs / 2);
      land.delay(address, name, clientMs / 2);
    }
    const own = { name, places, kernel, readPreference, random: run.random.stream(name) };
    const client = new SimClientProcess({ ...own, scheduler, land, note, fail, lost: () => null });
    while (client.store === null) await this.sleep(1);
    return publicStoreOf(client.store, scheduler);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.cluster.run.scheduler.after(ms, resolve));
  }

  /** The first calls open sessions, and choose witnesses. The fastest of the last three counts. */
  tripsOf([, , call, pauseMs = 0]: Row): string {
    const { cluster } = this;
    const took = times(pauseMs > 0 ? 10 : 5, (at) => {
      cluster.pass(at < 7 ? nodesMs : pauseMs);
      let startMs = cluster.nowMs;
      const ended = call(() => (startMs = cluster.nowMs)).then(() => cluster.nowMs);
      return cluster.wait(ended) - startMs;
    });
    return tripsIn(Math.min(...took.slice(-3)));
  }
}

function tripsIn(ms: number): string {
  const all = Math.floor(ms / nodesMs + 0.05);
  const ratio = clientMs / nodesMs;
  return `${Math.floor(all / ratio)}+${all % ratio}`;
}

function isWithin(trips: string, most: string): boolean {
  const bounds = most.split('+');
  return trips.split('+').every((count, at) => Number(count) <= Number(bounds[at]));
}

const groups: ((network: Network, db: Themis) => Row[])[] = [];

// A new client, and a quiet one.
groups.push((network, db) => {
  const near = network.connect('nearest');
  const pause = 2_500;
  const fresh = (call: (db: Themis) => Promise<unknown>) => () => network.open().then(call);
  return [
    ['connect', '2+1', fresh(async () => undefined)],
    ['connect, get', '4+2', fresh((one) => one.get('k'))],
    ['connect, put', '5+4', fresh((one) => one.put('k', value))],
    ['after a pause, get', '1+0', () => db.get('k'), pause],
    ['after a pause, nearest get', '1+0', () => near.get('k'), pause],
    ['after a pause, put', '1+1', () => db.put('k', value), pause],
    ['after a pause, batch', '2+2', () => db.batch(puts(some(10))), 2 * pause],
  ];
});

// Calls on keys.
groups.push((network, db) => {
  const near = network.connect('nearest');
  const sums = times(4, (at) => ({ type: 'increment', key: `sum${at}`, by: 1 }) as const);
  const added = (prefix: string) => {
    return { type: 'put', key: `${prefix}${serial++}`, value, ifAbsent: true } as const;
  };
  return [
    ['get', '1+0', () => db.get('k000001')],
    ['getEntry', '1+0', () => db.getEntry('k000001')],
    ['has', '1+0', () => db.has('k000001')],
    ['stat', '3+1', () => db.stat('k000001')],
    ['get, nearest', '1+0', () => near.get('k000001')],
    ['getMany, one shard', '1+0', () => db.getMany(some(10, '{one}'))],
    ['getMany', '1+0', () => db.getMany(some(20))],
    ['hasMany', '1+0', () => db.hasMany(some(20))],
    ['scan of 20', '1+0', () => db.iterator({ gte: keyAt(pick()), limit: 20 }).all()],
    ['scan of 3,000', '3+0', () => db.iterator({ prefix: 'k' }).all()],
    ['scan of 3,000, for await', '3+0', () => drain(db.iterator({ prefix: 'k' }))],
    ['count', '2+0', () => db.count({ prefix: 'k' })],
    [
      'snapshot, get',
      '1+1',
      async () => {
        await using snapshot = db.snapshot();
        await db.get('k000001', { snapshot });
      },
    ],
    ['put', '1+1', () => db.put('k000001', value)],
    ['put with a condition', '1+1', () => db.put(`{one}e${serial++}`, value, { ifAbsent: true })],
    ['batch, one shard', '1+1', () => db.batch(puts(some(10, '{one}')))],
    ['batch', '1+1', () => db.batch(puts(some(10)))],
    ['commit, one shard', '1+1', () => db.commit([added('{sum0}'), ...sums.slice(0, 1)])],
    ['commit', '2+1', () => db.commit([added('e'), ...sums])],
    ['increment', '1+1', () => db.increment('count')],
    ['update', '2+1', () => db.update('k000001', () => value)],
    [
      'clear of 10',
      '4+5',
      async (start) => {
        await db.batch(puts(times(10, (at) => `gone${at}`)));
        start();
        await db.clear({ prefix: 'gone' });
      },
    ],
  ];
});

type Transact = (work: (tx: Transaction) => Promise<void>) => Promise<unknown>;
type Book = { id: number; shelf: number; code: string; cents: number };

function booksOf({ cluster }: Network, db: Themis) {
  const shape = {
    key: ['id'],
    indexes: { byShelf: ['shelf', 'cents'], byCode: { fields: ['code'], unique: true } },
  } as const;
  const book = (id: number) => ({ id, shelf: id % 6, code: `c${id}`, cents: id });
  const open = (at: Themis) => at.collection('books', { schema: typed<Book>(), ...shape });
  const near = cluster.wait(open(cluster.db));
  for (let from = 0; from < 5_000; from += 200) {
    cluster.wait(near.putMany(times(200, (at) => book(from + at))));
  }
  return {
    books: cluster.wait(open(db)),
    open: () => open(db),
    book,
    next: () => book(5_000 + serial++),
  };
}

// Transactions and collections.
groups.push((network, db) => {
  const { books, open, book, next } = booksOf(network, db);
  const mails = openQueue(db, 'mails');
  const tx = (work: (tx: Transaction) => Promise<unknown>) => {
    // The end of a callback may wait for `process.nextTick`, which the simulation does not run.
    const runTicks = () =>
      network.cluster.run.scheduler.after(0, Reflect.get(process, '_tickCallback'));
    return () => db.transaction((one) => work(one).finally(() => void runTicks()));
  };
  const change = (count: number, prefix?: string) => {
    return tx(async (tx) => {
      const all = some(count, prefix);
      for (const key of all) await tx.get(key);
      await tx.batch(puts(all));
    });
  };
  const dearer = (old: Book) => ({ ...old, cents: old.cents + 1 });
  const byShelf = books.by('byShelf');
  return [
    ...[1, 2, 5].flatMap((count): Row[] => [
      [`tx, one shard, ${count} reads`, `${count + 1}+1`, change(count, '{one}')],
      [`tx, ${count} reads`, `${count + 1}+1`, change(count)],
    ]),
    [
      'tx, 5 reads at once',
      '2+1',
      tx(async (tx) => {
        const all = some(5);
        await Promise.all(all.map((key) => tx.get(key)));
        await tx.batch(puts(all));
      }),
    ],
    ['tx, 2 reads, no write', '3+1', tx((tx) => tx.get(keyAt(0)).then(() => tx.get(keyAt(1))))],
    [
      'tx, scan, put',
      '2+1',
      tx(async (tx) => {
        await tx.iterator({ gte: keyAt(pick()), limit: 20 }).all();
        await tx.put(keyAt(pick()), value);
      }),
    ],
    [
      'tx, 2 records and a job',
      '7+1',
      tx(async (tx) => {
        await tx.in(books).put(next());
        await tx.in(books).put(next());
        await tx.in(mails).add(1);
      }),
    ],
    [
      'tx, get by index, update',
      '4+1',
      tx(async (tx) => {
        const found = await tx
          .in(books)
          .by('byCode')
          .get([`c${pick()}`]);
        await tx.in(books).update([must(found, 'it exists').id], dearer);
      }),
    ],
    ['collection open', '2+0', open],
    ['collection get', '1+0', () => books.get([1])],
    ['collection getMany', '1+0', () => books.getMany(times(20, () => [pick()]))],
    ['collection get by index', '1+0', () => books.by('byCode').get([`c${pick()}`])],
    ['collection put, new', '2+1', () => books.put(next())],
    ['collection put, existing', '2+1', () => books.put({ ...book(pick()), cents: serial })],
    ['collection putMany', '3+1', () => books.putMany(times(10, next))],
    ['collection update', '3+1', () => books.update([pick()], dearer)],
    ['collection del', '3+1', () => books.del([4_000 + (serial++ % 1_000)])],
    ['collection page', '1+0', () => byShelf.page({ prefix: [2], limit: 20 })],
    ['collection count', '3+0', () => byShelf.count({ prefix: [2] })],
    ['collection values, 5,000 within a bound', '4+0', () => drain(books.values({ lt: [5_000] }))],
  ];
});

// Sessions, queues, leases, watches and sagas.
groups.push((network, db) => {
  const { cluster } = network;
  const sessions = sessionStore(db);
  const cookie = { cookie: { originalMaxAge: 3_600_000 }, user: 'ada' };
  const called = (call: (done: (error: unknown) => void) => void) => () => {
    return new Promise<void>((resolve, reject) =>
      call((error) => (error ? reject(error) : resolve())),
    );
  };
  const mails = openQueue(db, 'mails');
  const jobs = openQueue<number>(db, 'jobs');
  const begun = new Map<number, () => void>();
  const job = (id = serial++) => {
    jobs.add(id).catch(cluster.run.fail);
    return new Promise<void>((resolve) => begun.set(id, resolve));
  };
  const { signal } = network.ending;
  network.workers.push(jobs.work(({ data }) => begun.get(data)?.(), { signal }));
  const watch = db.watch({ prefix: 'w' });
  cluster.wait(watch.started());
  const steps = (run: (transaction: Transact) => unknown) => {
    return {
      steps: times(3, (at) => ({
        name: `s${at}`,
        run: (context: { transaction: Transact }) => run(context.transaction),
      })),
    };
  };
  db.registerSaga(
    'three',
    steps(() => 1),
  );
  db.registerSaga(
    'writes',
    steps((transaction) => transaction((tx) => tx.put(keyAt(pick()), value))),
  );
  return [
    ['session set', '1+1', called((done) => sessions.set('s', { ...cookie, at: serial++ }, done))],
    ['session get', '1+0', called((done) => sessions.get('s', done))],
    ['session touch', '1+1', called((done) => sessions.touch('s', cookie, done))],
    ['queue add', '1+1', () => mails.add(1)],
    [
      'queue add until it runs',
      '4+2',
      (start) =>
        network
          .sleep(500)
          .then(start)
          .then(() => job()),
    ],
    [
      'queue, each job of a backlog',
      '3+1',
      async (start) => {
        const [, , third, fourth] = times(4, () => job());
        await third;
        start();
        await fourth;
      },
    ],
    ['lease', '1+2', () => db.lease(`lock${serial++}`)],
    [
      'lease release',
      '1+1',
      async (start) => {
        const lease = await db.lease('lock');
        start();
        await lease.release();
      },
    ],
    ['watch start', '2+2', () => db.watch({ prefix: 'x' }).started()],
    ['watch, put until seen', '1+1', () => Promise.all([watch.next(), db.put('w', value)])],
    ['saga of 3 steps', '8+4', () => db.saga('three', {}, { id: `g${serial++}` })],
    ['saga of 3 writes', '14+7', () => db.saga('writes', {}, { id: `g${serial++}` })],
  ];
});

test('each call takes its round trips, and no more', async () => {
  const script = (cluster: DirectedCluster): void => {
    cluster.wait(cluster.db.batch(puts(times(keys, keyAt))));
    const network = new Network(cluster);
    const db = network.connect();
    const changed = groups.flatMap((rowsOf) => {
      return rowsOf(network, db).flatMap((row) => {
        const trips = network.tripsOf(row);
        return isWithin(trips, row[1]) ? [] : `${row[0]}: ${trips} instead of ${row[1]}`;
      });
    });
    network.ending.abort();
    cluster.wait(Promise.all(network.workers));
    assert.deepEqual(changed, []);
  };
  await DirectedCluster.with(1, script, {}, { layout, hasLoopReader: true });
});

test.run();
