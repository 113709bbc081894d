/** The database interface of workloads, and clients that use it at the same time. */

import type { RandomStream } from '../../../../src/runtime/io/index.ts';
import { isAbort } from '../../../../src/tools/checker/isolation/abort.ts';

export interface WorkloadTransaction {
  get(key: string): Promise<string | undefined>;
  put(key: string, value: string): Promise<void>;
}

/**
 * `Themis` is one. The callback may run several times. A rejection means that nothing happened if
 * its error is retryable and has a known outcome; after any other one it may have happened.
 */
export interface WorkloadDatabase {
  transaction<T>(work: (tx: WorkloadTransaction) => Promise<T>): Promise<T>;
}

export interface Load {
  /** Decides what clients do; on a simulated database, so does its schedule. */
  readonly random: RandomStream;
  readonly clients: number;
  /** Of all clients together. */
  readonly transactions: number;
}

export type Outcome<T> =
  | { readonly kind: 'committed'; readonly value: T }
  | { readonly kind: 'aborted' | 'unknown'; readonly error: unknown };

export async function transact<T>(
  db: WorkloadDatabase,
  work: (tx: WorkloadTransaction) => Promise<T>,
): Promise<Outcome<T>> {
  try {
    return { kind: 'committed', value: await db.transaction(work) };
  } catch (error) {
    return { kind: isAbort(error) ? 'aborted' : 'unknown', error };
  }
}

const persistentTriesMax = 100;

/** For what a workload cannot do without. It may happen more than once. */
export async function persist<T>(
  db: WorkloadDatabase,
  work: (tx: WorkloadTransaction) => Promise<T>,
): Promise<T> {
  for (let left = persistentTriesMax; ; left--) {
    const outcome = await transact(db, work);
    if (outcome.kind === 'committed') return outcome.value;
    if (left === 1) throw outcome.error;
  }
}

/** Each client does one thing at a time, until all that the load asks for was begun. */
export async function runClients(
  { clients, transactions }: Load,
  act: (client: number) => Promise<void>,
): Promise<void> {
  let left = transactions;
  const run = async (client: number): Promise<void> => {
    while (left > 0) {
      left--;
      await act(client);
    }
  };
  await Promise.all(Array.from({ length: clients }, (_, client) => run(client)));
}
