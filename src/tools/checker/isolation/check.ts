/**
 * Checks a history of list-append transactions for isolation: any cycle in their dependency graph
 * is an anomaly. Linear in the length of the history.
 */
import { type Anomaly, anomaly } from './anomaly.js';
import { findCycles } from './cycles.js';
import { dependenciesOf, edgeKinds } from './dependencies.js';
import { findInKey, leavesOrderOpen } from './key-anomalies.js';
import { keyHistoriesOf, type ListHistory } from './key-history.js';
import type { RecordedTransaction } from './transactions.js';

/** The order that transactions must respect in addition to their data dependencies. */
export type KeptOrder = 'none' | 'process' | 'realtime';

const kindsOf: Readonly<Record<KeptOrder, number>> = {
  none: 0,
  process: edgeKinds.process,
  realtime: edgeKinds.process | edgeKinds.realtime,
};

export function findAnomalies(
  transactions: readonly RecordedTransaction[],
  order: KeptOrder = 'realtime',
): Anomaly[] {
  const anomalies: Anomaly[] = [];
  const keys = keyHistoriesOf(transactions, (key, transaction) => {
    anomalies.push(anomaly('internal', `its reads of ${key} contradict each other`, [transaction]));
  });
  const certain: ListHistory[] = [];
  for (const key of keys) {
    const found = findInKey(key, transactions);
    anomalies.push(...found);
    if (!found.some(({ name }) => leavesOrderOpen.has(name))) certain.push(key);
  }
  const graph = dependenciesOf(transactions, certain);
  const keyOf = (label: number): string => certain[label]?.key ?? '';
  return [...anomalies, ...findCycles(graph, kindsOf[order], transactions, keyOf)];
}

export type CheckedIsolation = 'serializable' | 'snapshot';

/** Snapshot isolation allows write skew. */
export function forbiddenOf(anomalies: readonly Anomaly[], isolation: CheckedIsolation): Anomaly[] {
  return anomalies.filter(({ name }) => isolation === 'serializable' || !name.startsWith('G2'));
}
