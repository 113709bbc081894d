/** The link of a handle on a shared folder: its calls go on at the next owner (owner-calls.ts). */

import {
  type Attempt,
  type OnVersion,
  type TransactionBudget,
  type Transactions,
  type TransactionWork,
  versionLost,
  withCommit,
  writeConflict,
} from '../../../protocols/transaction/index.ts';
import { type KeyRange, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type Clock, keepAlivePause, type Runtime } from '../../../runtime/io/index.ts';
import { Runs, type StoreCursor } from '../../../storage/state/index.ts';
import type { ArchiveStatus } from '../../../store/contract/index.ts';
import { commitsOf } from '../../../store/watch/index.ts';
import {
  type CommandOutcome,
  copyOf,
  isAddition,
  keysOf,
  loggedSums,
  OrderedWrites,
  payloadBytes,
  type SendSteps,
  type Step,
  sumsLost,
  type WriteOperation,
  writesOf,
} from '../../../store/writes/index.ts';
import { methods } from '../calls/table.ts';
import { type FoundOwner, OwnerCalls, type OwnerCallsDeps } from './owner-calls.ts';
import { ask } from './remote-store.ts';
import { ReopenedCursor } from './reopened-cursor.ts';
import type { OwnerCall, ReadScope, StoreLink } from './store-link.ts';

const pollMs = 50;

export interface SharedLinkDeps extends OwnerCallsDeps {
  /** Closes the store if this process owns it. */
  readonly leave: () => Promise<void>;
  /** Whether this process owns the store, so that `leave` ships to the archive. */
  readonly isOwner: () => boolean;
  readonly clock: Clock;
}

/**
 * Invariants: a read latches its scope until it is answered, so that a repeated read shows no later
 * write of this handle. `#writeBytes` counts the copies of the unanswered writes.
 */
export class SharedLink implements StoreLink {
  readonly order: OrderedWrites;
  readonly transactions: Transactions = {
    run: (work, budget) => this.#transaction(work, budget),
    close: () => this.#calls.connection?.transactions.close(),
  };
  /** A value in chunks has no receipt, so only those go in chunks that fit no message. */
  readonly wholeBytesMax = limits.transactionBytesMax;
  readonly hasOneLog = true;
  readonly #calls: OwnerCalls;
  readonly #deps: SharedLinkDeps;
  #writeBytes = 0;

