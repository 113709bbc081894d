/**
 * The checker against the definition: a history is serializable exactly if its transactions can be
 * replayed one after the other. Small random histories, every order tried.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type RandomStream, seededRandom } from '../../../../src/runtime/io/index.ts';
import { findAnomalies } from '../../../../src/tools/checker/isolation/check.ts';
import {
  describeTransaction,
  type ListStep,
  type RecordedTransaction,
} from '../../../../src/tools/checker/isolation/transactions.ts';
import { concurrent } from '../verdicts.ts';

const keys = ['x', 'y'];

/** Reads give the beginning of one order of all appends to a key: often a possible one. */
function randomHistory(random: RandomStream): RecordedTransaction[] {
  const orders = new Map(keys.map((key) => [key, [] as number[]]));
  const plans = Array.from({ length: 2 + random.below(3) }, () =>
    Array.from({ length: 1 + random.below(3) }, (): ListStep => {
      const key = keys[random.below(keys.length)] ?? '';
      if (random.below(2) === 0) return { f: 'read', key, list: null };
      const order = orders.get(key) ?? [];
      const value = order.length + 1;
      order.splice(random.below(order.length + 1), 0, value);
      return { f: 'append', key, value };
    }),
  );
  return plans.map((plan, process) => {
    const steps = plan.map((step) => {
      if (step.f === 'append') return step;
      const order = orders.get(step.key) ?? [];
      return { ...step, list: order.slice(0, random.below(order.length + 1)) };
    });
    const invokedAt = random.below(6);
    const returnedAt = invokedAt + 1 + random.below(4);
    return { process, steps, outcome: 'committed', invokedAt, returnedAt };
  });
}

/** Is there an order, of real time if it is asked for, in which every read is right? */
function hasOrder(
  left: readonly RecordedTransaction[],
  isRealtime: boolean,
  state: ReadonlyMap<string, readonly number[]> = new Map(),
): boolean {
  if (left.length === 0) return true;
  return left.some((next) => {
    if (isRealtime && left.some((other) => other.returnedAt < next.invokedAt)) return false;
    const after = replay(next, state);
    const others = left.filter((other) => other !== next);
    return after !== null && hasOrder(others, isRealtime, after);
  });
}

function replay(
  { steps }: RecordedTransaction,
  state: ReadonlyMap<string, readonly number[]>,
): Map<string, readonly number[]> | null {
  const after = new Map(state);
  for (const step of steps) {
    const list = after.get(step.key) ?? [];
    if (step.f === 'append') after.set(step.key, [...list, step.value]);
    else if (step.list?.join() !== list.join()) return null;
  }
  return after;
}

for (const isRealtime of [false, true]) {
  test(`no anomaly exactly if there is an order${isRealtime ? ' of real time' : ''}`, () => {
    const random = seededRandom(11).stream('histories');
    const count = { good: 0, bad: 0 };
    while (count.good < 500 || count.bad < 500) {
      const history = randomHistory(random);
      const isGood = hasOrder(history, isRealtime);
      const anomalies = findAnomalies(isRealtime ? history : concurrent(history));
      const text = [...history.map(describeTransaction), ...anomalies.map((one) => one.text)];
      assert.is(anomalies.length === 0, isGood, text.join('\n'));
      count[isGood ? 'good' : 'bad']++;
    }
  });
}

test.run();
