/**
 * Transactions that append numbers to lists and read them: what a history of them says. A list
 * shows every write before it and their order, so dependencies are found without a search.
 */
import { assert, must } from '../../../runtime/base/index.js';
import type { History, HistoryEvent } from '../linearizability/history.js';

export type ListStep =
  | { readonly f: 'append'; readonly key: string; readonly value: number }
  /** Null until the answer arrives. */
  | { readonly f: 'read'; readonly key: string; readonly list: readonly number[] | null };

export type ListSteps = readonly ListStep[];

/** Invoked with what it is going to do; the answer repeats that with the lists that were read. */
export type TransactionEvent = HistoryEvent<ListSteps, ListSteps>;

export interface RecordedTransaction {
  readonly process: number;
  readonly steps: ListSteps;
  /** The call of the API, such as `scan`, for messages. */
  readonly call?: string;
  /** `unknown`: it may have happened at any time after its invocation, or never. */
  readonly outcome: 'committed' | 'aborted' | 'unknown';
  readonly invokedAt: number;
  /** Infinity when it was never answered. */
  readonly returnedAt: number;
}

/** Recordings of one run share a source of time, and each process is in one of them. */
export function transactionsOf(
  ...histories: readonly History<ListSteps, ListSteps>[]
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

export function describeTransaction({
  process,
  steps,
  outcome,
  call,
}: RecordedTransaction): string {
  const parts = steps.map((step) =>
    step.f === 'append'
      ? `${step.key}+${step.value}`
      : `${step.key}=${step.list === null ? '?' : `[${shortened(step.list)}]`}`,
  );
  const end = outcome === 'committed' ? '' : ` (${outcome})`;
  return `process ${process}${call === undefined ? '' : `, ${call}`}: ${parts.join(' ')}${end}`;
}

/** The end of a list says which version it is. */
function shortened(list: readonly number[]): string {
  return list.length <= 12 ? list.join(' ') : `.. ${list.slice(-10).join(' ')}`;
}
