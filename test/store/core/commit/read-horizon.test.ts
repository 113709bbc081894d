/** Reads of a plain store beside writes that the disk has not taken yet. */
import { text } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { defaultBudget, readingWork } from '../../../../src/protocols/transaction/index.ts';
import { codeOf, ThemisError } from '../../../../src/runtime/base/index.ts';
import { validateOptions } from '../../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../../src/runtime/kernel/index.ts';
import { createMemoryBackend } from '../../../../src/store/core/backend/backend-memory.ts';
import { ReadHorizon } from '../../../../src/store/core/commit/read-horizon.ts';
import { openStoreOn } from '../../../../src/store/core/plain/open-store.ts';
import type { PlainStore } from '../../../../src/store/core/plain/plain-store.ts';
import { location, newMachine, segmentBytes } from '../../../crash/memory-machine.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

const [brief, key] = [Buffer.from('brief'), Buffer.from('key')];
const put = { type: 'put', key, value: Buffer.from('new!') } as const;
const ttlMs = 10;

async function openStalling() {
  const { files: fileSystem, stores } = newMachine();
  const clock = new ManualClock();
  const disk = { waiting: null as (() => void)[] | null };
  const backend = createMemoryBackend({
    ...{ fileSystem, stores, clock, timers: memoryTimers(clock) },
    ...{ random: seededRandom(1), kernel: loadKernel() },
    defer: (task) => (disk.waiting === null ? queueMicrotask(task) : disk.waiting.push(task)),
  });
  const store = await openStoreOn(backend, validateOptions(location, { segmentBytes }));
  const stall = (): (() => void) => {
    const waiting: (() => void)[] = [];
    disk.waiting = waiting;
    return () => {
      disk.waiting = null;
      for (const task of waiting) task();
    };
  };
  return { store, clock, stall };
}

/** Every read of the newest value that can wait. */
async function isNewEverywhere(store: PlainStore): Promise<boolean[]> {
  const cursor = store.iterate({ gte: key });
  const values = await Promise.all([
    store.get(key),
    store.getString(key),
    store.getMany([brief, key]).then(([, value]) => value),
    store.stat(key).then((stat) => (stat?.bytes === put.value.length ? put.value : 'old')),
    text(store.getStream(key, {})),
    cursor.nextv(1).then(([entry]) => entry?.[1]),
  ]);
  await cursor.close();
  return values.map((value) => String(value) === 'new!');
}

/** Calls that order the write of `key` before the expiry of `brief`. */
const beforeExpiry: Record<string, (store: PlainStore) => Promise<unknown>> = {
  'a transaction that wrote it': (store) => {
    const { run } = readingWork((attempt) => attempt.get(brief));
    return store.transactions.run({ run, commit: (tx) => tx.commit([put]) }, defaultBudget);
  },
  'a transaction that read it': (store) => {
    const work = readingWork((attempt) => attempt.getMany([brief, key]));
    return Promise.all([store.write([put]), store.transactions.run(work, defaultBudget)]);
  },
};

for (const [name, call] of Object.entries(beforeExpiry)) {
  test(`a write takes effect at the expiry of a value of ${name}`, async () => {
    const { store, clock, stall } = await openStalling();
    const expiresMs = clock.wallMs() + ttlMs;
    const old = { ...put, value: Buffer.from('old') };
    await store.write([old, { ...put, key: brief, expiresMs }]);
    await setImmediate();
    const resume = stall();
    const called = call(store);
    await setImmediate();
    assert.equal(await isNewEverywhere(store), Array(6).fill(false), 'before the expiry');
    clock.advance(ttlMs);
    assert.is(await store.get(brief), undefined, 'a read of other keys does not wait');
    let isAnswered = false;
    const reads = isNewEverywhere(store).finally(() => {
      isAnswered = true;
    });
    await setImmediate();
    assert.not.ok(isAnswered, 'the write is not durable yet');
    resume();
    assert.equal(await reads, Array(6).fill(true));
    await called;
    await store.close();
  });
}

test('a transaction that reads a value too late to precede its expiry runs again', async () => {
  const { store, clock, stall } = await openStalling();
  await store.write([{ ...put, key: brief, expiresMs: clock.wallMs() + ttlMs }]);
  await setImmediate();
  const resume = stall();
  const written = store.write([put]);
  let runs = 0;
  const work = readingWork(async (attempt) => {
    const value = await attempt.get(key);
    if (++runs === 1) {
      clock.advance(ttlMs);
      // These reads put the expiry before the write, which this attempt has seen.
      assert.equal([await store.get(brief), await store.get(key)], [undefined, undefined]);
      resume();
    }
    return [value, await attempt.get(brief)];
  });
  assert.equal(await store.transactions.run(work, defaultBudget), [put.value, undefined]);
  await written;
  await store.close();
});

test('a read whose version fails reads again, unless a leader knows the outcome', async () => {
  const readAfter = (code: 'THEMIS_DISK_FULL' | 'THEMIS_NOT_LEADER', hasProposals = true) => {
    const whenCommitted = () => Promise.reject(new ThemisError(code, 'It failed.'));
    const horizon = new ReadHorizon({
      log: { committedIndex: 1, proposedIndex: 2 },
      committer: { hasProposals, whenCommitted },
      pending: { newestVersion: () => 2 },
      reader: { wallMs: 0, expiredBy: () => () => false },
    });
    horizon.raise(2);
    return horizon.read([key], async (version) => version).catch(codeOf);
  };
  assert.is(await readAfter('THEMIS_DISK_FULL'), 1);
  assert.is(await readAfter('THEMIS_NOT_LEADER'), 'THEMIS_NOT_LEADER');
  assert.is(await readAfter('THEMIS_NOT_LEADER', false), 1, 'it waits for no write that failed');
});

test.run();
