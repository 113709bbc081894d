/** A stalled process leaves no gap, and no time is restored with a write that was called later. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { storeOf } from '../../../../src/api/database/index.ts';
import { open, type Themis } from '../../../../src/index.ts';
import { MiB } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { stallStartMs } from '../../../../src/store/backup/archive/timeline.ts';
import { bytes, inFolder, optionsFor, Stepped, stateAt } from './archived.ts';

const stallMs = 4 * limits.archiveGapMs;
const keys = [...'abcdefgh'];
const writes: Record<string, (db: Themis) => Promise<unknown>> = {
  put: (db) => db.put('a', 'put'),
  batch: (db) => db.batch(keys.map((key) => ({ type: 'put', key, value: 'batch' }))),
  transaction: (db) => db.transaction((tx) => Promise.all(keys.map((key) => tx.put(key, 'tx')))),
  update: (db) => db.update('a', () => 'update'),
  del: (db) => db.del('a'),
  'large value': (db) => db.put('a', 'v'.repeat(MiB + 1)),
  clear: (db) => db.clear(),
};

for (const form of [{}, { replicas: 3 }] as const) {
  test(`each second of a stall is restored as it was: ${JSON.stringify(form)}`, () =>
    inFolder(async (at) => {
      const archive = at('archive');
      // A restore takes a stall that contains its own time for a jump of the clock.
      const startMs = Date.now() - 10 * stallMs;
      const stepped = await Stepped.open(at('db'), { archive, isEmbedded: true }, form, startMs);
      const put = (value: string) => stepped.store.put(bytes('n'), bytes(value));
      const expected = new Map<number, string>();
      try {
        for (const first of ['the timer', 'a write']) {
          await put('earlier');
          await stepped.step();
          stepped.time.nowMs += 2_000;
          const calledMs = stepped.time.nowMs;
          await put(`before ${first}`);
          stepped.time.nowMs += stallMs;
          if (first === 'the timer') await stepped.step(0);
          await put('later');
          expected.set(calledMs - 1, 'earlier');
          for (const ms of [0, stallMs / 2, stallMs - 1]) {
            expected.set(calledMs + ms, `before ${first}`);
          }
          expected.set(await stepped.step(), 'later');
        }
        await stepped.step();
      } finally {
        await stepped.close();
      }
      assert.not.ok(stepped.eventNames.includes('archive gap'));
      for (const [atMs, n] of expected) assert.equal(await stateAt(archive, atMs), { n });
    }));

  test(`the archive can take a cut before each kind of write: ${JSON.stringify(form)}`, () =>
    inFolder(async (at) => {
      const db = await open(at('db'), optionsFor(form));
      const store = storeOf(db);
      try {
        for (const [name, write] of Object.entries(writes)) {
          await db.put('a', 'before');
          let snapshot: number | undefined;
          store.order.beforeWrite = () => {
            snapshot ??= store.acquireSnapshot('archive');
          };
          await write(db);
          assert.is.not(await db.get('a'), 'before', name);
          assert.is(String(await store.get(bytes('a'), snapshot)), 'before', name);
        }
      } finally {
        await db.close();
      }
    }));
}

test('a late cut stands for an earlier time only if all its writes were called by then', () => {
  const rows = [
    { timeMs: 5_000, quietMs: 4_000, startMs: null },
    { timeMs: 20_000, quietMs: 30_000, startMs: 1_000 },
    { timeMs: 20_000, quietMs: 15_000, startMs: 5_000 },
    { timeMs: 20_000, quietMs: 14_999.5, startMs: null },
    { timeMs: 20_000, quietMs: 0, startMs: null },
  ];
  for (const row of rows) assert.is(stallStartMs({ timeMs: 0 }, row), row.startMs);
});

test.run();
