/** Names of what can be wrong with a history, as Adya's thesis and Jepsen's Elle use them. */
import { describeTransaction, type RecordedTransaction } from './transactions.js';

/**
 * A cycle of dependencies, named by its edges: writes over writes (G0), also reads of writes
 * (G1c), one write over a read (G-single), several that are apart (G-nonadjacent) or not (G2).
 */
export type CycleName = 'G0' | 'G1c' | 'G-single' | 'G-nonadjacent' | 'G2';

export type AnomalyName =
  /** Suffix: the cycle needs the order of a process, or that of real time. */
  | `${CycleName}${'' | '-process' | '-realtime'}`
  /** A read of an aborted write. */
  | 'G1a'
  /** A read of a write that its transaction replaced. */
  | 'G1b'
  /** Reads of one transaction contradict each other or its own writes. */
  | 'internal'
  /** One append took effect twice. */
  | 'duplicate'
  /** A read of what nobody wrote. */
  | 'garbage'
  /** Two reads show writes in different orders. */
  | 'incompatible-order'
  /** Transactions read the same version and all wrote the next one. */
  | 'lost-update'
  /** Broken rules of the workloads that are no lists. */
  | 'invariant'
  /** A read found a list that moves between two keys under both. */
  | 'torn'
  /** A call failed without a code, or with a failed assertion. */
  | 'error'
  /** A watch left out a change, showed one twice or too late, or showed one that never was. */
  | `watch-${'gap' | 'repeat' | 'garbage'}`;

export interface Anomaly {
  readonly name: AnomalyName;
  readonly text: string;
}

export function anomaly(
  name: AnomalyName,
  what: string,
  transactions: readonly RecordedTransaction[],
): Anomaly {
  const lines = transactions.map((transaction) => `  ${describeTransaction(transaction)}`);
  return { name, text: [`${name}: ${what}`, ...lines].join('\n') };
}
