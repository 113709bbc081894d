/** Expiry on a virtual clock: space on devices, the time of a sublevel, and invalid times. */
import { randomBytes } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { newMachine, onDevices } from '../../../crash/memory-machine.ts';
import { codeOfFailure } from '../../../fixtures/failures.ts';
import { openWorld, pass } from './expiry-world.ts';

test('a large value gives back its room on the devices', async () => {
  const world = await openWorld(newMachine(), { ...onDevices, snapshotLogBytes: 65_536 });
  const { db } = world;
  // Too large for the history to keep it.
  const value = randomBytes(40_000).toString('base64');
  await db.put('put', value, { ttlMs: 1_500 });
  await db.batch([{ type: 'put', key: 'batch', value, ttlMs: 1_500 }]);
  const live = async () => (await db.devices()).reduce((sum, one) => sum + one.liveBytes, 0);
  assert.ok((await live()) > 2 * value.length);
  await pass(world, 5);
  assert.equal(await db.getMany(['put', 'batch']), [undefined, undefined]);
  assert.is(await live(), 0);
  await db.close();
});

test('a cached value that was deleted stays so when the clock is set back', async () => {
  const world = await openWorld();
  const { db, clock } = world;
  await db.put('brief', '1', { ttlMs: 2_500 });
  await db.put('renewed', '1', { ttlMs: 2_500 });
  await db.put('renewed', '2');
  await pass(world, 1);
  const read = async () => [await db.get('brief'), await db.get('renewed'), await db.keys().all()];
  for (const _ of [1, 2]) assert.equal(await read(), ['1', '2', ['brief', 'renewed']]);
  await pass(world, 5);
  clock.jumpWall(-60_000);
  assert.equal(await read(), [undefined, '2', ['renewed']]);
  await db.close();
});

test('a sublevel gives its time to live to whatever is put there, by whichever way', async () => {
  const world = await openWorld();
  const { db } = world;
  const sessions = db.sublevel('sessions', { ttlMs: 2_000 });
  const inner = sessions.sublevel('inner');
  const users = db.sublevel('users');
  const deep = users.sublevel('deep', { ttlMs: 2_000 });
  await sessions.put('put', '1');
  await sessions.put('own', '1', { ttlMs: 50_000 });
  await sessions.batch([{ type: 'put', key: 'batch', value: '1' }]);
  await inner.put('inner', '1');
  // The types of abstract-level know the sublevels of the first level only.
  const within: object = { sublevel: deep };
  await db.batch([
    { type: 'put', key: 'delegated', value: '1', sublevel: sessions },
    { type: 'put', key: 'deep', value: '1', ...within },
    { type: 'put', key: 'user', value: '1', sublevel: users },
    { type: 'put', key: 'root', value: '1' },
  ]);
  await db.batch().put('chained', '1', { sublevel: sessions }).put('other', '1').write();
  await db.put('late', '1');
  assert.is((await db.keys().all()).length, 11);
  await pass(world, 4);
  assert.equal(await db.keys().all(), ['!sessions!own', '!users!user', 'late', 'other', 'root']);
  await db.close();
});

test('what is no time to live is refused, and nothing is written', async () => {
  const { db } = await openWorld();
  const wrong: unknown[] = [0, -1, Number.NaN, -Infinity, 1e300, '100', null, {}, 5n];
  for (const ttlMs of wrong) {
    const options = { ttlMs } as { ttlMs: number };
    const put = { type: 'put', key: 'k', value: 'v' } as const;
    const calls = [
      () => db.put('k', 'v', options),
      () => db.batch([{ ...put, ...options }]),
      () => db.batch([put], options),
      () => db.batch().put('k', 'v', options).write(),
      async () => db.sublevel('s', options),
    ];
    for (const call of calls) assert.is(await codeOfFailure(call), 'THEMIS_CONFIG_INVALID');
  }
  for (const expiresMs of [...wrong, Infinity, 1.5, 1_700_000_000, 8.64e15 + 1]) {
    const options = { expiresMs } as { expiresMs: number };
    assert.is(await codeOfFailure(() => db.put('k', 'v', options)), 'THEMIS_CONFIG_INVALID');
  }
  const both = { ttlMs: 1, expiresMs: 1 };
  assert.is(await codeOfFailure(() => db.put('k', 'v', both)), 'THEMIS_CONFIG_INVALID');
  assert.equal(await db.keys().all(), []);
  await db.close();
});

test.run();
