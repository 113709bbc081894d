/** What waits for a thread shares a task, up to a bound; results and errors go to who asked. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../src/base/index.js';
import { TaskBatcher } from '../../src/blob/task-batcher.js';
import { settled } from './blob-fixture.js';

interface Task {
  readonly pieces: number[];
  readonly resolve: (results: string[]) => void;
  readonly reject: (error: unknown) => void;
}

function played(tasksMax: number) {
  const tasks: Task[] = [];
  const line = new TaskBatcher<number, string>({
    run: (pieces) =>
      new Promise((resolve, reject) => {
        tasks.push({ pieces, resolve, reject });
      }),
    tasksMax,
    bytesOf: (piece) => piece,
    bytesMax: 10,
  });
  const task = (index: number): Task => must(tasks[index], `task ${index}`);
  const answer = (index: number): void => task(index).resolve(task(index).pieces.map(String));
  return { line, tasks, task, answer };
}

test('pieces of one turn share a task, up to a bound; a large one has its own', async () => {
  const { line, tasks, answer } = played(9);
  const asked = [4, 6, 1, 99, 3].map((piece) => line.run(piece));
  await settled();
  assert.equal(
    tasks.map(({ pieces }) => pieces),
    [[4, 6], [1], [99], [3]],
  );
  for (const index of tasks.keys()) answer(index);
  assert.equal(await Promise.all(asked), ['4', '6', '1', '99', '3']);
});

test('what comes while as many tasks run as may is the next one', async () => {
  const { line, tasks, task, answer } = played(1);
  const first = line.run(1);
  await settled();
  const rest = [2, 3, 4].map((piece) => line.run(piece));
  await settled();
  assert.is(tasks.length, 1);
  answer(0);
  assert.is(await first, '1');
  await settled();
  assert.equal(task(1).pieces, [2, 3, 4]);
  answer(1);
  assert.equal(await Promise.all(rest), ['2', '3', '4']);
});

test('a task that fails fails its pieces, and the line goes on', async () => {
  const { line, task, answer } = played(1);
  const failing = Promise.allSettled([line.run(1), line.run(2)]);
  await settled();
  const next = line.run(3);
  task(0).reject(new Error('the thread died'));
  for (const { status } of await failing) assert.is(status, 'rejected');
  await settled();
  answer(1);
  assert.is(await next, '3');
});

test.run();
