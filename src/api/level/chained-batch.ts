/** A chained batch whose `write` gives its options to the operations, as `db.batch` does. */

import { invalid } from '../../runtime/base/index.ts';
import type { Lifetime } from '../../store/writes/index.ts';
import { isSameEncoding } from './built-in-encodings.ts';
import { withoutIndex } from './call-options.ts';
import { callOptions, type DelOption } from './call-table.ts';
import { coded, levelError, notOpen } from './coded-errors.ts';
import type { WriteConditions } from './conditional-writes.ts';
import { LevelPass, type RawOperation } from './level-pass.ts';
import type { AnyLevel } from './levels.ts';
import { ownOptions } from './own-arguments.ts';
import { checkWrite, StoredOperations, withDefaults } from './stored-operations.ts';

declare module 'abstract-level' {
  interface AbstractChainedBatchWriteOptions extends Lifetime, WriteConditions {}
}

/** Invariant: `#areTimed` has an entry for each of the caller's operations, at the same index. */
export class ChainedBatch {
  readonly db: AnyLevel;
  readonly #pass: LevelPass;
  /** For each operation of the caller: whether it was given a TTL or an expiry time. */
  #areTimed: boolean[] = [];
  /** Set by `write` and `close`. It resolves when the batch has ended. */
  #ended: Promise<void> | null = null;

  constructor(level: AnyLevel) {
    if (level.status !== 'open') throw notOpen();
    this.db = level;
    this.#pass = new LevelPass(level, 'chained');
    level.attachResource(this);
  }

  get length(): number {
    return this.#pass.length;
  }

  put(key: unknown, value: unknown, given?: object): this {
    return this.#add({ type: 'put', key, value }, checkWrite(this.db, callOptions.write, given));
  }

  del(key: unknown, second?: object, array?: unknown): this {
    // Level's test suite passes a string in place of the options.
    const given = typeof second === 'string' ? undefined : withoutIndex(second, array);
    return this.#add({ type: 'del', key }, checkWrite(this.db, callOptions.del, given));
  }

  clear(): this {
    this.#checkOpen();
    this.#pass.clear();
    this.#areTimed = [];
    return this;
  }

  async write(given?: object): Promise<void> {
    this.#checkOpen();
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#ended = promise;
    try {
      const options = checkWrite(this.db, callOptions.write, given);
      if (this.length > 0) await this.#write(options);
    } finally {
      this.db.detachResource(this);
      resolve();
    }
  }

  async close(): Promise<void> {
    this.#ended ??= Promise.resolve();
    await this.#ended;
    this.db.detachResource(this);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #add(operation: RawOperation, options: RawOperation): this {
    this.#checkOpen();
    try {
      this.#pass.add(Object.assign({}, ownOptions(options), operation));
    } catch (error) {
      throw coded(error);
    }
    this.#areTimed.push(options.ttlMs !== undefined || options.expiresMs !== undefined);
    return this;
  }

  #write(options: RawOperation): Promise<void> {
    this.#checkEncoded(options);
    const { ttlMs, expiresMs, ifVersion, ifAbsent } = options;
    const conditions = { ifVersion, ifAbsent } satisfies Record<DelOption, unknown>;
    const hasConditions = ifVersion !== undefined || ifAbsent !== undefined;
    const isTimed = ttlMs !== undefined || expiresMs !== undefined;
    const operations = this.#pass.operations.map((operation, at) => {
      if (at >= this.#areTimed.length) return operation;
      // The time replaces the default of a sublevel.
      const own = isTimed && !this.#areTimed[at] ? { ...operation, ttlMs, expiresMs } : operation;
      return hasConditions ? (withDefaults([own], conditions)[0] as object) : own;
    });
    const stored = new StoredOperations('chained');
    return stored.send(this.db, stored.after(this.#pass, operations, options), options);
  }

  /** The operations were encoded when they were added. Throws THEMIS_CONFIG_INVALID. */
  #checkEncoded({ keyEncoding, valueEncoding, sublevel }: RawOperation): void {
    const { db } = this;
    const isUsual =
      isSameEncoding(db.keyEncoding(keyEncoding as 'utf8'), db.keyEncoding()) &&
      isSameEncoding(db.valueEncoding(valueEncoding as 'utf8'), db.valueEncoding());
    if (isUsual && (sublevel ?? db) === db) return;
    throw invalid('write takes neither encodings nor a sublevel; give them to put and del.');
  }

  #checkOpen(): void {
    if (this.#ended === null) return;
    throw levelError('LEVEL_BATCH_NOT_OPEN', 'The batch was written or closed; begin another.');
  }
}
