/** Reads of the backlog by key: what one call asks for is answered, in few tasks, in order. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, ThemisError } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import type { KeyOperation } from '../../../../src/storage/state/index.ts';
import { LogSearch } from '../../../../src/store/core/apply/log-search.ts';

interface Task {
  readonly keys: readonly Uint8Array[];
  readonly end: () => void;
  readonly fail: (error: Error) => void;
}

function world() {
  const tasks: Task[] = [];
  const state = { isNeeded: true };
  const search = new LogSearch({
    find: (keys) =>
      new Promise<KeyOperation[]>((resolve, reject) => {
        const end = () => {
          resolve(keys.map((value) => ({ kind: 'put', value, isBlob: false, expiresMs: 0 })));
        };
        tasks.push({ keys, end, fail: reject });
      }),
    isNeeded: () => state.isNeeded,
  });
  const find = (name: number) => search.find(Buffer.from(`${name}`));
  return { tasks, state, find };
}

async function turn(): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
}

function nameOf(found: KeyOperation): string {
  return found.kind === 'put' ? Buffer.from(found.value).toString() : found.kind;
}

test('a call of any length is answered in order, a few tasks at a time', async () => {
  const { tasks, find } = world();
  const count = limits.logReadsWaitingMax + 10;
  const found = Promise.all(Array.from({ length: count }, (_, i) => find(i)));
  let ended = 0;
  for (await turn(); ended < tasks.length; await turn()) {
    assert.ok(tasks.length - ended <= limits.logReadTasksMax);
    tasks[ended++]?.end();
  }
  assert.is(tasks.length, Math.ceil(count / limits.readBatchKeysMax));
  assert.equal(
    (await found).map(nameOf),
    Array.from({ length: count }, (_, i) => `${i}`),
  );
});

test('a call behind too many waiting keys is refused, until they were read', async () => {
  const { tasks, find } = world();
  const running = limits.logReadTasksMax * limits.readBatchKeysMax;
  const count = limits.logReadsWaitingMax + running;
  const found = Promise.all(Array.from({ length: count }, (_, i) => find(i)));
  await turn();
  assert.is(await find(0).catch(codeOf), 'THEMIS_OVERLOADED');
  tasks[0]?.end();
  await turn();
  const late = find(-1);
  for (let ended = 1; ended < tasks.length; await turn()) tasks[ended++]?.end();
  await found;
  assert.is(nameOf((await late) as KeyOperation), '-1');
});

test('a failed task fails its keys alone; keys that wait for the state need none', async () => {
  const { tasks, state, find } = world();
  const count = limits.logReadTasksMax * limits.readBatchKeysMax + 1;
  const found = Array.from({ length: count }, (_, i) => find(i).then(nameOf, codeOf));
  await turn();
  state.isNeeded = false;
  tasks[0]?.fail(new ThemisError('THEMIS_LOG_CORRUPT', 'the log is damaged'));
  for (const { end } of tasks.slice(1)) end();
  const answers = await Promise.all(found);
  assert.equal(
    [answers[0], answers[limits.readBatchKeysMax], answers[count - 1]],
    ['THEMIS_LOG_CORRUPT', `${limits.readBatchKeysMax}`, 'absent'],
  );
});

test.run();
