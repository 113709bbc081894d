/** Reads and changes of single entries: databases, sublevels and transactions have them. */

import type { Lifetime } from '../shard/index.js';
import type { Isolation, ProtocolName } from '../transaction/index.js';

export interface TransactionOptions {
  /** How long the callback may take each time it runs, in milliseconds. Default 10,000. */
  readonly timeoutMs?: number;
  /** How often the callback may run. Default 100. */
  readonly attemptsMax?: number;
  /** How it commits. `percolator` gives snapshot isolation. Default `two-phase`. */
  readonly protocol?: ProtocolName;
  /** States the isolation that the protocol gives; another one is refused. */
  readonly isolation?: Isolation;
}

export interface ValueEntry<V = string> {
  readonly value: V;
  /** Rises with every write of the key. */
  readonly version: number;
  /** When the value expires, in milliseconds since 1970; undefined for never. */
  readonly expiresMs: number | undefined;
}

export interface EntryMethods<K, V, UpdateOptions = Lifetime> {
  /** A value with its version and the time when it expires; undefined for no value. */
  getEntry(key: K): Promise<ValueEntry<V> | undefined>;
  /**
   * Replaces a value by what `change` makes of it, and resolves with that; writes nothing if it is
   * undefined. A value that expires keeps its time unless another one is given.
   */
  update<T extends V | undefined>(
    key: K,
    change: (value: V | undefined) => Promise<T> | T,
    options?: UpdateOptions,
  ): Promise<T>;
}
