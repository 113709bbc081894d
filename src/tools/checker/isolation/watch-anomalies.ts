/** Checks that a watch of all lists showed every committed version of each, once and in order. */
import { type Anomaly, anomaly } from './anomaly.ts';
import { keyHistoriesOf, type ListHistory } from './key-history.ts';
import { keysOf, listOfKey, parseList } from './stored-lists.ts';
import type { RecordedTransaction } from './transactions.ts';

/** A null value is a deletion. */
export type WatchedChange = readonly [key: string, value: string | null];

/** `transactions` end with a read of every list, and the watch began before the first write. */
export function findWatchAnomalies(
  transactions: readonly RecordedTransaction[],
  changes: readonly WatchedChange[],
): Anomaly[] {
  const lists = new Map(keyHistoriesOf(transactions, () => undefined).map((l) => [l.key, l]));
  const anomalies: Anomaly[] = [];
  /** The length of the list that each key had last. */
  const lengths = new Map<string, number>();
  const present = new Set<string>();
  const seen = new Set<string>();
  for (const [key, value] of changes) {
    if (value === null) {
      present.delete(key);
      continue;
    }
    const [name, list] = [listOfKey(key), parseList(value)];
    const order = lists.get(name)?.order ?? [];
    if (list.some((number, at) => number !== order[at])) {
      anomalies.push(anomaly('watch-garbage', `${key} never was [${value}]`, []));
    } else if (list.length <= (lengths.get(key) ?? 0)) {
      const text = `version ${list.length} of ${key} came after version ${lengths.get(key)}`;
      anomalies.push(anomaly('watch-repeat', text, []));
    }
    lengths.set(key, list.length);
    present.add(key);
    seen.add(`${name} ${list.length}`);
  }
  return [...anomalies, ...[...lists.values()].flatMap((list) => gapsOf(list, seen, present))];
}

function gapsOf(
  { key, order, writers }: ListHistory,
  seen: ReadonlySet<string>,
  present: ReadonlySet<string>,
): Anomaly[] {
  // Of several appends in one transaction, the watch must show only the last.
  const missing = order.findIndex((value, at) => {
    return writers.get(value)?.isLast === true && !seen.has(`${key} ${at + 1}`);
  });
  if (missing >= 0)
    return [anomaly('watch-gap', `version ${missing + 1} of ${key} is missing`, [])];
  const keys = keysOf(key).filter((one) => present.has(one));
  return keys.length > 1 ? [anomaly('watch-gap', `a deletion of ${key} is missing`, [])] : [];
}
