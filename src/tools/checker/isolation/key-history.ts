/**
 * The history of one key: which transaction appended each value, and which lists were read. The
 * longest list is the order of the versions; every other one must be a prefix of it.
 */
import { assert, must } from '../../../runtime/base/index.ts';
import type { ListSteps, RecordedTransaction } from './transactions.ts';

export interface ListWriter {
  readonly transaction: number;
  readonly outcome: RecordedTransaction['outcome'];
  /** The transaction's previous append to the key. */
  readonly before: number | undefined;
  /** False when it appended to the key again. */
  isLast: boolean;
}

export interface ListRead {
  readonly transaction: number;
  readonly list: readonly number[];
  /** The version that the reader saw: the list's length without the reader's own appends. */
  readonly version: number;
  /** The reader appended to the key afterwards. */
  readonly isUpdate: boolean;
}

export class ListHistory {
  readonly key: string;
  readonly writers = new Map<number, ListWriter>();
  /** Reads of committed transactions only. */
  readonly reads: ListRead[] = [];
  order: readonly number[] = [];
  #lastAppend: (ListWriter & { readonly value: number }) | null = null;

  constructor(key: string) {
    this.key = key;
  }

  addAppend(value: number, transaction: number, outcome: ListWriter['outcome']): void {
    assert(!this.writers.has(value), `${value} is appended to ${this.key} once`);
    const last = this.#lastAppend?.transaction === transaction ? this.#lastAppend : null;
    if (last !== null) last.isLast = false;
    this.#lastAppend = { value, transaction, outcome, before: last?.value, isLast: true };
    this.writers.set(value, this.#lastAppend);
  }

  /** Adds a transaction's steps on this key. False if they contradict each other. */
  addReads(steps: ListSteps, transaction: number): boolean {
    const appended: number[] = [];
    const lastAppend = steps.findLastIndex(({ f }) => f === 'append');
    const isOwn = (value: number) => this.writers.get(value)?.transaction === transaction;
    let known: readonly number[] | null = null;
    for (const [at, step] of steps.entries()) {
      if (step.f === 'append') {
        appended.push(step.value);
        continue;
      }
      const list = must(step.list, `an answered read of ${step.key} has its list`);
      const version = list.length - appended.length;
      const start: readonly number[] = known ?? list.slice(0, Math.max(0, version));
      if (version !== start.length || !isEqual(list, [...start, ...appended])) return false;
      if (known === null && start.some(isOwn)) return false;
      known = start;
      this.reads.push({ transaction, list, version, isUpdate: at < lastAppend });
      if (list.length > this.order.length) this.order = list;
    }
    return true;
  }

  /** The transaction whose append made this version, unless it is unknown or did not commit. */
  writerOf(version: number): number | undefined {
    const writer = this.writers.get(this.order[version - 1] ?? Number.NaN);
    return writer?.outcome === 'aborted' ? undefined : writer?.transaction;
  }
}

function isEqual(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((value, at) => value === b[at]);
}

/** Histories by key. `contradict` receives each transaction with inconsistent reads of a key. */
export function keyHistoriesOf(
  transactions: readonly RecordedTransaction[],
  contradict: (key: string, transaction: RecordedTransaction) => void,
): ListHistory[] {
  const histories = new Map<string, ListHistory>();
  const historyOf = (key: string): ListHistory => {
    return histories.getOrInsertComputed(key, () => new ListHistory(key));
  };
  transactions.forEach((transaction, at) => {
    for (const step of transaction.steps) {
      if (step.f === 'append') historyOf(step.key).addAppend(step.value, at, transaction.outcome);
    }
    if (transaction.outcome !== 'committed') return;
    for (const [key, steps] of Map.groupBy(transaction.steps, (step) => step.key)) {
      if (!historyOf(key).addReads(steps, at)) contradict(key, transaction);
    }
  });
  return [...histories.values()];
}
