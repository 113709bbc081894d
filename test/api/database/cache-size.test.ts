/** The plain stores of a process share one cache budget, unless `cacheBytes` says otherwise. */
// own process: it measures the memory of the process, whose plain stores share one budget
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../src/index.ts';
import { KiB, MiB, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { loadCacheCalls } from '../../../src/runtime/kernel/index.ts';
import { openPlainCache, type PlainCache } from '../../../src/store/core/plain/plain-cache.ts';
import { testAddon } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { testIf } from '../../runner/skip.ts';

const value = 'x'.repeat(32 * KiB);
const keys = Array.from({ length: (80 * MiB) / value.length }, (_, at) => `key ${at}`);

async function filledFolder(): Promise<string> {
  const folder = temporaryFolder();
  const filled = await open(folder);
  for (let at = 0; at < keys.length; at += 64) {
    await filled.batch(keys.slice(at, at + 64).map((key) => ({ type: 'put', key, value })));
  }
  await filled.close();
  return folder;
}

/** Reads until the cache has `expected` bytes, and returns its size. */
async function fillCache(db: Themis, expected: number): Promise<number> {
  let kept = 0;
  // A get that a thread answers leaves no block, and a compaction drops those of its tables.
  for (let pass = 0; pass < 10 && kept < expected; pass++) {
    for (const key of keys) assert.ok((await db.get(key)) === value, key);
    kept = Number(/^themis_state_cache_bytes\S* (\d+)$/m.exec(await db.metrics())?.[1]);
  }
  return kept;
}

test('80 MiB of values that were read stay in the cache as far as it has room', async () => {
  const folder = await filledFolder();
  for (const cacheBytes of [undefined, 16 * MiB]) {
    const db = await open(folder, { cacheBytes });
    const room = cacheBytes ?? limits.plainCacheBytes;
    const expected = Math.min(80 * MiB, 0.8 * room);
    const kept = await fillCache(db, expected);
    await db.close();
    assert.ok(kept >= expected && kept <= room, `${kept} of ${room} bytes`);
  }
});

const returnsPages = loadCacheCalls(undefined)?.preferHugePages !== undefined;

testIf(returnsPages, 'the addon on Linux')('a close returns the memory of the cache', async () => {
  const db = await open(await filledFolder(), { cacheBytes: 256 * MiB });
  const kept = await fillCache(db, 100 * MiB);
  const before = process.memoryUsage.rss();
  await db.close();
  const freed = before - process.memoryUsage.rss();
  assert.ok(kept >= 100 * MiB && freed > 0.9 * kept, `${freed} of ${kept} bytes`);
});

/** A default cache whose size is that of its imaginary blocks. */
function sharingCache() {
  const counter = { inc: () => undefined };
  const counters = { hits: counter, misses: counter };
  const backend = { cacheBytes: undefined, cacheCalls: loadCacheCalls(undefined) };
  const opened: PlainCache = openPlainCache(backend, { values: counters, ranges: counters });
  const { cache } = opened;
  let bytes = 0;
  Object.defineProperty(cache, 'bytes', { get: () => Math.min(bytes, cache.blockBytesMax) });
  const meter = must(cache.rangeMeter, 'the meter');
  const miss = (addedBytes: number): void => {
    bytes = cache.bytes + addedBytes;
    meter.misses.inc();
  };
  return { ...opened, miss, hit: () => meter.hits.inc() };
}

const budget = limits.plainCacheBytes;
const missesPerFill = 20_000;
const missBytes = budget / missesPerFill;

test('busy stores divide the budget, and the last one gets all of it', () => {
  const all = Array.from({ length: 8 }, sharingCache);
  for (let i = 0; i < missesPerFill; i++) for (const one of all) one.miss(missBytes);
  const sizes = all.map(({ cache }) => cache.bytes);
  assert.ok(Math.min(...sizes) > budget / 16 && Math.max(...sizes) < budget / 6, `${sizes}`);
  const last = must(all.pop(), 'a cache');
  for (const one of all) one.close();
  for (let i = 0; i < 2 * missesPerFill; i++) last.miss(missBytes);
  assert.ok(last.cache.bytes > 0.9 * budget);
  last.close();
});

test('a small store takes little of the budget, however often it is read', () => {
  const [small, large] = [sharingCache(), sharingCache()];
  small.miss(budget / 100);
  for (let i = 0; i < 2 * missesPerFill; i++) {
    for (let hits = 0; hits < 20; hits++) small.hit();
    large.miss(missBytes);
  }
  assert.is(small.cache.bytes, budget / 100);
  assert.ok(large.cache.bytes > 0.9 * budget);
  for (const one of [small, large]) one.close();
});

testAddon('a thread with a store takes half of the budget, until it is terminated', async () => {
  const own = sharingCache();
  const filledBytes = (): number => {
    for (let i = 0; i < 2 * missesPerFill; i++) own.miss(missBytes);
    return own.cache.bytes;
  };
  const entry = new URL('../../../src/index.ts', import.meta.url).href;
  const program = `
    const { parentPort, workerData } = require('node:worker_threads');
    parentPort.on('message', () => undefined);
    import(workerData.entry)
      .then(({ open }) => open(workerData.folder))
      .then(() => parentPort.postMessage('open'));`;
  const workerData = { entry, folder: temporaryFolder() };
  const worker = new Worker(program, { eval: true, workerData });
  await once(worker, 'message');
  const beside = filledBytes();
  await worker.terminate();
  const alone = filledBytes();
  own.close();
  assert.ok(beside > 0.4 * budget && beside < 0.65 * budget, `${beside} of ${budget} bytes`);
  assert.ok(alone > 0.9 * budget, `${alone} of ${budget} bytes`);
});

test.run();
