/**
 * The checker and the definition agree: on every history of up to three operations on one key,
 * and on many random ones of four to six on two keys.
 */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type RandomStream, seededRandom } from '../../../../src/runtime/io/index.ts';
import { checkLinearizability } from '../../../../src/tools/checker/linearizability/check.ts';
import type { OperationOutcome } from '../../../../src/tools/checker/linearizability/client-history.ts';
import type {
  KeyValueInput,
  KeyValueOperation,
  KeyValueOutput,
} from '../../../../src/tools/checker/linearizability/key-value-model.ts';
import { testSeed as seed } from '../../../fixtures/test-seed.ts';
import { isLinearizableByDefinition } from './brute-force.ts';
import { assertExplains } from './replay.ts';

interface Done {
  readonly input: KeyValueInput;
  readonly outputs: readonly KeyValueOutput[];
}

const doneWith = (key: string): readonly Done[] => [
  { input: { f: 'get', key }, outputs: [null, 'a', 'b', 'ab'] },
  { input: { f: 'put', key, value: 'a' }, outputs: [true] },
  { input: { f: 'put', key, value: 'b' }, outputs: [true] },
  { input: { f: 'append', key, value: 'b' }, outputs: [true] },
  { input: { f: 'delete', key }, outputs: [true] },
  { input: { f: 'cas', key, from: 'a', to: 'b' }, outputs: [true, false] },
  { input: { f: 'cas', key, from: null, to: 'a' }, outputs: [true, false] },
];

interface Act {
  readonly input: KeyValueInput;
  readonly outcome: OperationOutcome<KeyValueOutput>;
}

const actsOn = (key: string): readonly Act[] =>
  doneWith(key).flatMap(({ input, outputs }) => [
    { input, outcome: { kind: 'open' } as const },
    ...outputs.map((output) => ({ input, outcome: { kind: 'answered', output } as const })),
  ]);

/** All orders of calls and returns in which operation i is the i-th to be called. */
function shapesOf(count: number): (readonly (readonly [number, number])[])[] {
  const shapes: (readonly (readonly [number, number])[])[] = [];
  const extend = (called: number, spans: (readonly [number, number])[], at: number): void => {
    if (at === 2 * count) {
      shapes.push(spans);
      return;
    }
    if (called < count) extend(called + 1, [...spans, [at, Infinity]], at + 1);
    spans.forEach(([invoked, returned], index) => {
      if (returned === Infinity) extend(called, spans.with(index, [invoked, at]), at + 1);
    });
  };
  extend(0, [], 0);
  return shapes;
}

function compare(acts: readonly Act[], spans: readonly (readonly [number, number])[]): boolean {
  const operations = acts.map(({ input, outcome }, process): KeyValueOperation => {
    const [invoked = 0, end = 0] = spans[process] ?? [];
    return { process, input, outcome, invoked, returned: outcome.kind === 'open' ? Infinity : end };
  });
  const verdict = checkLinearizability(operations);
  const isLinearizable = isLinearizableByDefinition(operations);
  const expected = isLinearizable ? 'linearizable' : 'not-linearizable';
  assert.is(verdict.kind, expected, JSON.stringify(operations));
  if (verdict.kind === 'linearizable') assertExplains(verdict.orders, operations);
  return isLinearizable;
}

for (const count of [1, 2, 3]) {
  test(`all histories of ${count} operations on one key`, () => {
    const acts = actsOn('k');
    let [good, bad] = [0, 0];
    const shapes = shapesOf(count);
    const fill = (chosen: readonly Act[]): void => {
      if (chosen.length < count) {
        for (const act of acts) fill([...chosen, act]);
        return;
      }
      for (const spans of shapes) {
        if (compare(chosen, spans)) good++;
        else bad++;
      }
    };
    fill([]);
    assert.ok(good > 0 && bad > 0, `${good} good, ${bad} bad`);
    assert.is(good + bad, acts.length ** count * shapes.length);
  });
}

function shuffled(stream: RandomStream, count: number): (readonly [number, number])[] {
  const ends = Array.from({ length: 2 * count }, (_, at) => at % count);
  for (let at = ends.length - 1; at > 0; at--) {
    const other = stream.below(at + 1);
    [ends[at], ends[other]] = [ends[other] ?? 0, ends[at] ?? 0];
  }
  return Array.from({ length: count }, (_, index) => [
    ends.indexOf(index),
    ends.lastIndexOf(index),
  ]);
}

test('thirty thousand random histories of four to six operations on two keys', () => {
  const stream = seededRandom(seed).stream('tiny');
  const acts = [...actsOn('k'), ...actsOn('k'), ...actsOn('other')];
  let good = 0;
  for (let round = 0; round < 30_000; round++) {
    const count = 4 + stream.below(3);
    const chosen = Array.from({ length: count }, () => acts[stream.below(acts.length)] as Act);
    if (compare(chosen, shuffled(stream, count))) good++;
  }
  assert.ok(good > 3000 && good < 27_000, `${good} are linearizable`);
});

test.run();
