/** The interface that sagas need of their database. */
import type { StepTransactionOptions } from './definition.ts';

/** Records of sagas within a transaction. */
export interface SagaRecords {
  get(key: string): Promise<Uint8Array | undefined>;
  put(key: string, value: Uint8Array, expiresMs?: number): void;
  del(key: string): void;
}

export interface SagaDatabase<Tx> {
  /** Runs `work` as a transaction on records. It may run several times. */
  update<T>(work: (records: SagaRecords) => Promise<T>): Promise<T>;
  /** Like `update`, but `withTx` runs a user's callback in the same transaction. */
  transaction<T>(
    work: (
      records: SagaRecords,
      withTx: <R>(callback: (tx: Tx) => Promise<R> | R) => Promise<R>,
    ) => Promise<T>,
    options?: StepTransactionOptions,
  ): Promise<T>;
  /** Runs a step's function, and calls `onWrite` when it begins a write or a transaction. */
  observeWrites?<T>(onWrite: () => void, call: () => Promise<T>): Promise<T>;
  /** Records whose keys have this prefix, in key order, each after the rest of its key. */
  list(prefix: string): AsyncIterable<readonly [rest: string, record: Uint8Array]>;
}
