/**
 * Checks a history of list-append transactions for isolation: any cycle in their dependency graph
 * is an anomaly. Linear in the length of the history.
 */

import { must } from '../../../runtime/base/index.ts';
import { type Anomaly, type AnomalyName, anomaly } from './anomaly.ts';
import { findCycles } from './cycles.ts';
import { dependenciesOf } from './dependencies.ts';
import { keyHistoriesOf, type ListHistory, type ListRead } from './key-history.ts';
import type { RecordedTransaction } from './transactions.ts';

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

/** These anomalies leave the order of the key's versions uncertain. */
const leavesOrderOpen: ReadonlySet<AnomalyName> = new Set(['incompatible-order', 'duplicate']);

/** Anomalies that the reads of one key prove without the other keys. */
function findInKey(
  history: ListHistory,
  transactions: readonly RecordedTransaction[],
): readonly Anomaly[] {
  const { key, order, reads } = history;
  const at = (index: number): RecordedTransaction => must(transactions[index], 'a transaction');
  const anomalies: Anomaly[] = [];
  const longest = reads.find(({ list }) => list === order);
  if (longest !== undefined) anomalies.push(...findInList(history, longest, at));
  for (const read of reads) {
    if (!isBeginning(read.list, order)) {
      const readers = [read, longest ?? read].map(({ transaction }) => at(transaction));
      anomalies.push(anomaly('incompatible-order', `two orders of ${key}`, readers));
      anomalies.push(...findInList(history, read, at));
      continue;
    }
    const seen = history.writers.get(read.list[read.version - 1] ?? Number.NaN);
    if (seen === undefined || seen.isLast || seen.transaction === read.transaction) continue;
    const pair = [at(seen.transaction), at(read.transaction)];
    anomalies.push(anomaly('G1b', `a read of ${key} between two writes of one`, pair));
  }
  anomalies.push(...findLostUpdates(history, at));
  return anomalies;
}

function isBeginning(list: readonly number[], order: readonly number[]): boolean {
  for (let at = 0; at < list.length; at++) if (list[at] !== order[at]) return false;
  return true;
}

function findInList(
  { key, writers }: ListHistory,
  { list, transaction }: ListRead,
  at: (index: number) => RecordedTransaction,
): Anomaly[] {
  const anomalies: Anomaly[] = [];
  const reader = at(transaction);
  const found = new Set<number>();
  for (const value of list) {
    const writer = writers.get(value);
    if (found.has(value)) {
      anomalies.push(anomaly('duplicate', `${value} is twice in ${key}`, [reader]));
    } else if (writer === undefined) {
      anomalies.push(anomaly('garbage', `nobody appended ${value} to ${key}`, [reader]));
    } else if (writer.outcome === 'aborted') {
      const pair = [at(writer.transaction), reader];
      anomalies.push(anomaly('G1a', `${value} of ${key} was aborted`, pair));
    }
    if (writer?.before !== undefined && !found.has(writer.before)) {
      const pair = [at(writer.transaction), reader];
      anomalies.push(anomaly('incompatible-order', `${value} of ${key} came second`, pair));
    }
    found.add(value);
  }
  return anomalies;
}

function findLostUpdates(
  { key, reads }: ListHistory,
  at: (index: number) => RecordedTransaction,
): Anomaly[] {
  const updates = new Map<string, Set<number>>();
  for (const { list, version, transaction, isUpdate } of reads) {
    if (!isUpdate) continue;
    const seen = `${version} ${list[version - 1]}`;
    updates.getOrInsert(seen, new Set()).add(transaction);
  }
  return [...updates.values()]
    .filter(({ size }) => size > 1)
    .map((own) => anomaly('lost-update', `of one version of ${key}`, [...own].map(at)));
}
