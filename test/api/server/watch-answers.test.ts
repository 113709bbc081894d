/** A gRPC watch of a quiet range gets positions that the log still has. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { watchAnswers } from '../../../src/api/server/watch-answers.ts';
import { WatchedLeaders } from '../../../src/api/server/watched-leaders.ts';
import { Deferred } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { CommitStream } from '../../../src/store/watch/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

const call = { signal: new AbortController().signal, reserve: () => null };
const nextTick = () => new Promise((resolve) => setImmediate(resolve));

test('a position is sent when it has advanced, and never ahead of a commit', async () => {
  const clock = new ManualClock();
  const commit = new Deferred<Awaited<ReturnType<CommitStream['next']>>>();
  const stream = {
    position: 'start',
    whenStarted: async () => undefined,
    next: () => commit.promise,
    close: () => undefined,
  };
  const answers = watchAnswers(
    () => stream,
    { since: '' },
    memoryTimers(clock),
    call,
    () => () => undefined,
  );
  const iterator = answers[Symbol.asyncIterator]();
  const after = async (...steps: (() => void)[]) => {
    const answer = iterator.next();
    for (const step of steps) await nextTick().then(step);
    return (await answer).value.position;
  };
  const pass = () => clock.advance(limits.watchProgressMs);
  const reach = (position: string) => () => void Object.assign(stream, { position });
  assert.is(await after(), 'start');
  assert.is(await after(pass, reach('later'), pass), 'later');
  // The commit comes while the caller does not read.
  commit.resolve({ position: 'commit', version: 1, changes: [] });
  await nextTick().then(reach('beyond')).then(pass);
  assert.is(await after(), 'commit');
  await iterator.return?.();
});

test('a watch ends when a leader of its shards stays silent, and no other watch does', async () => {
  const clock = new ManualClock();
  const timers = memoryTimers(clock);
  const leaders = new WatchedLeaders(timers);
  const asked: number[] = [];
  const ended: string[] = [];
  let silent = 1;
  const newestOf = async (shard: number) => {
    asked.push(shard);
    if (shard === silent) await new Promise(() => undefined);
    return 0;
  };
  const watch = (...shards: number[]) => {
    const closed = new Deferred<null>();
    const stream = {
      position: undefined,
      whenStarted: async () => void (await closed.promise),
      next: () => closed.promise,
      close: () => closed.resolve(null),
    };
    const logs = { shardsOf: () => shards, newestOf };
    const follow = (lost: () => void) => leaders.follow(logs, {}, lost);
    const answers = watchAnswers(() => stream, { since: '' }, timers, call, follow)[
      Symbol.asyncIterator
    ]();
    answers.next().catch(({ code }) => ended.push(`${shards} ${code}`));
  };
  const pass = async (rounds: number) => {
    for (let left = rounds; left > 0; left--) {
      clock.advance(limits.watchProgressMs);
      await nextTick();
    }
  };
  watch(0);
  watch(0, 1);
  await pass(1);
  assert.equal(asked, [0, 1]);
  silent = -1;
  await pass(4);
  silent = 1;
  await pass(2);
  assert.equal(ended, []);
  await pass(1);
  assert.equal(ended, ['0,1 THEMIS_UNAVAILABLE']);
});

test.run();
