/** Each kind of iterator closes when its loop ends before the first item, as a cancelled stream's does. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { openMemory, Themis } from '../../../src/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

interface Scan extends AsyncIterable<unknown> {
  next(): Promise<unknown>;
}

const ends: readonly ((loop: AsyncIterator<unknown>) => unknown)[] = [
  (loop) => loop.return?.(),
  (loop) => loop.return?.('a reason'),
  (loop) =>
    loop.throw?.(new Error('destroyed')).catch(({ message }) => assert.is(message, 'destroyed')),
];

async function checkCloses(level: () => Pick<Themis, 'iterator' | 'keys' | 'values'>) {
  const scans: Scan[] = [];
  // All begin in one tick, while a new database still opens.
  const ended = ends.flatMap((end) =>
    [level().iterator(), level().keys(), level().values()].map((scan) => {
      scans.push(scan);
      return end(scan[Symbol.asyncIterator]());
    }),
  );
  await Promise.all(ended);
  for (const scan of scans) {
    assert.is(await scan.next().catch(({ code }) => code), 'LEVEL_ITERATOR_NOT_OPEN');
  }
}

test('of a database, a new sublevel and a transaction', async () => {
  await using db = await openMemory();
  await checkCloses(() => db);
  await checkCloses(() => db.sublevel('new') as never);
  await db.transaction((tx) => checkCloses(() => tx as never));
});

test('of an opening database, whose sublevels keep their bounds', async () => {
  await using db = new Themis(temporaryFolder());
  await checkCloses(() => db);
  await checkCloses(() => db);
  const level = db.sublevel('s');
  await db.batch(['!s!a', '!s"'].map((key) => ({ type: 'put', key, value: '' })));
  await checkCloses(() => level as never);
  assert.equal(await level.keys().all(), ['a']);
});

test('the close of a database ends the iterator and the batch of a new sublevel', async () => {
  const db = await openMemory();
  const [scan, batch] = [db.sublevel('a').keys(), db.sublevel('b').sublevel('c').batch()];
  await db.close();
  assert.is(await scan.next().catch(({ code }) => code), 'LEVEL_ITERATOR_NOT_OPEN');
  assert.is(await batch.write().catch(({ code }) => code), 'LEVEL_BATCH_NOT_OPEN');
});

test.run();
