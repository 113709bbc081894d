/** Numbers of calls are all that a message says of its meaning. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { methods } from '../../../src/network/session/calls.js';

test('no two calls have one number', () => {
  const numbers = Object.values(methods);
  assert.is(new Set(numbers).size, numbers.length);
});

test.run();
