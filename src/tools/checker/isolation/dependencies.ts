/**
 * Which transaction came before which. Nodes are transactions, and behind them moments between
 * answers and the next invocations: with these, the order of real time takes as many edges as there
 * are transactions, instead of one for each pair.
 */
import { Graph } from './graph.js';
import type { ListHistory, ListRead } from './key-history.js';
import type { RecordedTransaction } from './transactions.js';

export const edgeKinds = {
  /** Wrote the version before. */
  ww: 1,
  /** Wrote what the other read. */
  wr: 2,
  /** Read the version before the one that the other wrote. */
  rw: 4,
  process: 8,
  realtime: 16,
} as const;

const { ww, wr, rw, process, realtime } = edgeKinds;

/** Of those that read a key last, so many are compared with appends that nobody read. */
const lastReadersMax = 16;

/** Labels of edges are positions in `keys`. */
export function dependenciesOf(
  transactions: readonly RecordedTransaction[],
  keys: readonly ListHistory[],
): Graph {
  const moments = momentsOf(transactions);
  const graph = new Graph(transactions.length + moments.count);
  const observed = observedWriters(keys);
  keys.forEach((key, label) => {
    addVersions(graph, transactions, key, label);
    addUnread(graph, transactions, key, label, observed);
  });
  addProcesses(graph, transactions);
  moments.addTo(graph);
  return graph;
}

/** Somebody read what they wrote, so they committed, whatever their client was told. */
function observedWriters(keys: readonly ListHistory[]): Set<number> {
  const observed = new Set<number>();
  for (const { order, writers } of keys) {
    for (const value of order) {
      const writer = writers.get(value);
      if (writer !== undefined) observed.add(writer.transaction);
    }
  }
  return observed;
}

function addVersions(
  graph: Graph,
  transactions: readonly RecordedTransaction[],
  key: ListHistory,
  label: number,
): void {
  const writers = key.order.map((_, at) => key.writerOf(at + 1, transactions)?.transaction);
  writers.forEach((writer, at) => {
    const before = writers[at - 1];
    if (writer !== undefined && before !== undefined) graph.add(before, writer, ww, label);
  });
  for (const { transaction, version } of key.reads) {
    const [seen, next] = [writers[version - 1], writers[version]];
    if (seen !== undefined) graph.add(seen, transaction, wr, label);
    // Both of one transaction: G1b, which is no cycle.
    if (next !== undefined && next !== seen) graph.add(transaction, next, rw, label);
  }
}

/** A committed append that the longest list lacks comes after it. */
function addUnread(
  graph: Graph,
  transactions: readonly RecordedTransaction[],
  key: ListHistory,
  label: number,
  observed: ReadonlySet<number>,
): void {
  const read = new Set(key.order);
  const unread = [...key.writers].filter(
    ([value, { transaction }]) =>
      !read.has(value) &&
      (transactions[transaction]?.outcome === 'committed' || observed.has(transaction)),
  );
  if (unread.length === 0) return;
  const invokedAt = ({ transaction }: ListRead): number =>
    transactions[transaction]?.invokedAt ?? 0;
  const lastReaders = key.reads
    .filter(({ version }) => version === key.order.length)
    .sort((a, b) => invokedAt(b) - invokedAt(a))
    .slice(0, lastReadersMax);
  const lastWriter = key.writerOf(key.order.length, transactions)?.transaction;
  for (const [, { transaction }] of unread) {
    if (lastWriter !== undefined) graph.add(lastWriter, transaction, ww, label);
    if (lastWriter === transaction) continue;
    for (const reader of lastReaders) graph.add(reader.transaction, transaction, rw, label);
  }
}

function addProcesses(graph: Graph, transactions: readonly RecordedTransaction[]): void {
  const last = new Map<number, number>();
  transactions.forEach(({ process: own, outcome }, at) => {
    if (outcome === 'aborted') return;
    const before = last.get(own);
    if (before !== undefined) graph.add(before, at, process);
    // It may take effect after later ones of its process.
    if (outcome !== 'unknown') last.set(own, at);
  });
}

interface Moments {
  readonly count: number;
  addTo(graph: Graph): void;
}

function momentsOf(transactions: readonly RecordedTransaction[]): Moments {
  const ends = transactions.flatMap(({ outcome, invokedAt, returnedAt }, at) => {
    if (outcome === 'aborted') return [];
    const invocation = { time: invokedAt, at, isReturn: false };
    return outcome === 'unknown'
      ? [invocation]
      : [invocation, { time: returnedAt, at, isReturn: true }];
  });
  // At equal times invocations come first: what cannot be told apart counts as concurrent.
  ends.sort((a, b) => a.time - b.time || Number(a.isReturn) - Number(b.isReturn));
  const edges: (readonly [number, number])[] = [];
  let count = 0;
  let returned: number[] = [];
  const moment = (number: number): number => transactions.length + number - 1;
  for (const { at, isReturn } of ends) {
    if (isReturn) {
      returned.push(at);
      continue;
    }
    if (returned.length > 0) {
      count++;
      for (const before of returned) edges.push([before, moment(count)]);
      if (count > 1) edges.push([moment(count - 1), moment(count)]);
      returned = [];
    }
    if (count > 0) edges.push([moment(count), at]);
  }
  return {
    count,
    addTo: (graph) => {
      for (const [from, to] of edges) graph.add(from, to, realtime);
    },
  };
}
