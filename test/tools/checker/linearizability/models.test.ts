/** Checks the histories that each model accepts, and that its hashes agree with its equality. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { OperationOutcome } from '../../../../src/tools/checker/linearizability/history.js';
import {
  type KeyValue,
  type KeyValueInput,
  type KeyValueOutput,
  keyValueModel,
} from '../../../../src/tools/checker/linearizability/key-value-model.js';
import { refused } from '../../../../src/tools/checker/linearizability/model.js';
import { emptyKeyValueModel } from '../verdicts.js';
import {
  type RegisterInput,
  type RegisterOutput,
  type RegisterValue,
  registerModel,
} from './register-model.js';

const open = { kind: 'open' } as const;
const told = <Output>(output: Output): OperationOutcome<Output> => ({ kind: 'answered', output });
const key = 'k';

type RegisterCase = [RegisterValue, RegisterInput, OperationOutcome<RegisterOutput>, unknown];

const registerCases: readonly RegisterCase[] = [
  [null, { f: 'read' }, told(null), null],
  [null, { f: 'read' }, told(0), refused],
  [0, { f: 'read' }, told(null), refused],
  [3, { f: 'read' }, told(3), 3],
  [3, { f: 'read' }, open, 3],
  [3, { f: 'write', value: 4 }, told(true), 4],
  [3, { f: 'write', value: null }, open, null],
  [3, { f: 'cas', from: 3, to: 5 }, told(true), 5],
  [3, { f: 'cas', from: 3, to: 5 }, told(false), refused],
  [4, { f: 'cas', from: 3, to: 5 }, told(true), refused],
  [4, { f: 'cas', from: 3, to: 5 }, told(false), 4],
  [4, { f: 'cas', from: 3, to: 5 }, open, 4],
  [3, { f: 'cas', from: 3, to: 5 }, open, 5],
];

type KeyValueCase = [KeyValue, KeyValueInput, OperationOutcome<KeyValueOutput>, unknown];

const keyValueCases: readonly KeyValueCase[] = [
  [null, { f: 'get', key }, told(null), null],
  [null, { f: 'get', key }, told(''), refused],
  ['', { f: 'get', key }, told(null), refused],
  ['a', { f: 'get', key }, told('a'), 'a'],
  ['a', { f: 'get', key }, told('b'), refused],
  ['a', { f: 'get', key }, open, 'a'],
  ['a', { f: 'put', key, value: 'b' }, told(true), 'b'],
  ['a', { f: 'append', key, value: 'b' }, told(true), 'ab'],
  [null, { f: 'append', key, value: 'b' }, open, 'b'],
  ['a', { f: 'delete', key }, told(true), null],
  [null, { f: 'delete', key }, told(true), null],
  ['a', { f: 'cas', key, from: 'a', to: null }, told(true), null],
  ['a', { f: 'cas', key, from: 'a', to: 'b' }, told(false), refused],
  ['b', { f: 'cas', key, from: 'a', to: 'b' }, told(false), 'b'],
  ['b', { f: 'cas', key, from: 'a', to: 'c' }, told(true), refused],
  [null, { f: 'cas', key, from: null, to: 'c' }, open, 'c'],
];

test('a register answers what it holds, and a cas says whether it found its value', () => {
  for (const [state, input, outcome, expected] of registerCases) {
    const what = `${state}: ${registerModel.describe(input, outcome)}`;
    assert.is(registerModel.step(state, input, outcome), expected, what);
  }
  assert.is(registerModel.initial, null);
});

test('a key holds the last value put, with what was appended, until it is deleted', () => {
  for (const [state, input, outcome, expected] of keyValueCases) {
    const what = `${state}: ${keyValueModel.describe(input, outcome)}`;
    assert.is(keyValueModel.step(state, input, outcome), expected, what);
  }
  assert.is(keyValueModel.initial, null);
  assert.is(emptyKeyValueModel.initial, '');
});

test('an observation leaves every state as it is, and only what does is called one', () => {
  for (const [state, input, outcome] of registerCases) {
    const next = registerModel.step(state, input, outcome);
    const isObservation = registerModel.isObservation(input, outcome);
    if (isObservation && next !== refused) assert.is(next, state);
    assert.is(isObservation, input.f === 'read' || (input.f === 'cas' && isFalse(outcome)));
  }
  for (const [state, input, outcome] of keyValueCases) {
    const next = keyValueModel.step(state, input, outcome);
    const isObservation = keyValueModel.isObservation(input, outcome);
    if (isObservation && next !== refused) assert.is(next, state);
    assert.is(isObservation, input.f === 'get' || (input.f === 'cas' && isFalse(outcome)));
  }
});

function isFalse(outcome: OperationOutcome<unknown>): boolean {
  return outcome.kind === 'answered' && outcome.output === false;
}

test('each key is a partition, a register is one', () => {
  assert.is(keyValueModel.partition({ f: 'get', key: 'a' }), 'a');
  assert.is(keyValueModel.partition({ f: 'delete', key: 'b' }), 'b');
  assert.is(registerModel.partition({ f: 'read' }), registerModel.partition({ f: 'read' }));
});

test('states differ exactly where a read tells them apart, and their hashes mostly', () => {
  const texts = [null, '', 'a', 'b', 'ab', 'ba', 'null'];
  for (const [at, a] of texts.entries()) {
    for (const [other, b] of texts.entries()) {
      assert.is(keyValueModel.equal(a, b), at === other);
      assert.is(keyValueModel.hash(a) === keyValueModel.hash(b), at === other);
    }
  }
  const numbers = [null, 0, 1, -1, 2];
  assert.is(new Set(numbers.map((state) => registerModel.hash(state))).size, numbers.length);
  assert.not(registerModel.equal(null, 0));
});

test('operations are described in one line', () => {
  assert.is(registerModel.describe({ f: 'cas', from: null, to: 2 }, open), 'cas nil 2 -> ?');
  const append = { f: 'append', key, value: 'x y' } as const;
  assert.is(keyValueModel.describe(append, told(true)), 'append k "x y" -> true');
  const long = keyValueModel.describe({ f: 'get', key }, told(`by 7 ${'x'.repeat(500)}the end`));
  assert.ok(long.length < 100, long);
  assert.match(long, /"by 7 x.*the end"$/);
});

test.run();
