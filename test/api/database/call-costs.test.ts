/** Bounds the promises and the allocated bytes of the usual calls, which no machine changes. */
// own process: it counts the promises and allocations of the whole process
import { GCProfiler, getHeapStatistics, promiseHooks } from 'node:v8';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../src/index.ts';
import { loadLevelCalls } from '../../../src/runtime/kernel/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

type Call = (number: number) => Promise<unknown>;

interface Cost {
  readonly promises: number;
  /** On the heap of the main thread. */
  readonly bytes: number;
}

interface CostRow extends Cost {
  readonly name: string;
  readonly prepare: (db: Themis) => Call | Promise<Call>;
}

const keys = Array.from({ length: 1_000 }, (_, at) => `k${1_000 + at}`);
const keyOf = (number: number): string => keys[number % 900] as string;
const value = 'v'.repeat(100);

async function fill(level: object, keyAt: (at: number) => unknown): Promise<void> {
  const puts = keys.map((_, at) => ({ type: 'put', key: keyAt(at) as string, value }) as const);
  await (level as Themis).batch(puts);
}

/** The transfers of a round have no key in common. */
function transfers(level: object, keyAt: (at: number) => unknown): Call {
  return (n) =>
    (level as Themis<unknown, string>).transaction(async (tx) => {
      const [from, to] = [keyAt(2 * n), keyAt(2 * n + 1)];
      const [first, second] = [await tx.get(from), await tx.get(to)];
      await tx.put(from, `${second}`);
      await tx.put(to, `${first}`);
    });
}

async function visit(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

/** A bound of bytes is about 1.5 times the measured figure. */
const rows: readonly CostRow[] = [
  { name: 'a get', promises: 1.5, bytes: 800, prepare: (db) => (n) => db.get(keyOf(n)) },
  {
    name: 'a put',
    promises: 3.5,
    bytes: 1_500,
    prepare: (db) => (n) => db.put(`p${n % 900}`, value),
  },
  {
    name: 'a put with ifAbsent',
    promises: 8,
    bytes: 6_500,
    prepare: (db) => (n) => db.put(`a${n}`, value, { ifAbsent: true }),
  },
  { name: 'a transfer', promises: 20, bytes: 12_500, prepare: (db) => transfers(db, keyOf) },
  {
    name: 'a transfer in a sublevel with tuples and a TTL',
    promises: 20,
    bytes: 15_000,
    async prepare(db) {
      const level = db.sublevel('s', { keyEncoding: 'tuple', ttlMs: 1e9 });
      await fill(level, (at) => ['user', at]);
      return transfers(level, (n) => ['user', n % 900]);
    },
  },
  {
    name: 'a save with two indexes',
    promises: 9,
    bytes: 26_000,
    async prepare(db) {
      const orders = await db.collection('orders', {
        key: ['id'],
        indexes: { byCustomer: ['customer', 'placed'], byStatus: ['status', 'placed'] },
      });
      return (n) => orders.put({ id: n % 900, customer: n % 99, status: n % 7, placed: n });
    },
  },
  {
    name: 'a scan of 10',
    promises: 2,
    bytes: 9_500,
    prepare: (db) => (n) => db.iterator({ gte: keyOf(n), limit: 10 }).all(),
  },
  {
    name: 'a scan of 10 by for await',
    promises: 27,
    bytes: 14_500,
    prepare: (db) => (n) => visit(db.iterator({ gte: keyOf(n), limit: 10 })),
  },
  {
    name: 'the 10 keys of a prefix, in reverse',
    promises: 2,
    bytes: 9_000,
    prepare: (db) => (n) => db.keys({ prefix: keyOf(n).slice(0, -1), reverse: true }).all(),
  },
  {
    name: 'a scan of 10 in a sublevel with tuples and a TTL',
    promises: 2,
    bytes: 14_500,
    async prepare(db) {
      const level = db.sublevel('s', { keyEncoding: 'tuple', ttlMs: 1e9 });
      await fill(level, (at) => ['user', at]);
      return (n) => level.iterator({ gte: ['user', n % 900], limit: 10 }).all();
    },
  },
];

/** Writes of one round share a commit. */
const callsOfRound = 50;
const callsOfWindow = 10 * callsOfRound;
/** Code allocates more until V8 has optimized it, and background work adds to some windows. */
const windowsMax = 100;
let called = 0;

async function runWindow(call: Call): Promise<void> {
  for (let round = 0; round < callsOfWindow / callsOfRound; round++) {
    const calls = Array.from({ length: callsOfRound }, () => call(called++));
    for (const one of calls) await one;
  }
}

async function promisesOf(call: Call): Promise<number> {
  let made = 0;
  const stop = promiseHooks.onInit(() => made++);
  await runWindow(call);
  stop();
  // The `await` of the window makes one for each call.
  return made / callsOfWindow - 1;
}

async function bytesOf(call: Call): Promise<number> {
  const collections = new GCProfiler();
  collections.start();
  let bytes = -getHeapStatistics().used_heap_size;
  await runWindow(call);
  bytes += getHeapStatistics().used_heap_size;
  for (const { beforeGC, afterGC } of collections.stop().statistics) {
    bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  }
  return bytes / callsOfWindow;
}

/** The least cost of several windows; it stops at one that is within the bound. */
async function leastOf(measure: () => Promise<number>, bound: number): Promise<number> {
  let least = Number.POSITIVE_INFINITY;
  for (let at = 0; at < windowsMax && least > bound; at++) least = Math.min(least, await measure());
  return least;
}

for (const { name, prepare, ...bound } of rows) {
  test(`${name} makes at most ${bound.promises} promises and ${bound.bytes} bytes`, async () => {
    if (loadLevelCalls(undefined) === null) return console.log(`skip: ${name}: needs the addon`);
    await using db = await open(temporaryFolder(), { segmentBytes: 1 << 22 });
    await fill(db, (at) => keys[at]);
    const call = await prepare(db);
    await db.compactRange();
    const bytes = await leastOf(() => bytesOf(call), bound.bytes);
    const promises = await leastOf(() => promisesOf(call), bound.promises);
    const found = `${promises.toFixed(1)} promises and ${bytes.toFixed(0)} bytes`;
    assert.ok(promises <= bound.promises && bytes <= bound.bytes, found);
  });
}

test.run();
