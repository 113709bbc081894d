/** One thread for all users, with parts of their own; it ends a while after the last one left. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { SharedThread, type ThreadUser } from '../../../src/runtime/pool/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

const url = new URL('../../fixtures/shared-worker.ts', import.meta.url);

interface Answer {
  readonly threadId: number;
  readonly part: number;
}

function shared() {
  const clock = new ManualClock();
  return { clock, thread: new SharedThread({ name: 'test', url }, memoryTimers(clock)) };
}

const ask = (user: ThreadUser) => user.run<Answer>('ask', null);

test('users share a thread, and each part has its requests and events', async () => {
  const { thread, clock } = shared();
  const [a, b] = [thread.use(), thread.use()];
  assert.not(a.isAlone);
  const parts = [a.part(), b.part()];
  const events: unknown[][] = [[], []];
  const answers: Answer[] = [];
  for (const [i, part] of parts.entries()) {
    part.reported = (event) => events[i]?.push(event);
    answers.push(await part.request<Answer>('open', i));
  }
  assert.equal(events, [[{ seen: 0 }], [{ seen: 1 }]]);
  assert.is(answers[0]?.threadId, answers[1]?.threadId);
  assert.is.not(answers[0]?.part, answers[1]?.part);
  a.leave();
  a.leave();
  assert.ok(b.isAlone);
  b.leave();
  clock.advance(60_000);
});

test('a user soon after the last one has the same thread, a late one has another', async () => {
  const { thread, clock } = shared();
  const threads: number[] = [];
  for (const pauseMs of [100, 60_000, 60_000]) {
    const user = thread.use();
    threads.push((await ask(user)).threadId);
    user.leave();
    clock.advance(pauseMs);
  }
  assert.is(threads[0], threads[1]);
  assert.is.not(threads[1], threads[2]);
});

test('a busy user keeps its thread, and later ones share another', async () => {
  const { thread, clock } = shared();
  const idle = thread.use();
  const busy = thread.use();
  busy.isBusy = () => true;
  const later = [thread.use(), thread.use()];
  const alone = thread.useAlone();
  const users = [idle, busy, ...later, alone];
  const threads: number[] = [];
  for (const user of users) threads.push((await ask(user)).threadId);
  const [a, b, c, d, e] = threads;
  assert.is(a, b);
  assert.is(c, d);
  assert.is(new Set([a, c, e]).size, 3);
  assert.ok(alone.isAlone);
  for (const user of users) user.leave();
  clock.advance(60_000);
});

test('users with one owner are alone until another user joins', () => {
  const { thread, clock } = shared();
  const owner = {};
  const users = [thread.use(owner), thread.use(owner)];
  assert.ok(users.every(({ isAlone }) => isAlone));
  users.push(thread.use());
  assert.not(users.some(({ isAlone }) => isAlone));
  for (const user of users) user.leave();
  clock.advance(60_000);
});

test('a user that wants its own thread takes the unused one, and keeps it to itself', async () => {
  const { thread, clock } = shared();
  const first = thread.use();
  const { threadId } = await ask(first);
  first.leave();
  const [alone, later] = [thread.useAlone(), thread.use()];
  clock.advance(60_000);
  assert.is((await ask(alone)).threadId, threadId);
  assert.is.not((await ask(later)).threadId, threadId);
  for (const user of [alone, later]) user.leave();
  clock.advance(60_000);
});

test('threads of single users wait for the next ones, unless they have died', async () => {
  const { thread, clock } = shared();
  const idsOf = (users: ThreadUser[]) =>
    Promise.all(users.map(async (one) => (await ask(one)).threadId));
  const first = [thread.useAlone(), thread.useAlone(), thread.useAlone()];
  const before = await idsOf(first);
  await first[0]?.run('ask', 'exit').catch(codeOf);
  for (const user of first) user.leave();
  const next = [thread.useAlone(), thread.use(), thread.useAlone()];
  clock.advance(60_000);
  const kept = (await idsOf(next)).filter((id) => before.includes(id));
  assert.equal(kept, before.slice(1));
  for (const user of next) user.leave();
  clock.advance(60_000);
});

test('a part that does not open is closed, and tells why', async () => {
  const { thread, clock } = shared();
  const user = thread.use();
  const [a, b] = [user.part(), user.part()];
  assert.is((await user.open(a, () => a.request<Answer>('open', 0))).part, 1);
  const failing = user.open(b, () => b.request('open', 'exit'));
  assert.is(await failing.catch(codeOf), 'THEMIS_TASK_FAILED');
  user.leave();
  clock.advance(60_000);
});

test('the death of the thread reaches every part, and the next user has a new one', async () => {
  const { thread, clock } = shared();
  const user = thread.use();
  const parts = [user.part(), user.part()];
  const deaths = parts.map(
    (part) =>
      new Promise((resolve) => {
        part.onExit = resolve;
      }),
  );
  assert.is(await user.run('ask', 'exit').catch(codeOf), 'THEMIS_TASK_FAILED');
  for (const death of await Promise.all(deaths)) assert.is(codeOf(death), 'THEMIS_TASK_FAILED');
  const next = thread.use();
  assert.is((await ask(next)).part, 0);
  user.leave();
  next.leave();
  clock.advance(60_000);
});

test.run();
