/** The options of the suite `cluster`. */
import type { SuiteOptions, Timing } from '../harness/index.ts';

export interface ClusterOptions extends SuiteOptions, Timing {
  /** `none` leaves etcd out. */
  readonly peers: readonly string[];
  /** Calls in flight, where the caller has chosen them. */
  readonly writers: readonly number[] | null;
  /** Of `put`, `get` and `kill`. */
  readonly inFlight: readonly number[];
  readonly oneNodeInFlight: number;
  readonly valueBytes: number;
  /** Load on new nodes before the first round of `put` and of `get`. */
  readonly nodesWarmupMs?: number;
  readonly accounts: number;
  /** Records of YCSB and of `restore`. */
  readonly keys: number;
  /** Faults of `kill`, `freeze` and `failover`. */
  readonly kills: number;
  /** Ends those workloads. */
  readonly signal: AbortSignal;
  /** The first calls of each kind in `lone`; its other counts are multiples. */
  readonly loneCalls: number;
  /** Puts a second that `rates` offers, ascending. */
  readonly offeredRates: readonly number[];
  /** Of `paced`, `secure` and `steady`, a second. */
  readonly rates: { readonly unary: number; readonly client: number; readonly steady: number };
}

export const majority = 'sync of a majority';
