/** A burst of reads of several keys waits at the node, and other calls pass it. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Answerer, Caller } from '../../../../src/network/frames/index.ts';
import { unlimitedShare } from '../../../../src/network/resilience/index.ts';
import { handlersOf } from '../../../../src/network/session/calls/binding.ts';
import { methodOf, methods } from '../../../../src/network/session/calls/table.ts';
import { ReadWindow } from '../../../../src/network/session/node-server/read-window.ts';
import { SessionAnswers } from '../../../../src/network/session/node-server/session-answers.ts';
import { Deferred, MiB, must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { memoryFramePorts } from '../../../../src/runtime/io/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

const { readWindowSlots: slots } = limits;

test('a burst of long answers takes bounded memory, and a read of one key passes it', async () => {
  const timers = memoryTimers(new ManualClock());
  const [near, far] = memoryFramePorts({ defer: (task) => void setImmediate().then(task) });
  const value = Buffer.alloc(MiB / 2);
  const count = { begun: 0, answered: 0, most: 0 };
  const handlers = handlersOf({
    getMany: (_shard, _at, keys) => {
      if (keys.length > 1) count.most = Math.max(count.most, ++count.begun - count.answered);
      return keys.map(() => value);
    },
  });
  const answers = new SessionAnswers(
    () => answerer,
    () => unlimitedShare,
    timers,
  );
  const answerer: Answerer = new Answerer(far, {
    timers,
    ended: () => answers.close(),
    serve: (method, body) =>
      answers.read(must(methodOf(method), 'a row'), body, must(handlers[method], 'a handler')),
  });
  const caller = new Caller(near, { timers, keepAlive: () => () => undefined });
  const read = (keys: number) => {
    const asked = Array(keys).fill(Uint8Array.of(1));
    return caller.call(methods.getMany, 1, { kind: 'newest' }, asked, false);
  };
  const burst = Array.from({ length: 40 }, () => read(6).then(() => count.answered++));
  await burst[0];
  await read(1);
  assert.ok(count.answered < 20, `it waited for ${count.answered} answers`);
  await Promise.all(burst);
  assert.ok(count.most <= 2 * slots, `${count.most} answers were in memory`);
  caller.close();
});

/** Reads that end when the test says so. */
function windowOfReads() {
  const clock = new ManualClock();
  const window = new ReadWindow(memoryTimers(clock), () => null);
  const running: Deferred<Uint8Array>[] = [];
  const read = () => {
    const answer = new Deferred<Uint8Array>();
    running.push(answer);
    return answer.promise;
  };
  return {
    clock,
    running,
    ask: (count: number) => {
      for (let left = count; left > 0; left--) void window.run(read);
    },
    answerAll: (bytes: number) => {
      for (const answer of running.splice(0)) answer.resolve(new Uint8Array(bytes));
      return setImmediate();
    },
  };
}

test('short answers double the slots while reads wait, and unused slots go', async () => {
  const { clock, running, ask, answerAll } = windowOfReads();
  ask(20 * slots);
  for (const factor of [1, 2, 4, 8]) {
    assert.is(running.length, factor * slots);
    await answerAll(100);
  }
  await answerAll(100);
  ask(8 * slots);
  assert.is(running.length, 8 * slots);
  await answerAll(100);
  for (let round = 0; round < 2; round++) clock.advance(limits.readWindowMs);
  ask(8 * slots);
  assert.is(running.length, slots);
});

test('long answers leave as many slots as there is room for', async () => {
  const { running, ask, answerAll } = windowOfReads();
  ask(4 * slots);
  await answerAll(4 * MiB);
  assert.is(running.length, 2);
});

test('reads that are blocked give up their slots', () => {
  const { clock, running, ask } = windowOfReads();
  ask(3 * slots);
  for (const factor of [1, 2, 3]) {
    assert.is(running.length, factor * slots);
    clock.advance(limits.readSlotMs);
  }
});

test.run();
