/** themis queue. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Themis } from '../../../src/api/database/index.ts';
import { writeIn } from '../../../src/modules/common/index.ts';
import { openQueue } from '../../../src/modules/queue/index.ts';
import { JobStore } from '../../../src/modules/queue/job-store.ts';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { Machine } from './in-process.ts';

test('an operator finds, reads, retries and removes jobs', async () => {
  const machine = new Machine();
  await machine.use(async (db) => {
    const mails = openQueue(db, 'mails', { attemptsMax: 1 });
    for (const id of ['a', 'b']) await mails.add({ to: id }, { id });
    await mails.add({ to: 'c' }, { id: 'c', delayMs: 3_600_000 });
    const stop = new AbortController();
    const handle = () => {
      stop.abort();
      throw new Error('not sent', { cause: new Error('no route') });
    };
    await mails.work(handle, { concurrency: 2, signal: stop.signal });
  });
  const run = (line: string) => machine.run([...line.split(' '), '--dir', 'd']);
  const printed = async (line: string) => (await run(line)).out;
  assert.match(await printed('queue list'), /mails +0 +1 +0 +2/);
  assert.match(await printed('queue jobs mails --limit 1'), /\na +failed .*not sent\nc +delayed/);
  assert.match(await printed('queue show mails a'), /{"to":"a"}.*Caused by: Error: no route/s);
  assert.match(await printed('scan'), '"data":{"to":"a"}');
  for (const line of ['retry mails a', 'remove mails b --failed', 'remove mails c']) {
    assert.match(await printed(`queue ${line}`), /^(Added|Removed)/);
    assert.match((await run(`queue ${line}`)).err, 'the queue mails has no');
  }
  const left: { id: string; status: string }[] = JSON.parse(
    await printed('queue jobs mails -o json'),
  );
  assert.equal(
    left.map(({ id, status }) => `${id} ${status}`),
    ['a waiting'],
  );
});

test('a list goes on when the store is closed under it', async () => {
  const machine = new Machine();
  await machine.use(async (db) => {
    for (const name of ['a', 'b', 'c']) await openQueue(db, name).add(1);
  });
  const listed = (queuesPerOpen: number) => {
    const onOpen = (store: Themis) => {
      const sublevel = store.sublevel.bind(store);
      const queues = new Set<string>();
      const closing = (path: [string, string], options: never) => {
        if (queues.add(path[0]).size <= queuesPerOpen) return sublevel(path, options);
        throw new ThemisError('THEMIS_CLOSED', 'The owner has closed the store.');
      };
      Object.assign(store, { sublevel: closing });
    };
    return machine.run(['queue', 'list', '--dir', 'd'], { onOpen });
  };
  assert.match((await listed(1)).out, /WAIT\na +1 .*\nb +1 .*\nc +1 .*\n$/);
  assert.match((await listed(0)).err, 'THEMIS_CLOSED');
});

test('the job of a dead worker waits from the end of its claim', async () => {
  await new Machine().use(async (db) => {
    const store = new JobStore(db, 'mails');
    const slot = ['run', Date.now() - 5_000, 0, 'a'];
    const state = { token: 't', slot, dueMs: 0, priority: 0, attempts: 1, claim: 'dead' };
    await store.states.transaction((tx) =>
      writeIn(tx, store.movedWrites([{ id: 'a', old: undefined, state }])),
    );
    const { waiting, running, longestWaitMs } = await openQueue(db, 'mails').stats();
    assert.equal([waiting, running, longestWaitMs >= 5_000], [1, 0, true]);
  });
});

test.run();
