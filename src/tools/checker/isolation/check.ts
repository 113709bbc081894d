/**
 * Checks a history of list-append transactions for isolation: any cycle in their dependency graph
 * is an anomaly. Linear in the length of the history.
 */
import { type Anomaly, anomaly } from './anomaly.js';
import { findCycles } from './cycles.js';
import { dependenciesOf } from './dependencies.js';
import { findInKey, leavesOrderOpen } from './key-anomalies.js';
import { keyHistoriesOf, type ListHistory } from './key-history.js';
import type { RecordedTransaction } from './transactions.js';

export function findAnomalies(transactions: readonly RecordedTransaction[]): Anomaly[] {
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
  return [...anomalies, ...findCycles(dependenciesOf(transactions, certain), transactions)];
}

export type CheckedIsolation = 'serializable' | 'snapshot';

/** Snapshot isolation allows write skew. */
export function forbiddenOf(anomalies: readonly Anomaly[], isolation: CheckedIsolation): Anomaly[] {
  return anomalies.filter(({ name }) => isolation === 'serializable' || !name.startsWith('G2'));
}
