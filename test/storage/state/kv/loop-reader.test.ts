/**
 * Reads on the event loop: they equal those of a thread, or give way to one.
 * file-systems.test.ts runs this file in each way in which the event loop gets blocks.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../../src/index.ts';
import type { KeyRange } from '../../../../src/runtime/base/index.ts';
import { ReadCache } from '../../../../src/storage/state/cache/read-cache.ts';
import type {
  KeyValueSnapshot,
  KeyValueStore,
} from '../../../../src/storage/state/kv/key-value-store.ts';
import { openLevelStore } from '../../../../src/storage/state/kv/key-value-store-leveldb.ts';
import { spentNs } from '../../../../src/storage/state/kv/loop-reader.ts';
import { readEntries } from '../../../../src/storage/state/kv/packed-entries.ts';
import { answer, queryKinds } from '../../../../src/storage/state/kv/query-memory.ts';
import { LoopBudget } from '../../../../src/storage/state/read/loop-budget.ts';
import {
  RangeSlices,
  type StoredInterval,
} from '../../../../src/storage/state/read/range-slices.ts';
import { SnapshotRange } from '../../../../src/storage/state/read/snapshot-range.ts';
import { testAddon } from '../../../fixtures/addon.ts';
import * as fc from '../../../fixtures/properties.ts';
import { wreckTable } from '../../../fixtures/table-damage.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

const keyOf = (number: number): Buffer => Buffer.from(`k${String(number).padStart(5, '0')}`);
const whole = [Buffer.from(''), Buffer.from('z')] as const;

async function write(store: KeyValueStore, changes: Iterable<[number, string | null]>) {
  const batch = store.batch();
  for (const [number, value] of changes) {
    if (value === null) batch.delete(keyOf(number));
    else batch.put(keyOf(number), Buffer.from(value));
  }
  await store.write(batch, { sync: false });
}

/** Null if the reader gives up. */
function peek(store: KeyValueStore, key: Buffer): Buffer | undefined | null {
  if (store.loopReader?.get(key) !== true) return null;
  return answer.count === 0 ? undefined : answer.value(0);
}

/** Reads to the end: up to `peeks` slices on the event loop, and the rest in a thread. */
async function drain(
  snapshot: KeyValueSnapshot,
  range: KeyRange & StoredInterval,
  count: number,
  peeks: number,
) {
  const context = { budget: new LoopBudget(async () => undefined), cache: new ReadCache(0) };
  const slices = new RangeSlices(context, range, range.reverse === true, 0);
  const rest = new SnapshotRange(snapshot, slices, context.budget);
  const all: string[] = [];
  let peeked = 0;
  const slice = () => rest.onLoop((_, source) => slices.read(source, queryKinds.stored, count));
  for (; peeked < peeks && !rest.isDone && slice() === true; peeked++) {
    for (let at = 0; at < answer.count; at++) all.push(`${answer.key(at)},${answer.value(at)}`);
  }
  while (!rest.isDone) all.push(...readEntries(await rest.inThread(count)).map(String));
  await rest.close();
  return { all, peeked };
}

/** A store with one table of 2,000 keys, open, of which only the first block was read. */
async function withTable(change: (table: string) => void): Promise<KeyValueStore> {
  const folder = `${temporaryFolder()}/state`;
  const first = await openLevelStore(folder, undefined, undefined, { compression: false });
  await write(
    first,
    Array.from({ length: 2_000 }, (_, at) => [at, `value ${at} `.padEnd(200, '.')]),
  );
  await first.compact(...whole);
  await first.close();
  const store = await openLevelStore(folder);
  assert.is(peek(store, keyOf(0)), null, 'opening a table is left to a thread');
  await store.get(keyOf(0));
  for (const name of readdirSync(folder)) if (name.endsWith('.ldb')) change(join(folder, name));
  return store;
}

