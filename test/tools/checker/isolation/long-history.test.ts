/** Long histories are checked in the time that their length asks for, and the rate is printed. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../../src/runtime/base/index.ts';
import { nodeClock, seededRandom } from '../../../../src/runtime/io/index.ts';
import { findAnomalies } from '../../../../src/tools/checker/isolation/check.ts';
import type {
  ListStep,
  RecordedTransaction,
} from '../../../../src/tools/checker/isolation/transactions.ts';

const clock = nodeClock();

/** Each takes effect at once, between an invocation and an answer at random distances. */
function serialHistory(count: number, clients: number): RecordedTransaction[] {
  const random = seededRandom(20_250_102).stream('long');
  const lists = new Map<string, number[]>();
  return Array.from({ length: count }, (_, at) => {
    const steps = Array.from({ length: 1 + random.below(5) }, (): ListStep => {
      const key = `k${Math.floor(at / 100) * 4 + random.below(4)}`;
      const list = lists.get(key) ?? [];
      if (random.below(2) === 0) return { f: 'read', key, list: [...list] };
      lists.set(key, [...list, list.length]);
      return { f: 'append', key, value: list.length };
    });
    const invokedAt = 10 * at - random.below(5 * clients);
    const returnedAt = 10 * at + 1 + random.below(5 * clients);
    return { process: at % clients, steps, outcome: 'committed', invokedAt, returnedAt };
  });
}

function check(transactions: readonly RecordedTransaction[]) {
  const begin = clock.monotonicMs();
  const anomalies = findAnomalies(transactions);
  const seconds = (clock.monotonicMs() - begin) / 1000;
  console.log(`${transactions.length} transactions in ${seconds.toFixed(2)} s`);
  return anomalies.map(({ name }) => name);
}

const transactions = serialHistory(100_000, 16);

test('a long history without anomalies', () => {
  assert.equal(check(transactions), []);
});

test('one stale read near its end is found', () => {
  const at = transactions.findLastIndex(
    ({ steps }) => steps.length === 1 && steps[0]?.f === 'read' && (steps[0].list?.length ?? 0) > 9,
  );
  const { steps, ...rest } = must(transactions[at], 'a transaction that reads');
  const stale = steps.map((step) => ({ ...step, list: [] }));
  const found = check(transactions.with(at, { ...rest, steps: stale }));
  assert.is(found.length, 1);
  assert.match(found[0] ?? '', 'G-single');
});

test.run();
