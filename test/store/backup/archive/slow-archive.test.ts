/** Real stores whose archive is slow: every kind of write is slowed, and no cut is lost. */
import { Readable } from 'node:stream';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { storeOf } from '../../../../src/api/database/index.ts';
import { open, type Themis } from '../../../../src/index.ts';
import { Deferred, KiB, MiB, must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { objectFolder } from '../../../../src/runtime/io/index.ts';
import { WriteThrottle } from '../../../../src/store/writes/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import { until } from '../../../promises/trial.ts';
import { bytes, inFolder, optionsFor, Stepped, shown, stateAt } from './archived.ts';

const long = 'v'.repeat(32 * KiB);
const large = 'v'.repeat(MiB + 1);
const writes: Record<string, (db: Themis) => Promise<unknown>> = {
  put: (db) => db.put('a', long),
  batch: (db) => db.batch([...'bcdefgh'].map((key) => ({ type: 'put', key, value: long }))),
  'large value': (db) => db.put('i', large),
  stream: (db) => db.putStream('j', Readable.from([bytes(large)])),
  transaction: (db) => db.transaction((tx) => tx.put('k', long)),
};

for (const form of [{}, { replicas: 3 }] as const) {
  test(`large writes wait in their order, and small ones pass: ${JSON.stringify(form)}`, () =>
    inFolder(async (at) => {
      const db = await open(at('db'), { ...optionsFor(form), archive: at('archive') });
      const { order } = storeOf(db);
      assert.ok(order.throttle, 'the archive has set its throttle');
      const clock = new ManualClock();
      const throttle = new WriteThrottle({
        clock,
        timers: memoryTimers(clock),
        keepAlive: () => () => 0,
      });
      order.throttle = throttle;
      throttle.limit(1, Infinity);
      await db.put('debt', long);
      const ended: string[] = [];
      const calls = Object.entries(writes).map(([name, write]) => {
        return write(db).then(() => ended.push(name));
      });
      await until('all wait', () => throttle.delayedWrites === calls.length);
      await db.put('small', 'v');
      clock.advance(100);
      const overwritten = db.put('a', 'last');
      assert.equal(ended, []);
      throttle.lift();
      await Promise.all([...calls, overwritten]);
      await db.close();
      assert.is((await stateAt(at('archive'), null))['a'], 'last');
    }));
}

test('a large value that is replaced during a slow upload is restored as of each cut', () =>
  inFolder(async (at) => {
    const archive = at('archive');
    const objects = objectFolder(archive);
    const create = objects.create.bind(objects);
    const stepped = await Stepped.open(at('db'), { archive, objects });
    const put = (fill: number) => stepped.store.put(bytes('film'), Buffer.alloc(100 * KiB, fill));
    await put(100);
    await stepped.step();
    const uploading = new Deferred();
    const uploaded = new Deferred();
    objects.create = (...object) => {
      uploading.resolve();
      return uploaded.promise.then(() => create(...object));
    };
    const times: number[] = [];
    for (let cut = 0; cut < limits.archiveRunningCutsMax; cut++) {
      await put(cut);
      // Only an overdue cut begins while the last one is still running.
      stepped.time.nowMs += limits.archiveOverdueCutMs;
      stepped.time.tick();
      await uploading.promise;
      times.push(stepped.time.nowMs + 1);
    }
    uploaded.resolve();
    await stepped.close();
    assert.not.ok(stepped.eventNames.includes('archive gap'));
    for (const cut of times.keys()) {
      const state = await stateAt(archive, must(times[cut], 'it was noted'));
      assert.equal(state, { film: shown(Buffer.alloc(100 * KiB, cut)) });
    }
  }));

test.run();
