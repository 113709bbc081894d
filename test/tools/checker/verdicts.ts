/** The checkers as assertions, and the inputs that only tests give them. */
import { assert, must } from '../../../src/runtime/base/index.ts';
import {
  type Anomaly,
  type CheckedIsolation,
  checkLinearizability,
  forbiddenOf,
  type ListSteps,
  type RecordedTransaction,
} from '../../../src/tools/checker/index.ts';
import type { ClientHistory } from '../../../src/tools/checker/linearizability/client-history.ts';
import type { KeyValueOperation } from '../../../src/tools/checker/linearizability/key-value-model.ts';

/** How many anomalies are shown. */
const shownMax = 5;

/** Throws what was found, unless the level of isolation allows it. */
export function mustBeClean(
  anomalies: readonly Anomaly[],
  isolation: CheckedIsolation = 'serializable',
): void {
  const bad = forbiddenOf(anomalies, isolation);
  const shown = bad.slice(0, shownMax).map(({ text }) => text);
  assert(bad.length === 0, `${bad.length} anomalies\n${shown.join('\n')}`);
}

/** Throws what a person needs to see unless the history is linearizable. Returns the orders. */
export function mustBeLinearizable(
  operations: readonly KeyValueOperation[],
  stepsMax?: number,
): readonly (readonly KeyValueOperation[])[] {
  const verdict = checkLinearizability(operations, stepsMax);
  if (verdict.kind === 'linearizable') return verdict.orders;
  assert(false, verdict.text);
}

/** Recordings of one run share a source of time, and each process is in one of them. */
export function transactionsOf(
  ...histories: readonly ClientHistory<ListSteps, ListSteps>[]
): RecordedTransaction[] {
  const transactions: RecordedTransaction[] = [];
  for (const history of histories) {
    const running = new Map<number, number>();
    for (const event of history) {
      const { process, time } = event;
      if (event.type === 'invoke') {
        assert(!running.has(process), `process ${process} does one thing at a time`);
        running.set(process, transactions.length);
        const open = { outcome: 'unknown', returnedAt: Number.POSITIVE_INFINITY } as const;
        transactions.push({ process, steps: event.input, invokedAt: time, ...open });
        continue;
      }
      const at = must(running.get(process), `process ${process} has invoked something`);
      // A process ends with an unknown outcome; it stays here, so that it cannot go on.
      if (event.type === 'info') continue;
      running.delete(process);
      const begun = must(transactions[at], 'a transaction');
      transactions[at] =
        event.type === 'ok'
          ? { ...begun, steps: event.output, outcome: 'committed', returnedAt: time }
          : { ...begun, outcome: 'aborted', returnedAt: time };
    }
  }
  return transactions;
}

/** The transactions as if all ran at once, so that only their reads and writes order them. */
export function concurrent(transactions: readonly RecordedTransaction[]): RecordedTransaction[] {
  return transactions.map((one, process) => ({ ...one, process, invokedAt: 0, returnedAt: 1 }));
}