testAddon('peeks equal the reads of a thread, in memtables, tables and snapshots', async () => {
  const store = await openLevelStore(`${temporaryFolder()}/state`);
  new ReadCache(1 << 20).useBlocksOf(store.loopReader);
  const number = fc.nat(60);
  const changes = fc.array(fc.tuple(number, fc.option(fc.string({ maxLength: 900 }), { freq: 3 })));
  const shape = { before: changes, after: changes, compacts: fc.boolean(), peeks: fc.nat(9) };
  const step = fc.record({
    ...shape,
    from: number,
    to: number,
    count: fc.integer({ min: 1, max: 9 }),
    reverse: fc.boolean(),
  });
  let answered = 0;
  const property = fc.property(step, async ({ from, to, count, peeks, reverse, ...one }) => {
    await write(store, one.before);
    const snapshot = store.snapshot();
    await write(store, one.after);
    if (one.compacts && from % 4 === 0) await store.compact(...whole);
    const bounds =
      from < to ? { from: keyOf(from), to: keyOf(to) } : { from: keyOf(to), to: whole[1] };
    const range = { ...bounds, reverse };
    const expected = await drain(snapshot, range, count, 0);
    const found = await drain(snapshot, range, count, peeks);
    assert.equal(found.all, expected.all);
    await snapshot.close();
    const value = await store.get(keyOf(from));
    const peeked = peek(store, keyOf(from));
    if (peeked !== null) assert.equal(peeked, value);
    if (peeked !== null && found.peeked > 0) answered++;
  });
  await fc.assert(property, { numRuns: 200 });
  assert.ok(answered > 100, `${answered} runs were answered by peeks`);
  await store.close();
});

testAddon('the event loop reads a block from the file where the system allows it', async () => {
  const expected = process.env['THEMIS_TEST_LOOP_READS_FILES'];
  const store = await withTable(() => undefined);
  new ReadCache(1 << 20).useBlocksOf(store.loopReader);
  const hasRead = peek(store, keyOf(1_000)) !== null;
  if (expected !== undefined) assert.is(String(hasRead), expected);
  const value = await store.get(keyOf(1_000));
  assert.equal(peek(store, keyOf(1_001))?.subarray(0, 10), Buffer.from('value 1001'));
  assert.equal(peek(store, keyOf(1_000)), value);
  await store.close();
});

testAddon('a block that is only on the disk is left to a thread', async () => {
  let table = '';
  const store = await withTable((path) => {
    table = path;
  });
  // A read that may not wait still starts the disk, which can answer before the call returns.
  const isMissed = (at: number): boolean => {
    const drop = ['iflag=nocache', 'count=0', 'status=none'];
    if (process.platform === 'linux') execFileSync('dd', [`if=${table}`, ...drop]);
    return peek(store, keyOf(at)) === null;
  };
  const isInMemory = statfsSync(table).type === 0x0102_1994; // tmpfs
  assert.ok(isInMemory || Array.from({ length: 39 }, (_, at) => 50 + 50 * at).some(isMissed));
  assert.is(
    (await drain(store.snapshot(), { from: whole[0], to: whole[1] }, 100, Infinity)).all.length,
    2_000,
  );
  await store.close();
});

testAddon('a damaged block is neither served nor skipped', async () => {
  const store = await withTable((table) => wreckTable(table, 0.49));
  const unanswered = Array.from({ length: 100 }, (_, at) => peek(store, keyOf(950 + at)));
  assert.ok(unanswered.includes(null) && !unanswered.includes(undefined));
  const drained = drain(store.snapshot(), { from: keyOf(950), to: whole[1] }, 100, Infinity);
  assert.is(await drained.catch(({ code }) => code), 'THEMIS_STATE_CORRUPT');
  await store.close();
});

testAddon('the deleted entries before the head of a queue are passed over once', async () => {
  const db = await open(temporaryFolder(), { segmentBytes: 1 << 20 });
  const keys = Array.from({ length: 1_000 }, (_, at) => String(keyOf(at)));
  await db.batch(keys.map((key) => ({ type: 'put', key, value: key })));
  await db.batch(keys.slice(1, 900).map((key) => ({ type: 'del', key })));
  // Waits until the state has the deletes.
  await db.approximateSize('a', 'z');
  for (let i = 0; i < 10; i++)
    assert.equal(await db.keys({ limit: 2 }).all(), [keys[0], keys[900]]);
  await db.keys({ gt: String(keyOf(0)), lt: String(keyOf(900)) }).all();
  assert.ok(spentNs() < 10_000, `a scan of the deleted keys takes ${spentNs()} ns`);
  await db.close();
});

