/** "Fake timers" of docs/learn/TESTING.md, with the mock timers of node:test. */
import { mock } from 'node:test';
import { scheduler } from 'node:timers/promises';
// `metrics` loads it on use, which would take more turns than `soon` waits.
import 'prom-client';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { openMemory, type Themis } from '../../../../src/index.ts';
import { gate, hourMs, large, outcome, take } from '../../../promises/trial.ts';

const fake = () =>
  mock.timers.enable({ apis: ['Date', 'setTimeout', 'setInterval', 'setImmediate'] });

/** Advances in steps, with one turn of the event loop after each, as Sinon's `tickAsync` does. */
async function advance(ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 500) {
    mock.timers.tick(Math.min(left, 500));
    await scheduler.yield();
  }
}

/** The outcome of the work within some turns of the event loop, or `pending`. */
async function soon(work: Promise<unknown>): Promise<string> {
  let result = 'pending';
  void outcome(work).then((code) => {
    result = code;
  });
  for (let turns = 0; turns < 100 && result === 'pending'; turns++) await scheduler.yield();
  return result;
}

const checks: Record<string, (db: Themis) => Promise<void>> = {
  'calls end while the clock stands': async (db) => {
    const calls = async (): Promise<void> => {
      const watch = db.watch();
      for (let at = 0; at < 300; at++) await db.put(`key ${at}`, 'v');
      await take(watch, 300);
      await db.put('large', large);
      await Promise.all(Array.from({ length: 20 }, () => db.update('n', (n) => `${n ?? ''}+`)));
      assert.equal([(await db.get('n'))?.length, await db.get('large')], [20, large]);
      await db.clear({ prefix: 'key' });
      await (await db.lease('lock')).release();
      await Promise.all([db.takeSnapshot(), db.health(), db.metrics()]);
    };
    assert.is(await soon(calls()), 'ok');
    // Background work rests by the real clock, so no number of turns bounds it.
    await db.scrub();
    assert.is(await soon(db.close()), 'ok');
  },

  'a sublevel opens while microtasks are faked, as Jest and Sinon do': async (db) => {
    const faked = mock.method(globalThis, 'queueMicrotask', () => undefined);
    const [closed, inner] = [db.sublevel('closed'), db.sublevel('a').sublevel('b')];
    faked.mock.restore();
    const calls = [closed.close(), inner.put('a', 'v'), inner.transaction((tx) => tx.count())];
    assert.equal([await soon(Promise.all(calls)), closed.status], ['ok', 'closed']);
  },

  'a value expires at its time, and a watch gets the deletion': async (db) => {
    await db.put('a', 'v', { ttlMs: hourMs });
    const deleted = db.watch().next();
    mock.timers.tick(hourMs - 1);
    assert.equal([await db.get('a'), await soon(deleted)], ['v', 'pending']);
    await advance(1_000);
    assert.equal([await db.get('a'), await soon(deleted)], [undefined, 'ok']);
  },

  'a lease renews itself, and a wait for it ends at its limit': async (db) => {
    const lease = await db.lease('lock', { ttlMs: 6_000 });
    const waiting = db.lease('lock', { waitMs: 60_000 });
    assert.is(await soon(waiting), 'pending');
    await advance(59_000);
    assert.is(await soon(waiting), 'pending');
    await advance(2_000);
    assert.is(await soon(waiting), 'THEMIS_LEASE_HELD');
    await db.put('a', 'v', { lease });
  },

  'a jump beyond its TTL ends a lease': async (db) => {
    const lease = await db.lease('lock', { ttlMs: hourMs });
    mock.timers.tick(hourMs + 1);
    assert.ok(lease.signal.aborted);
    assert.is(await soon(db.lease('lock', { waitMs: 1_000 })), 'ok');
    assert.is(await outcome(db.put('a', 'v', { lease })), 'THEMIS_FENCED');
  },

  'a step of a saga and a transaction time out': async (db) => {
    const { opened: never } = gate();
    db.registerSaga('stuck', { steps: [{ name: 'wait', timeoutMs: hourMs, run: () => never }] });
    const both = [
      db.saga('stuck', null, { id: '1' }),
      db.transaction(() => never, { timeoutMs: hourMs }),
    ];
    assert.equal(await Promise.all(both.map(soon)), ['pending', 'pending']);
    mock.timers.tick(hourMs);
    const codes = await Promise.all(both.map(soon));
    assert.equal(codes, ['THEMIS_SAGA_COMPENSATED', 'THEMIS_DEADLINE_EXCEEDED']);
  },

  'a snapshot expires': async (db) => {
    const snapshot = db.snapshot();
    mock.timers.tick(2 * hourMs);
    assert.is(await outcome(db.get('a', { snapshot })), 'THEMIS_SNAPSHOT_EXPIRED');
  },
};

/** Each leaves the timers faked. */
const starts: Record<string, (open: () => Promise<Themis>) => Promise<Themis>> = {
  'faked before the open': (open) => {
    fake();
    return open();
  },
  'faked after the open': (open) => open().finally(fake),
  'faked anew after the open': async (open) => {
    fake();
    const db = await open();
    mock.timers.reset();
    fake();
    return db;
  },
};

for (const [when, start] of Object.entries(starts)) {
  for (const [name, check] of Object.entries(checks)) {
    test(`${when}: ${name}`, async () => {
      const db = await start(() => openMemory({ snapshotSecondsMax: 3_600 }));
      await check(db).finally(() => mock.timers.reset());
      await db.close();
    });
  }
}

test('a close clears no timer of later fakes', async () => {
  fake();
  const db = await openMemory();
  mock.timers.reset();
  fake();
  const fired = mock.fn();
  setTimeout(fired, 1);
  await db.close();
  mock.timers.tick(1);
  mock.timers.reset();
  assert.is(fired.mock.callCount(), 1);
});

test.run();
