/** Nothing in a simulation can ask the machine, and afterwards everybody can again. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { withoutMachine } from './determinism-guard.ts';

const calls: readonly [string, () => unknown][] = [
  ['now', () => Date.now()],
  ['random', () => Math.random()],
  ['now', () => performance.now()],
  ['hrtime', () => process.hrtime()],
  ['setTimeout', () => setTimeout(() => undefined, 0)],
  ['setInterval', () => setInterval(() => undefined, 0)],
  ['setImmediate', () => setImmediate(() => undefined)],
];

for (const [i, [name, call]] of calls.entries()) {
  test(`refused while a simulation runs: ${name} (${i})`, () => {
    assert.throws(() => withoutMachine(call), new RegExp(`${name} was called in a simulation`));
  });
}

test('what the work returns is returned, and the machine answers again', () => {
  assert.is(
    withoutMachine(() => 7),
    7,
  );
  assert.ok(Date.now() > 0);
  assert.ok(Math.random() < 1);
  assert.ok(performance.now() > 0);
});

test('the machine answers again after an error, too', () => {
  assert.throws(() => {
    withoutMachine(() => {
      throw new Error('something else');
    });
  }, /something else/);
  assert.ok(Date.now() > 0);
});

test.run();
