/** A gRPC watch of a quiet range gets positions that the log still has. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Deferred } from '../../src/cluster/deferred.js';
import { limits } from '../../src/config/index.js';
import { watchAnswers } from '../../src/server/watch-answers.js';
import type { ChangeStream } from '../../src/shard/index.js';
import { ManualClock, memoryTimers } from '../doubles/index.js';

const nextTick = () => new Promise((resolve) => setImmediate(resolve));

test('a position is sent when it has advanced, and never ahead of a commit', async () => {
  const clock = new ManualClock();
  const commit = new Deferred<Awaited<ReturnType<ChangeStream['next']>>>();
  const stream = {
    position: 'start',
    whenStarted: async () => undefined,
    next: () => commit.promise,
    close: () => undefined,
  };
  const answers = watchAnswers(stream, memoryTimers(clock), new AbortController().signal);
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

test.run();
