/** Checks the answers that the model of the store accepts. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { OperationOutcome } from '../../../../src/tools/checker/linearizability/client-history.ts';
import {
  describe,
  isObservation,
  type KeyValue,
  type KeyValueInput,
  type KeyValueOutput,
  refused,
  step,
} from '../../../../src/tools/checker/linearizability/key-value-model.ts';

const open = { kind: 'open' } as const;
const told = <Output>(output: Output): OperationOutcome<Output> => ({ kind: 'answered', output });
const key = 'k';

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

test('a key holds the last value put, with what was appended, until it is deleted', () => {
  for (const [state, input, outcome, expected] of keyValueCases) {
    const call = { input, outcome };
    assert.is(step(state, call), expected, `${state}: ${describe(call)}`);
  }
});

test('an observation leaves every state as it is, and only what does is called one', () => {
  for (const [state, input, outcome] of keyValueCases) {
    const call = { input, outcome };
    const next = step(state, call);
    if (isObservation(call) && next !== refused) assert.is(next, state);
    assert.is(isObservation(call), input.f === 'get' || (input.f === 'cas' && isFalse(outcome)));
  }
});

function isFalse(outcome: OperationOutcome<unknown>): boolean {
  return outcome.kind === 'answered' && outcome.output === false;
}

test('operations are described in one line', () => {
  const cas = { f: 'cas', key, from: null, to: '2' } as const;
  assert.is(describe({ input: cas, outcome: open }), 'cas k absent "2" -> ?');
  const append = { f: 'append', key, value: 'x y' } as const;
  assert.is(describe({ input: append, outcome: told(true) }), 'append k "x y" -> true');
  const outcome = told(`by 7 ${'x'.repeat(500)}the end`);
  const long = describe({ input: { f: 'get', key }, outcome });
  assert.ok(long.length < 100, long);
  assert.match(long, /"by 7 x.*the end"$/);
});

test.run();
