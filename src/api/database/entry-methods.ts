/** Reads and updates of single entries, common to databases and sublevels. */

import type { Isolation, ProtocolName } from '../../protocols/transaction/index.ts';
import type { Lifetime } from '../../store/writes/index.ts';
import type { KeyOptions, SignalOptions, WriteConditions } from '../level/index.ts';

export interface TransactionOptions extends SignalOptions, Pick<WriteConditions, 'lease'> {
  /** How long the callback may take each time it runs, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number;
  /** How often the callback may run. Default 100. */
  readonly attemptsMax?: number;
  /** The commit protocol. `percolator` gives snapshot isolation. Default `two-phase`. */
  readonly protocol?: ProtocolName;
  /** The expected isolation; refused unless the protocol gives it. */
  readonly isolation?: Isolation;
}

export interface ValueEntry<V = string> {
  readonly value: V;
  /** Rises with every write of the key. */
  readonly version: number;
  /** When the value expires, in milliseconds since 1970; undefined for never. */
  readonly expiresMs: number | undefined;
}

export interface EntryOptions extends KeyOptions {
  /** Default: that of the level. */
  readonly valueEncoding?: string | undefined;
}

export interface UpdateOptions extends EntryOptions, Lifetime, WriteConditions {}

/** `ttlMs` and `expiresMs` apply to a counter that is new or has no expiry. */
export interface IncrementOptions extends EntryOptions, Lifetime, Pick<WriteConditions, 'lease'> {}

export interface EntryMethods<K, V> {
  /** A value with its version and the time when it expires; undefined for no value. */
  getEntry(key: K, options?: EntryOptions): Promise<ValueEntry<V> | undefined>;
  /**
   * Replaces a value by the result of `change`, and resolves with it; writes nothing if it is
   * undefined. The value keeps its expiry unless another one is given.
   */
  update<T extends V | undefined>(
    key: K,
    change: (value: V | undefined) => Promise<T> | T,
    options?: UpdateOptions & TransactionOptions,
  ): Promise<T>;
  /** Adds to an integer atomically, and resolves with the sum. A missing value counts as 0. */
  increment(key: K, by?: number, options?: IncrementOptions): Promise<number>;
}
