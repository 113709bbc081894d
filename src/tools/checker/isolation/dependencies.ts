/**
 * Builds the dependency graph. Nodes are the transactions, followed by points in time between
 * responses and later invocations. With these points, real-time order needs a linear number of
 * edges instead of one per pair of transactions.
 */
import { Graph } from './graph.ts';
import type { ListHistory, ListRead } from './key-history.ts';
import type { RecordedTransaction } from './transactions.ts';

export const edgeKinds = {
  /** The source wrote the version that the target overwrote. */
  ww: 1,
  /** The source wrote the version that the target read. */
  wr: 2,
  /** The source read the version that the target overwrote. */
  rw: 4,
  process: 8,
  realtime: 16,
} as const;

const { ww, wr, rw, process, realtime } = edgeKinds;

/** Maximum readers of a key's last version that are ordered before its unread appends. */
const lastReadersMax = 16;

export function dependenciesOf(
  transactions: readonly RecordedTransaction[],
  keys: readonly ListHistory[],
): Graph {
  const moments = momentsOf(transactions);
  const graph = new Graph(transactions.length + moments.count);
  const observed = observedWriters(keys);
  for (const history of keys) {
    addVersions(graph, history);
    addUnread(graph, transactions, history, observed);
  }
  addProcesses(graph, transactions);
  for (const [from, to] of moments.edges) graph.add(from, to, realtime);
  return graph;
}

/** Transactions whose writes were read: they committed, whatever their client received. */
function observedWriters(keys: readonly ListHistory[]): Set<number> {
  const writers = keys.flatMap((key) => key.order.flatMap((value) => key.writers.get(value) ?? []));
  return new Set(writers.map(({ transaction }) => transaction));
}

function addVersions(graph: Graph, history: ListHistory): void {
  const { key, order, reads } = history;
  const writers = order.map((_, at) => history.writerOf(at + 1));
  writers.forEach((writer, at) => {
    const before = writers[at - 1];
    if (writer !== undefined && before !== undefined) graph.add(before, writer, ww, key);
  });
  for (const { transaction, version } of reads) {
    const [seen, next] = [writers[version - 1], writers[version]];
    if (seen !== undefined) graph.add(seen, transaction, wr, key);
    // If one transaction wrote both versions, that is G1b and not a cycle.
    if (next !== undefined && next !== seen) graph.add(transaction, next, rw, key);
  }
}

/** A committed append that is missing from the longest list must come after that list. */
function addUnread(
  graph: Graph,
  transactions: readonly RecordedTransaction[],
  history: ListHistory,
  observed: ReadonlySet<number>,
): void {
  const { key, order, reads, writers } = history;
  const read = new Set(order);
  const unread = [...writers].filter(
    ([value, { transaction, outcome }]) =>
      !read.has(value) && (outcome === 'committed' || observed.has(transaction)),
  );
  if (unread.length === 0) return;
  const invokedAt = ({ transaction }: ListRead): number =>
    transactions[transaction]?.invokedAt ?? 0;
  const lastReaders = reads
    .filter(({ version }) => version === order.length)
    .sort((a, b) => invokedAt(b) - invokedAt(a))
    .slice(0, lastReadersMax);
  const lastWriter = history.writerOf(order.length);
  for (const [, { transaction }] of unread) {
    if (lastWriter !== undefined) graph.add(lastWriter, transaction, ww, key);
    if (lastWriter === transaction) continue;
    for (const reader of lastReaders) graph.add(reader.transaction, transaction, rw, key);
  }
}

function addProcesses(graph: Graph, transactions: readonly RecordedTransaction[]): void {
  const last = new Map<number, number>();
  transactions.forEach(({ process: own, outcome }, at) => {
    if (outcome === 'aborted') return;
    const before = last.get(own);
    if (before !== undefined) graph.add(before, at, process);
    // A transaction of unknown outcome may take effect after later ones of its process.
    if (outcome !== 'unknown') last.set(own, at);
  });
}

function momentsOf(transactions: readonly RecordedTransaction[]) {
  const ends = transactions.flatMap(({ outcome, invokedAt, returnedAt }, at) => {
    if (outcome === 'aborted') return [];
    const invocation = { time: invokedAt, at, isReturn: false };
    return outcome === 'unknown'
      ? [invocation]
      : [invocation, { time: returnedAt, at, isReturn: true }];
  });
  // At equal times invocations sort first, so that ties count as concurrent.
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
  return { count, edges };
}