  constructor(deps: SharedLinkDeps, first: FoundOwner) {
    this.#calls = new OwnerCalls(deps, first);
    this.#deps = deps;
    const flush = () => (this.#writeBytes === 0 ? null : this.#calls.written());
    this.order = new OrderedWrites({ timers: deps.timers, flush });
  }

  async ask<T>(call: OwnerCall<T>): Promise<T> {
    return this.#calls.call('repeatable', call);
  }

  read<T>(scope: ReadScope, call: OwnerCall<T>): Promise<T> {
    const latch = this.order.latchRead(scope);
    try {
      return this.#calls.call('repeatable', call, latch);
    } catch (error) {
      latch.release();
      return Promise.reject(error);
    }
  }

  /** Holds a pin meanwhile, for which an owner waits before it leaves. */
  async once<T>(call: OwnerCall<T>): Promise<T> {
    const { connection, release } = await this.ask((one) => one.hold());
    return call(connection).finally(release);
  }

  iterate(range: KeyRange): StoreCursor {
    return new ReopenedCursor(this, range);
  }

  writeOne(operation: WriteOperation): Promise<void> {
    return this.write([operation]);
  }

  write(operations: readonly WriteOperation[]): Promise<void> {
    const bytes = payloadBytes(operations) + limits.writerWaitingBytes;
    if (this.#writeBytes > 0 && this.#writeBytes + bytes > limits.writersWaitingBytesMax) {
      const message = `Writes of ${this.#writeBytes} bytes wait already; await some of them first.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    const own = operations.map(copyOf);
    const written = this.#calls.call('write', ({ caller }, receiptFor) => {
      return caller.call(methods.write, [...own, receiptFor(own)]);
    });
    this.#writeBytes += bytes;
    const ended = (): void => {
      this.#writeBytes -= bytes;
    };
    written.then(ended, ended);
    return written;
  }

  /** Ends like a transaction: the next owner decides it again, unless the log has its receipt. */
  readonly sendSteps: SendSteps = async (steps, { wantsVersion = false, sending }) => {
    const writes = writesOf(steps);
    const outcome = await this.#calls.call<CommandOutcome | number>(
      'transaction',
      ({ caller }, receiptFor) => {
        sending?.();
        const receipt = writes.length === 0 ? [] : [receiptFor(writes)];
        return caller.call(methods.commandAtOwner, { steps: steps.concat(receipt), wantsVersion });
      },
    );
    // A logged call resolves with its index.
    if (typeof outcome === 'number') {
      const sums = await this.#sumsAt(outcome, steps);
      return { kind: 'written', sums, version: wantsVersion ? await this.#versionAt(outcome) : 0 };
    }
    if (outcome.kind !== 'written') sending?.refused?.();
    return outcome;
  };

  async close(): Promise<void> {
    this.transactions.close();
    await Promise.all([this.#calls.written(), this.order.whenRead({})]);
    // Waits for streams and commits.
    await this.#calls.connection?.caller.written();
    try {
      if (this.#deps.needsOwner) await this.#requireShipped().catch(throwUnshipped);
    } finally {
      await this.#calls.close();
      await this.#deps.leave();
    }
  }

  async #requireShipped(): Promise<void> {
    const statusNow = async () => {
      return (await this.ask(({ caller }) => ask(caller, 'status', {}))).archive;
    };
    // A killed owner has left writes unshipped, so this handle takes over unless another has.
    await statusNow();
    if (!this.#deps.isOwner()) await whenShipped(this.#deps, statusNow);
  }

  /** The end of an owner counts as a conflict, unless the commit is in the log. */
  async #transaction<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<T> {
    let runs = 0;
    let latest: Promise<T> | null = null;
    let onVersion: OnVersion | undefined;
    const index = await this.#calls.call<number | null>('transaction', (connection, receiptFor) => {
      const attemptsMax = budget.attemptsMax - runs;
      if (attemptsMax < 1) throw writeConflict();
      // The run at the former owner ends first, so that no two runs of a callback overlap.
      const interrupted = latest === null ? null : Promise.allSettled([latest]);
      const runNow = (attempt: Attempt): Promise<T> => {
        if (!attempt.isOpen) throw writeConflict();
        runs++;
        latest = work.run(attempt);
        return latest;
      };
      const run = (attempt: Attempt) => interrupted?.then(() => runNow(attempt)) ?? runNow(attempt);
      const commit = (attempt: Attempt): Promise<void> => {
        const send: Attempt['commit'] = async (operations, asked) => {
          if (operations.length === 0) return attempt.commit(operations);
          onVersion = asked;
          const reading = this.order.whenRead(keysOf(operations));
          if (reading !== null) await reading;
          return attempt.commit([...operations, receiptFor(operations)], asked);
        };
        return work.commit(withCommit(attempt, send));
      };
      const left = { ...budget, attemptsMax };
      return connection.transactions.run({ ...work, run, commit }, left).then(() => null);
    });
    if (index !== null && onVersion !== undefined) onVersion(await this.#versionAt(index));
    return latest as T;
  }

  /** The sums of a command whose answer was lost with its owner. */
  async #sumsAt(index: number, steps: readonly Step[]): Promise<number[]> {
    const changesOf = async ({ key }: Step) => {
      const range = { gte: key, lte: key };
      const [commit] = await this.ask(async (reads) => {
        const feed = await reads.changes(range);
        return commitsOf(await feed.read({ after: index - 1, position: null }, range));
      });
      return commit?.version === index ? commit.changes : [];
    };
    const changes = await Promise.all(steps.filter(isAddition).map(changesOf)).catch((error) => {
      throw sumsLost(error);
    });
    const sums = loggedSums(steps, changes.flat());
    if (sums === null) throw sumsLost();
    return sums;
  }

  /** The version of a commit whose answer was lost with its owner. */
  async #versionAt(index: number): Promise<number> {
    try {
      const runs = await Runs.read(async (key) => {
        return (await this.ask((reads) => reads.getMany([key], { kind: 'newest' })))[0];
      });
      return runs.floorAt(index) + index;
    } catch (error) {
      throw versionLost(error);
    }
  }
}

function throwUnshipped(cause: unknown): never {
  const message = `The archive may lack writes, so keep the store's folder. ${messageOf(cause)}`;
  throw new ThemisError('THEMIS_ARCHIVE_UNAVAILABLE', message, cause);
}

/**
 * Resolves when the archive has all writes from before this call. Throws
 * THEMIS_ARCHIVE_UNAVAILABLE once it has got no restore point for `limits.archiveCloseMs`.
 */
async function whenShipped(
  runtime: Pick<Runtime, 'clock' | 'timers' | 'keepAlive'>,
  statusNow: () => Promise<ArchiveStatus | undefined>,
): Promise<void> {
  const { clock } = runtime;
  const calledMs = clock.monotonicMs();
  let progress = { archivedMs: null as number | null, seenMs: calledMs };
  for (;;) {
    const askedMs = clock.monotonicMs();
    const { state, lagMs = Infinity, archivedMs = null, problem } = (await statusNow()) ?? {};
    if (state === 'shipping' && lagMs < askedMs - calledMs) return;
    if (archivedMs !== progress.archivedMs) progress = { archivedMs, seenMs: askedMs };
    if (askedMs - progress.seenMs >= limits.archiveCloseMs) {
      const cause = problem ?? 'The process that owns the store has not shipped them yet.';
      throw new ThemisError('THEMIS_ARCHIVE_UNAVAILABLE', cause);
    }
    await keepAlivePause(runtime, pollMs);
  }
}
