/**
 * Runs commands at a shard's leader, each once: in a session, and with a receipt in its log entry.
 * "Commands" in docs/internals/COMMITS.md has the argument.
 *
 * Invariants: a command is proposed at most once, and only in a tick in which its session is open.
 * A session is open under one ballot only. Every error but THEMIS_OUTCOME_UNKNOWN means that the
 * command was not written.
 */
import type { WriteSessionTable } from '../../../protocols/consensus/index.ts';
import { shownVersion } from '../../../protocols/metadata/index.ts';
import {
  receiptKey,
  type TransactionOperation,
  type WriteCheck,
  writeConflict,
} from '../../../protocols/transaction/index.ts';
import { evictOldest, isThemisError, malformed, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Timers } from '../../../runtime/io/index.ts';
import {
  type CommandNumber,
  type LeaderOutcome,
  notLeader,
  type ShardCommand,
} from '../../../store/contract/index.ts';
import { type CommandHost, decideAtShard, type Store } from '../../../store/core/index.ts';
import {
  type CommandOutcome,
  checkKey,
  isAddition,
  readsKey,
} from '../../../store/writes/index.ts';

type LeaderShard = Store['transactionShard'];

export interface CommandCall {
  /** The number of the shard, with its generation. */
  readonly shard: number;
  /** Throws if this replica does not lead, or if a split has moved slots away. */
  readonly shardNow: () => LeaderShard;
  readonly number: CommandNumber;
  readonly command: ShardCommand;
}

const closed = { kind: 'closed' } as const;
const declined = { kind: 'declined' } as const;
const sessionClosed = new ThemisError('THEMIS_SESSION_GAP', 'The session of a command is closed.');

export class LeaderCommands {
  readonly #log: { readonly ballot: number };
  readonly #table: Pick<WriteSessionTable, 'get'>;
  readonly #timers: Timers;
  /** The ballot under which each session was opened here. */
  readonly #ballots = new Map<number, number>();

  constructor(log: { ballot: number }, table: Pick<WriteSessionTable, 'get'>, timers: Timers) {
    this.#log = log;
    this.#table = table;
    this.#timers = timers;
  }

  /** `logStart` commits the entry that begins a session, and resolves with its number. */
  async open(logStart: () => Promise<number>): Promise<number> {
    const { ballot } = this.#log;
    const session = await logStart();
    if (this.#log.ballot !== ballot) throw notLeader(null);
    evictOldest(this.#ballots.set(session, ballot), limits.sessionsMax);
    return session;
  }

  close(session: number): void {
    this.#ballots.delete(session);
  }

  isOpen(session: number): boolean {
    const isOfBallot = this.#ballots.get(session) === this.#log.ballot;
    return isOfBallot && this.#table.get(session) !== undefined;
  }

  async run({
    shard: shardNumber,
    shardNow,
    number,
    command,
  }: CommandCall): Promise<LeaderOutcome> {
    if (number.sequence < 1 || number.sequence > limits.sessionWritesMax) {
      throw malformed('The number of the command is out of range.');
    }
    for (const { key } of command.steps) checkKey(key);
    const host: CommandHost = {
      timers: this.#timers,
      shown: (version) => shownVersion(shardNumber, version),
      shardNow: () => {
        const shard = shardNow();
        if (!this.isOpen(number.session)) throw sessionClosed;
        return shard;
      },
      write: (shard, operations, options) => {
        const check = (): void => {
          if (!this.isOpen(number.session)) throw writeConflict();
          options.check();
        };
        const receipt = { type: 'del', key: receiptKey(number.name) } as const;
        return propose(shard, [...operations, receipt], { ...options, check }, number);
      },
    };
    try {
      // The write checks the other keys.
      shardNow().checkOwned(command.steps.filter((step) => readsKey(step) && !isAddition(step)));
      const outcome = await decideAtShard(host, command.steps, command);
      return outcome === null || isLong(outcome) ? declined : outcome;
    } catch (error) {
      if (error === sessionClosed) return closed;
      // A transaction omits its receipt if that takes it over the limit.
      if (isThemisError(error, 'THEMIS_BATCH_TOO_LARGE')) return declined;
      throw error;
    }
  }
}

/** A transaction reads long values in parts, under the limits of reads. */
function isLong(outcome: CommandOutcome): boolean {
  if (outcome.kind !== 'stale') return false;
  const bytes = outcome.found.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
  return bytes > limits.messagePartBytes;
}

/** The log rejects a proposal with THEMIS_NOT_LEADER only if it has never left this replica. */
async function propose(
  shard: LeaderShard,
  operations: readonly TransactionOperation[],
  options: WriteCheck,
  { session: client, sequence }: CommandNumber,
): Promise<void> {
  let isProposed = false;
  const number = () => {
    isProposed = true;
    return { client, sequence };
  };
  try {
    await shard.writeChecked(operations, { ...options, number });
  } catch (error) {
    if (!isProposed || isThemisError(error, 'THEMIS_NOT_LEADER')) throw error;
    if (isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN')) throw error;
    const message = 'The leader failed before it answered; the write may or may not survive.';
    throw new ThemisError('THEMIS_OUTCOME_UNKNOWN', `${message} Read it, then write again.`, error);
  }
}
