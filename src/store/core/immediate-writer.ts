/**
 * Checks a write and proposes it within one tick. No other write can come between, so the write is
 * serializable without a latch, a lock or a retry. Conditional writes, increments, the saves of
 * collections and the first attempts of transactions try this first.
 *
 * One rule decides: a write that would have to wait for anything gets null. Nothing is written
 * then, and the caller runs the general path, which also reports every refusal. A write waits for
 *
 *   a value that is not in memory       an earlier call on its keys, a clear or the archive
 *   the devices, for a large value      a lock, or the turn of a transaction
 *   room in the log                     the commit of the values that made its condition fail
 *
 * The reads see proposed values. The log keeps its order, so the write commits only if they do.
 */
import {
  nameOf,
  type OnVersion,
  type TransactionOperation,
  type VersionRead,
} from '../../protocols/transaction/index.js';
import { isThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { far, type HasExpired } from '../../storage/state/index.js';
import type { ImmediateWrites, NearGet, WritePlan } from '../contract/index.js';
import { type Increment, type OrderedWrites, planIncrement } from '../writes/index.js';
import type { Committer } from './committer.js';
import type { StoreShard } from './store-shard.js';

export interface ImmediateWriterDeps {
  readonly shard: () => StoreShard;
  readonly committer: Committer;
  readonly order: OrderedWrites;
  readonly inlineBytesMax: number;
  /** Whether the retry of a transaction has a turn on one of these keys. */
  readonly hasTurnOn: (operations: readonly TransactionOperation[]) => boolean;
}

export class ImmediateWriter implements ImmediateWrites {
  readonly #deps: ImmediateWriterDeps;
  /** The time by which the running check judges expiries; null until it meets one. */
  #wallMs: number | null = null;
  /** The earliest expiry among the values that the running check has read. */
  #firstExpiryMs = Number.POSITIVE_INFINITY;

  constructor(deps: ImmediateWriterDeps) {
    this.#deps = deps;
  }

  writeIf(
    conditions: readonly VersionRead[],
    operations: readonly TransactionOperation[],
    onVersion?: OnVersion,
  ): Promise<void> | null {
    if (conditions.length > limits.immediateKeysMax) return null;
    const shard = this.#beginCheck();
    for (const { key, version } of conditions) {
      if (shard.versionNear(key, this.#hasExpired) !== version) return null;
    }
    const floor = onVersion === undefined ? 0 : shard.floorNear();
    if (floor === far) return null;
    const written = this.commit(operations, this.#firstExpiryMs);
    if (written !== null) onVersion?.(floor + shard.proposedVersion);
    return written;
  }

  writePlanned(plan: WritePlan): Promise<void> | null {
    this.#beginCheck();
    const operations = plan(this.#get);
    if (operations === null || operations.length > limits.immediateKeysMax) return null;
    return this.commit(operations, this.#firstExpiryMs);
  }

  increment(
    increment: Increment,
    beside: readonly TransactionOperation[] = [],
  ): Promise<number> | null {
    this.#beginCheck();
    const stored = this.#get(increment.key);
    if (stored === far) return null;
    const expiresMs = this.#firstExpiryMs;
    const kept = Number.isFinite(expiresMs) ? expiresMs : undefined;
    const planned = planIncrement(increment, stored, kept);
    if (typeof planned === 'string') return null;
    return this.commit([planned.put, ...beside], expiresMs)?.then(() => planned.sum) ?? null;
  }

  commit(operations: readonly TransactionOperation[], expiresMs: number): Promise<void> | null {
    const { committer, order, inlineBytesMax, hasTurnOn } = this.#deps;
    // Only the commit of a write shows that the values which it has read are committed.
    if (operations.length === 0 || committer.locks.areHeld || hasTurnOn(operations)) return null;
    for (const one of operations) {
      if (one.type === 'put' && one.value.length > inlineBytesMax) return null;
    }
    const shard = this.#deps.shard();
    const expires = expiresMs !== Number.POSITIVE_INFINITY;
    if (expires && expiresMs <= shard.wallMs) return null;
    const written = order.commitAtOnce(operations, this.#propose);
    if (expires && written !== null) shard.raiseHorizon(shard.proposedVersion, expiresMs);
    return written;
  }

  #beginCheck(): StoreShard {
    this.#wallMs = null;
    this.#firstExpiryMs = Number.POSITIVE_INFINITY;
    return this.#deps.shard();
  }

  readonly #get: NearGet = (key) => this.#deps.shard().getNear(nameOf(key), key, this.#hasExpired);

  readonly #hasExpired: HasExpired = (expiresMs, key) => {
    if (expiresMs === 0) return false;
    const shard = this.#deps.shard();
    this.#wallMs ??= shard.wallMs;
    if (expiresMs <= this.#wallMs) shard.turns.foundExpired(key, expiresMs);
    else this.#firstExpiryMs = Math.min(this.#firstExpiryMs, expiresMs);
    return expiresMs <= this.#wallMs;
  };

  readonly #propose = (operations: readonly TransactionOperation[]): Promise<void> | null => {
    try {
      return this.#deps.committer.writeAtOnce(operations);
    } catch (error) {
      if (isThemisError(error) && error.code !== 'THEMIS_ASSERTION') return null;
      throw error;
    }
  };
}
