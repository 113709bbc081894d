/**
 * Checks a write and proposes it within one tick. No other write can come between, so the write is
 * serializable without a latch, a lock or a retry. Commands and the first attempts of
 * transactions try this first.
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
import type { TransactionOperation } from '../../../protocols/transaction/index.ts';
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { far } from '../../../storage/state/index.ts';
import {
  type CommandOutcome,
  decideSteps,
  type OrderedWrites,
  type StoreCommand,
} from '../../writes/index.ts';
import type { Committer } from '../commit/committer.ts';
import { CommandReads } from '../shard/command-reads.ts';
import type { StoreShard } from '../shard/store-shard.ts';

export interface ImmediateWriterDeps {
  readonly shard: () => StoreShard;
  readonly committer: Committer;
  readonly order: OrderedWrites;
  readonly inlineBytesMax: number;
  /** Whether the retry of a transaction has a turn on one of these keys. */
  readonly hasTurnOn: (operations: readonly TransactionOperation[]) => boolean;
}

export class ImmediateWriter {
  readonly #deps: ImmediateWriterDeps;

  constructor(deps: ImmediateWriterDeps) {
    this.#deps = deps;
  }

  /** See `Commands.atOnce`. */
  command({ plan, wantsVersion }: StoreCommand): Promise<CommandOutcome> | null {
    const shard = this.#deps.shard();
    const reads = new CommandReads(shard);
    const steps = plan((key) => reads.stored(key).value);
    if (steps.length > limits.commandStepsMax) return null;
    const { outcome, operations } = decideSteps(steps, reads);
    const floor = wantsVersion ? shard.floorNear() : 0;
    if (!reads.areComplete || outcome.kind !== 'written' || floor === far) return null;
    const written = this.commit(operations, reads.firstExpiryMs);
    const result = wantsVersion ? { ...outcome, version: floor + shard.proposedVersion } : outcome;
    return written?.then(() => result) ?? null;
  }

  /** The caller has validated its reads in this tick. The first of them expires at `expiresMs`. */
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

  readonly #propose = (operations: readonly TransactionOperation[]): Promise<void> | null => {
    try {
      return this.#deps.committer.writeAtOnce(operations);
    } catch (error) {
      if (isThemisError(error) && error.code !== 'THEMIS_ASSERTION') return null;
      throw error;
    }
  };
}
