/** Names of anomalies, as in Adya's thesis and Jepsen's Elle. */
import { describeTransaction, type RecordedTransaction } from './transactions.ts';

/**
 * A dependency cycle, named by its edges: only write-write (G0), also write-read (G1c), one
 * read-write (G-single), several non-adjacent (G-nonadjacent) or adjacent (G2) read-write edges.
 */
export type CycleName = 'G0' | 'G1c' | 'G-single' | 'G-nonadjacent' | 'G2';

export type AnomalyName =
  /** Suffix: the cycle exists only with process-order or real-time edges. */
  | `${CycleName}${'' | '-process' | '-realtime'}`
  /** A read of an aborted write. */
  | 'G1a'
  /** A read of a write that its transaction replaced. */
  | 'G1b'
  /** Reads of one transaction contradict each other or its own writes. */
  | 'internal'
  /** One append took effect twice. */
  | 'duplicate'
  /** A read of a value that was never written. */
  | 'garbage'
  /** Two reads show writes in different orders. */
  | 'incompatible-order'
  /** Transactions read the same version and all wrote the next one. */
  | 'lost-update'
  /** A violated invariant of a workload other than list-append. */
  | 'invariant'
  /** A read found a moving list under both of its keys. */
  | 'torn'
  /** A call failed without a code, or with a failed assertion. */
  | 'error'
  /** A watch skipped a change, delivered one twice or too late, or invented one. */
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
