/**
 * Decides a command at the log of its keys: in a plain store, or at a shard's leader.
 *
 *   1  queue    after a conflict, or if a key is locked: wait for a turn on the command's keys
 *   2  fetch    the keys that memory lacks
 *   3  decide   from the proposed values, within one tick
 *   4  propose  in that tick. A write that has to wait is checked again, and may conflict
 *      refuse   after the commit of the values, and a confirmation of the leadership
 *
 * Invariant: a command is proposed once at most.
 */
import {
  nameOf,
  type Reader,
  type TransactionOperation,
  unchangedCheck,
  type WriteCheck,
  writeConflict,
} from '../../../protocols/transaction/index.ts';
import { harmless, isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { queueMicrotask, type Timers, within } from '../../../runtime/io/index.ts';
import {
  type CommandDecision,
  type CommandOutcome,
  type CommandTerms,
  decideSteps,
  readsKey,
  type Step,
  type WrittenCommand,
} from '../../writes/index.ts';
import { CommandReads, FetchedKeys } from './command-reads.ts';
import type { StoreShard } from './store-shard.ts';

export interface CommandHost {
  /** Throws if this process may no longer decide the command. */
  readonly shardNow: () => StoreShard;
  readonly timers: Timers;
  /** Turns a version of the shard into the one that callers see. */
  readonly shown?: (version: number) => number;
  /** Default: `shard.writeChecked`. */
  readonly write?: (
    shard: StoreShard,
    operations: readonly TransactionOperation[],
    check: WriteCheck,
  ) => Promise<void>;
}

/** After so many, large values keep changing, and the command needs a turn. */
const fetchesMax = 3;

/** After null nothing is written, and a transaction must decide the command. */
export async function decideAtShard(
  host: CommandHost,
  steps: readonly Step[],
  terms: CommandTerms,
): Promise<CommandOutcome | null> {
  if (steps.length > limits.commandStepsMax) return null;
  for (let attempts = 0; attempts < limits.transactionAttemptsMax; attempts++) {
    const { locks, turns } = host.shardNow();
    let ticket: number | undefined;
    const isLocked = locks.areHeld && !locks.isReadable({ keys: readNames(steps), spans: [] });
    if (attempts > 0 || isLocked) {
      ticket = await takeTurn(turns, host.timers, steps);
      if (ticket === undefined) return null;
    }
    try {
      return await new CommandAttempt(host, steps, terms, ticket).run();
    } catch (error) {
      // A transaction reads a value that is too long to be a counter.
      if (isThemisError(error, 'THEMIS_VALUE_TOO_LARGE')) return null;
      if (!isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) throw error;
    } finally {
      if (ticket !== undefined) turns.leave(ticket);
    }
  }
  return null;
}

/** Undefined after a timeout: a lock lasts as long as the home of its transaction is down. */
async function takeTurn(turns: StoreShard['turns'], timers: Timers, steps: readonly Step[]) {
  const taken = turns.take({ keys: steps.map(({ key }) => nameOf(key)), spans: [] });
  const ticket = await within(timers, limits.transactionTurnMs, taken);
  if (ticket === undefined) {
    taken.then((late) => turns.leave(late), harmless('the command is declined'));
  }
  return ticket;
}

function readNames(steps: readonly Step[]): string[] {
  return steps.filter(readsKey).map(({ key }) => nameOf(key));
}

/** Steps 2 to 4. Rejects with THEMIS_TRANSACTION_CONFLICT if the command must run again. */
class CommandAttempt {
  readonly #host: CommandHost;
  readonly #shard: StoreShard;
  readonly #steps: readonly Step[];
  readonly #terms: CommandTerms;
  readonly #ticket: number | undefined;

  constructor(host: CommandHost, steps: readonly Step[], terms: CommandTerms, ticket?: number) {
    this.#host = host;
    this.#shard = host.shardNow();
    this.#steps = steps;
    this.#terms = terms;
    this.#ticket = ticket;
  }

  run(): Promise<CommandOutcome> {
    const reads = new CommandReads(this.#shard, undefined, this.#host.shown);
    const decision = decideSteps(this.#steps, reads);
    return reads.areComplete ? this.#finish(decision, reads) : this.#runFetching(reads);
  }

  async #runFetching(first: CommandReads): Promise<CommandOutcome> {
    const shard = this.#shard;
    const fetched = new FetchedKeys(shard);
    try {
      for (let reads = first, fetches = 0; fetches < fetchesMax; fetches++) {
        await fetched.fetch(reads.missing);
        if (this.#host.shardNow() !== shard) break;
        reads = new CommandReads(shard, fetched, this.#host.shown);
        const decision = decideSteps(this.#steps, reads);
        if (reads.areComplete) return this.#finish(decision, reads);
      }
      throw writeConflict();
    } finally {
      fetched.close();
    }
  }

  /** Call it in the tick of the decision. */
  #finish({ outcome, operations }: CommandDecision, reads: CommandReads): Promise<CommandOutcome> {
    if (outcome.kind === 'stale') return Promise.resolve(outcome);
    if (outcome.kind === 'refused' || operations.length === 0) return this.#confirm(outcome);
    const { firstExpiryMs } = reads;
    const expiresMs = Number.isFinite(firstExpiryMs) ? firstExpiryMs : undefined;
    return this.#propose(outcome, operations, expiresMs);
  }

  /** An outcome without a write is a read. */
  async #confirm(outcome: CommandOutcome): Promise<CommandOutcome> {
    const shard = this.#shard;
    const { ballot, proposedVersion } = shard;
    // A proposed value must take effect now: it may expire before its commit.
    shard.raiseHorizon(proposedVersion);
    const committed = shard.whenReadCommitted(readNames(this.#steps), proposedVersion);
    this.#leaveTurn();
    await Promise.all([committed, shard.confirm()]);
    if (this.#host.shardNow().ballot !== ballot) throw writeConflict();
    // One commit may release thousands of refusals.
    await shard.admitRefusal();
    return outcome;
  }

  async #propose(
    outcome: WrittenCommand,
    operations: readonly TransactionOperation[],
    expiresMs: number | undefined,
  ): Promise<CommandOutcome> {
    const shard = this.#shard;
    const { write, shown } = this.#host;
    let isProposed = false;
    let checkUnchanged: (() => void) | undefined;
    let reader: Reader | null = null;
    const endReads = (): void => {
      if (reader !== null) shard.recentWrites.end(reader);
      reader = null;
      this.#leaveTurn();
    };
    const check = (): void => {
      checkUnchanged?.();
      this.#terms.sending?.();
      isProposed = true;
      // The check runs right before the proposal, which the next turn must not overtake.
      if (reader !== null || this.#ticket !== undefined) queueMicrotask(endReads);
    };
    let version = 0;
    const onVersion = (proposed: number): void => {
      version = shown?.(proposed) ?? proposed;
    };
    const ticket = this.#ticket;
    const wanted = this.#terms.wantsVersion ? onVersion : undefined;
    const options = { check, ticket, expiresMs, onVersion: wanted };
    const written = write?.(shard, operations, options) ?? shard.writeChecked(operations, options);
    if (!isProposed) {
      // Recording the writes of others costs a fifth of a command, so it begins only now.
      reader = shard.beginTransaction();
      const keys = readNames(this.#steps);
      const tracked = { ballot: shard.ballot, version: reader.version, keys, spans: [] };
      checkUnchanged = unchangedCheck(shard, { tracked, expiresMs });
    }
    try {
      await written;
    } finally {
      endReads();
    }
    return version === 0 ? outcome : { ...outcome, version };
  }

  #leaveTurn(): void {
    if (this.#ticket !== undefined) this.#shard.turns.leave(this.#ticket);
  }
}
