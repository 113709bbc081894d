/** Verdicts: what they contain, and that a limit gives neither a pass nor an accusation. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { checkLinearizability } from '../../../../src/tools/checker/linearizability/check.ts';
import { operationsOf } from '../../../../src/tools/checker/linearizability/client-history.ts';
import type {
  KeyValueInput,
  KeyValueOperation,
  KeyValueOutput,
} from '../../../../src/tools/checker/linearizability/key-value-model.ts';
import { mustBeLinearizable } from '../verdicts.ts';
import { RandomHistory } from './random-history.ts';

/** `output` absent: never answered. */
function operation(
  [invoked, returned]: readonly [number, number],
  input: KeyValueInput,
  output?: KeyValueOutput,
): KeyValueOperation {
  const place = { process: invoked, input, invoked };
  return output === undefined
    ? { ...place, outcome: { kind: 'open' }, returned: Infinity }
    : { ...place, outcome: { kind: 'answered', output }, returned };
}

const get = (key: string) => ({ f: 'get', key }) as const;
const put = (key: string, value: string) => ({ f: 'put', key, value }) as const;

test('nothing done is linearizable', () => {
  assert.equal(checkLinearizability([]), {
    kind: 'linearizable',
    orders: [],
    steps: 0,
  });
});

test('each key gets an order of its own', () => {
  const operations = [
    operation([0, 9], put('a', '1'), true),
    operation([1, 2], put('b', '1'), true),
    operation([3, 4], get('a'), null),
    operation([5, 6], get('b'), '1'),
    operation([7, 8], get('a'), '1'),
  ];
  const calls = mustBeLinearizable(operations).map((order) => order.map(({ invoked }) => invoked));
  assert.equal(calls.join(' | '), '3,0,7 | 1,5');
});

test('an unanswered write may have happened late, or never', () => {
  const write = operation([0, 0], put('k', '1'));
  const early = operation([1, 2], get('k'), null);
  const late = operation([3, 4], get('k'), '1');
  assert.equal(mustBeLinearizable([write, early]), [[early]]);
  assert.equal(mustBeLinearizable([write, early, late]), [[early, write, late]]);
  const after = operation([5, 6], get('k'), null);
  const verdict = checkLinearizability([write, early, late, after]);
  assert.is(verdict.kind, 'not-linearizable');
});

test('an unanswered write did not happen before it was called', () => {
  const operations = [operation([0, 1], get('k'), '1'), operation([2, 2], put('k', '1'))];
  assert.is(checkLinearizability(operations).kind, 'not-linearizable');
});

test('a violation is told with what could be placed and what could not', () => {
  const operations = [
    operation([0, 1], put('a', 'x'), true),
    operation([2, 3], put('k', 'old'), true),
    operation([4, 7], put('k', 'new'), true),
    operation([5, 6], get('k'), 'new'),
    operation([8, 10], get('k'), 'old'),
    operation([9, 11], get('k'), 'new'),
    operation([12, 13], get('k'), 'new'),
  ];
  const verdict = checkLinearizability(operations);
  assert.is(verdict.kind, 'not-linearizable');
  if (verdict.kind !== 'not-linearizable') return;
  assert.is(
    verdict.text,
    [
      'partition "k" is not linearizable: of 6 answered operations at most 4 can be put in an order',
      '  process 2: put k "old" -> true  [2, 3]',
      '  process 4: put k "new" -> true  [4, 7]',
      '  process 5: get k -> "new"  [5, 6]',
      '  process 9: get k -> "new"  [9, 11]',
      'then the state is "new", and next would have to be',
      '  process 8: get k -> "old"  [8, 10]',
    ].join('\n'),
  );
  assert.throws(() => mustBeLinearizable(operations), /not linearizable/);
});

/** Takes many steps: all writes at once, and a value that none of them wrote. */
const hard = [
  ...Array.from({ length: 12 }, (_, at) => operation([at, 100 + at], put('k', `${at}`), true)),
  operation([50, 60], get('k'), 'other'),
];

test('out of steps is unknown, and the same steps at every run', () => {
  const verdict = checkLinearizability(hard, 500);
  assert.is(verdict.kind, 'unknown');
  assert.is(verdict.steps, 500);
  assert.match('text' in verdict ? verdict.text : '', 'out of steps');
  assert.equal(checkLinearizability(hard, 500), verdict);
  assert.throws(() => mustBeLinearizable(hard, 500), /unknown/);
  assert.is(checkLinearizability(hard).kind, 'not-linearizable');
});

test('a violation on one key is found when another key ran out of steps', () => {
  const bad = [operation([200, 201], get('z'), 'never written')];
  const verdict = checkLinearizability([...hard, ...bad], 500);
  assert.is(verdict.kind, 'not-linearizable');
  assert.match('text' in verdict ? verdict.text : '', 'partition "z"');
});

test('a limit that is not reached changes nothing', () => {
  const mix = { get: 3, put: 2, delete: 1 };
  const shape = { operations: 200, clients: 4, keys: 2, unknown: 0.02, failed: 0, mix };
  const operations = operationsOf(new RandomHistory(seededRandom(3).stream('limit'), shape).run());
  const verdict = checkLinearizability(operations);
  assert.is(verdict.kind, 'linearizable');
  const same = checkLinearizability(operations, verdict.steps);
  assert.equal(same, verdict);
});

test('dozens of unanswered writes that nobody saw cost nothing', () => {
  const writes = Array.from({ length: 60 }, (_, at) => operation([at, at], put('k', `lost ${at}`)));
  const reads = Array.from({ length: 60 }, (_, at) => [
    operation([100 + 4 * at, 101 + 4 * at], put('k', `${at}`), true),
    operation([102 + 4 * at, 103 + 4 * at], get('k'), `${at}`),
  ]);
  const operations = [...writes, ...reads.flat()];
  const verdict = checkLinearizability(operations);
  assert.is(verdict.kind, 'linearizable');
  assert.ok(verdict.steps <= 120, `${verdict.steps} steps`);
});

test.run();
