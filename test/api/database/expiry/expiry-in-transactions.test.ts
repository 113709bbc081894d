/** Expiry on a virtual clock: updates in sublevels, and the deletions that a watch receives. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOfFailure } from '../../../fixtures/failures.ts';
import { openWorld, pass } from './expiry-world.ts';

test('sublevels update their entries, too', async () => {
  const { db, clock } = await openWorld();
  const sessions = db.sublevel<string, number>('s', { valueEncoding: 'json', ttlMs: 2_000 });
  const view = (views = 0) => views + 1;
  await Promise.all(Array.from({ length: 9 }, () => sessions.update('ada', view)));
  const first = await sessions.getEntry('ada');
  assert.equal([first?.value, first?.expiresMs], [9, clock.wallMs() + 2_000]);
  await sessions.update('ada', view, { ttlMs: 5_000 });
  assert.is((await sessions.getEntry('ada'))?.expiresMs, clock.wallMs() + 5_000);
  assert.equal(await db.keys().all(), ['!s!ada']);
  assert.is(
    await codeOfFailure(() => sessions.update('a', view, { timeoutMs: 0 })),
    'THEMIS_CONFIG_INVALID',
  );
  await db.close();
});

test('a watch gets deletions of expired values, not of what was written again', async () => {
  const world = await openWorld();
  const { db } = world;
  const watch = db.watch();
  await db.put('gone', '1', { ttlMs: 1_000 });
  await db.put('kept', '1', { ttlMs: 1_000 });
  await db.put('kept', '2');
  await pass(world, 4);
  await db.put('last', '3');
  const changes: string[] = [];
  for await (const commit of watch) {
    changes.push(...commit.changes.map(({ type, key }) => `${type} ${key}`));
    if (changes.at(-1) === 'put last') break;
  }
  assert.equal(changes, ['put gone', 'put kept', 'put kept', 'del gone', 'put last']);
  await db.close();
});

test('a late watch gets each expiry where it happened, and none for a renewal', async () => {
  const world = await openWorld();
  const { db } = world;
  const watch = db.watch();
  await db.put('lock', 'a', { ttlMs: 100 });
  for (let beat = 0; beat < 5; beat++) {
    await db.put('beat', 'v', { ttlMs: 3_000 });
    await pass(world, 2);
  }
  await db.put('lock', 'b');
  await pass(world, 4);
  await db.put('last', 'v');
  const types: Record<string, string> = { lock: '', beat: '' };
  for await (const { changes } of watch) {
    if (changes[0]?.key === 'last') break;
    for (const { key, type } of changes) types[key] += `${type} `;
  }
  assert.equal(types, { lock: 'put del put ', beat: `${'put '.repeat(5)}del ` });
  await db.close();
});

test.run();
