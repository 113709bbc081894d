/** Long histories are checked in the time that their length asks for, and the rate is printed. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeClock, seededRandom } from '../../../../src/runtime/io/index.ts';
import { checkLinearizability } from '../../../../src/tools/checker/linearizability/check.ts';
import { operationsOf } from '../../../../src/tools/checker/linearizability/client-history.ts';
import type { KeyValueOperation } from '../../../../src/tools/checker/linearizability/key-value-model.ts';
import { type HistoryShape, RandomHistory } from './random-history.ts';
import { assertExplains } from './replay.ts';

const clock = nodeClock();

function history(shape: Omit<HistoryShape, 'failed' | 'mix'>) {
  const mix = { get: 3, put: 2, delete: 1 };
  const random = seededRandom(20_250_101).stream('long');
  return operationsOf(new RandomHistory(random, { ...shape, failed: 0.01, mix }).run());
}

function check(name: string, operations: readonly KeyValueOperation[]) {
  const begin = clock.monotonicMs();
  const verdict = checkLinearizability(operations);
  const seconds = (clock.monotonicMs() - begin) / 1000;
  const rate = Math.round(operations.length / seconds);
  const { length } = operations;
  console.log(`${name}: ${length} operations in ${seconds.toFixed(2)} s, ${rate}/s`);
  return verdict;
}

const shapes = [
  { name: '100 keys, 16 clients', operations: 100_000, clients: 16, keys: 100, unknown: 0.001 },
  { name: 'one key, 3 clients', operations: 50_000, clients: 3, keys: 1, unknown: 0 },
];

for (const { name, ...shape } of shapes) {
  const operations = history(shape);

  test(`${name}: ${shape.operations} operations are linearizable`, () => {
    const verdict = check(name, operations);
    assert.is(verdict.kind, 'linearizable');
    if (verdict.kind === 'linearizable') assertExplains(verdict.orders, operations);
    // Few steps for each operation: what makes this fast on any machine.
    assert.ok(verdict.steps < 20 * operations.length, `${verdict.steps} steps`);
  });

  test(`${name}: one wrong answer near the end is found`, () => {
    const at = operations.findLastIndex(
      ({ input, outcome }) => input.f === 'get' && outcome.kind === 'answered',
    );
    const wrong = operations.with(at, {
      ...(operations[at] as KeyValueOperation),
      outcome: { kind: 'answered', output: 'never written' },
    });
    const verdict = check(`${name}, one wrong`, wrong);
    assert.is(verdict.kind, 'not-linearizable');
  });
}

test.run();