testAddon('a scan of cached blocks is a hit, and all caches keep to cacheBytes', async () => {
  const cacheBytes = 1 << 20;
  const db = await open(temporaryFolder(), { cacheBytes });
  const keys = Array.from({ length: 3_000 }, (_, at) => String(keyOf(at)));
  await db.batch(keys.map((key) => ({ type: 'put', key, value: key.repeat(150) })));
  await db.compactRange('', 'z');
  const metric = async (name: string) =>
    Number.parseInt((await db.metrics()).split(`\nthemis_state_cache_${name} `)[1] ?? '', 10);
  for (const key of keys) await db.get(key);
  // A full cache takes the blocks of one in 16 calls in threads.
  for (let i = 0; i < 50; i++) await db.keys({ limit: 20 }).all();
  assert.ok((await metric('scans_total{result="hit"}')) >= 2);
  const kept = await metric('bytes');
  assert.ok(kept > 0.8 * cacheBytes && kept <= cacheBytes, `${kept} bytes`);
  await db.close();
});

testAddon('repeated counts and scans find all their blocks in the cache', async () => {
  const folder = temporaryFolder();
  const first = await open(folder, { segmentBytes: 1 << 20 });
  // More than the 8 MiB that threads cache for themselves.
  const keys = Array.from({ length: 24_000 }, (_, at) => String(keyOf(at)));
  for (let at = 0; at < keys.length; at += 2_000) {
    const some = keys.slice(at, at + 2_000);
    await first.batch(some.map((key) => ({ type: 'put', key, value: key.repeat(80) })));
  }
  await first.compactRange('', 'z');
  await first.close();
  const reads = {
    count: async (db: Themis) => assert.is(await db.count(), keys.length),
    scans: async (db: Themis, reverse = false) => {
      for (let at = 0; at < keys.length; at += 500) {
        const range = { gte: String(keyOf(at)), lt: String(keyOf(at + 500)), reverse };
        const expected = keys.slice(at, at + 500);
        assert.equal(await db.keys(range).all(), reverse ? expected.reverse() : expected);
      }
    },
    'reverse scans': (db: Themis) => reads.scans(db, true),
  };
  for (const [name, read] of Object.entries(reads)) {
    const db = await open(folder, { cacheBytes: 64 << 20 });
    const misses = async () =>
      Number(/_scans_total\{result="miss"\} (\d+)/.exec(await db.metrics())?.[1]);
    const counts = [0];
    // A slice also gives up while LevelDB's lock is taken, so one pass may not be enough.
    while (counts.length < 8 && counts.at(-1) !== counts.at(-2)) {
      await read(db);
      counts.push(await misses());
    }
    assert.ok(counts.length > 2 && counts.at(-1) === counts.at(-2), `${name}: misses ${counts}`);
    await db.close();
  }
});

test('readers in a circle let the event loop turn, however many they are', async () => {
  const db = await open(temporaryFolder(), { segmentBytes: 1 << 20 });
  const keys = Array.from({ length: 100 }, (_, at) => String(keyOf(at)));
  await db.batch(keys.map((key) => ({ type: 'put', key, value: key })));
  const reads = {
    get: [30_000, 1_500, (key: string) => db.get(key)],
    absent: [30_000, 1_500, (key: string) => db.get(`${key}!`)],
    getMany: [20_000, 1_000, (key: string) => db.getMany([key, key])],
    scan: [2_000, 250, (key: string) => db.keys({ gte: key, limit: 5 }).all()],
  } as const;
  for (const [name, [total, most, read]] of Object.entries(reads)) {
    let [left, sinceTurn, longest] = [total as number, 0, 0];
    const turn = (): void => {
      sinceTurn = 0;
      if (left > 0) setImmediate(turn);
    };
    turn();
    const circle = async (key: string): Promise<void> => {
      for (; left-- > 0; longest = Math.max(longest, ++sinceTurn)) await read(key);
    };
    await Promise.all(keys.slice(0, 32).map(circle));
    // A thread may answer within the turn that asked it, a few times in a row.
    assert.ok(longest < 8 * most, `${name}: ${longest} reads in one turn`);
  }
  await db.close();
});

test.run();
