/** A chained batch whose `write` gives its options to the operations, as `db.batch` does. */

import { AbstractChainedBatch } from 'abstract-level';
import { invalid } from '../../runtime/base/index.js';
import type { Lifetime } from '../../store/writes/index.js';
import { overDefaults } from './batch-defaults.js';
import { isSameEncoding } from './built-in-encodings.js';
import { withoutIndex } from './call-options.js';
import type { DelOption, EachOption } from './call-table.js';
import { callOptions } from './call-table.js';
import type { EncodedOperation } from './checked-write.js';
import { coded } from './coded-errors.js';
import type { WriteConditions } from './conditional-writes.js';
import { checkWrite } from './guarded-calls.js';
import { type AnyLevel, isWithin, levelIn, optionsOf } from './levels.js';
import { ownOptions } from './own-arguments.js';

interface ChainedOptions extends Lifetime, WriteConditions {
  readonly keyEncoding?: string;
  readonly valueEncoding?: string;
  readonly sublevel?: unknown;
}

declare module 'abstract-level' {
  interface AbstractChainedBatchWriteOptions extends Lifetime, WriteConditions {}
}

type BatchLevel = AnyLevel & {
  _batch(operations: readonly EncodedOperation[], options: object): Promise<void>;
};

/** abstract-level's types leave out the constructor's options. */
const Batch: new (
  db: BatchLevel,
  options: { add: true },
) => AbstractChainedBatch<BatchLevel, unknown, unknown> = AbstractChainedBatch;

/** Invariant: `#areTimed` has an entry for each of the caller's operations, at the same index. */
class ChainedBatch extends Batch {
  /** The caller's operations, followed by those that hooks have added. */
  #operations: EncodedOperation[] = [];
  /** For each operation of the caller: whether it was given a lifetime. */
  #areTimed: boolean[] = [];

  override put(key: unknown, value: unknown, options?: object): this {
    checkWrite(this.db, callOptions.write, options);
    addOperation(() => super.put(key, value, options as object));
    const { ttlMs, expiresMs } = optionsOf<Lifetime>(options);
    this.#areTimed.push(ttlMs !== undefined || expiresMs !== undefined);
    return this;
  }

  override del(key: unknown, given?: object, array?: unknown): this {
    // abstract-level's test suite passes a string in place of the options.
    const options = typeof given === 'string' ? undefined : withoutIndex(given, array);
    const { sublevel } = checkWrite(this.db, callOptions.del, options);
    // abstract-level would give the key the prefixes of both levels.
    if (sublevel && !isWithin(levelIn(this.db, { sublevel }), this.db)) {
      throw invalid('A chained batch deletes keys of its own level and below; use db.batch([]).');
    }
    addOperation(() => super.del(key, options as object));
    this.#areTimed.push(false);
    return this;
  }

  override async write(options?: object): Promise<void> {
    try {
      checkWrite(this.db, callOptions.write, options);
    } catch (error) {
      await this.close();
      throw error;
    }
    const write = () => super.write(options as object);
    return this.db.status === 'opening' ? this.db.deferAsync(write) : write();
  }

  _add(operation: EncodedOperation): void {
    // The caller may reuse its buffers before the write.
    const key = Buffer.from(operation.key);
    const own = operation.lease === undefined ? operation : ownOptions(operation);
    this.#operations.push(
      own.type === 'put' ? { ...own, key, value: Buffer.from(own.value) } : { ...own, key },
    );
  }

  _clear(): void {
    this.#operations = [];
    this.#areTimed = [];
  }

  async _write(options: ChainedOptions): Promise<void> {
    this.#checkEncoded(options);
    const { ttlMs, expiresMs, ifVersion, ifAbsent } = options;
    const conditions =
      ifVersion === undefined && ifAbsent === undefined
        ? null
        : ({ ifVersion, ifAbsent } satisfies EachOption<DelOption>);
    const lifetime = ttlMs === undefined && expiresMs === undefined ? null : { ttlMs, expiresMs };
    if (conditions === null && lifetime === null) return this.db._batch(this.#operations, options);
    const operations = overDefaults(this.#operations, conditions ?? {}).map((operation, at) => {
      const isTimed = this.#areTimed[at];
      if (isTimed === undefined) return operation;
      // The lifetime replaces the default of a sublevel.
      return { ...conditions, ...operation, ...(isTimed ? null : lifetime) };
    });
    return this.db._batch(operations, options);
  }

  /** The operations were encoded when they were added. Throws THEMIS_CONFIG_INVALID. */
  #checkEncoded({ keyEncoding, valueEncoding, sublevel }: ChainedOptions): void {
    const { db } = this;
    const isUsual =
      isSameEncoding(db.keyEncoding(keyEncoding as 'utf8'), db.keyEncoding()) &&
      isSameEncoding(db.valueEncoding(valueEncoding as 'utf8'), db.valueEncoding());
    if (isUsual && (sublevel ?? db) === db) return;
    throw invalid('write takes neither encodings nor a sublevel; give them to put and del.');
  }
}

function addOperation(add: () => void): void {
  try {
    add();
  } catch (error) {
    throw coded(error);
  }
}

export function chainedBatch(level: object): object {
  return new ChainedBatch(level as BatchLevel, { add: true });
}
