/**
 * Runs commands at a shard's leader. "Commands" in docs/internals/COMMITS.md has the argument.
 *
 *   1  queue    after a conflict, or if a key is locked: wait for a turn on the command's keys
 *   2  read     the proposed values; within the call if memory has them
 *   3  decide   the operations, or a refusal
 *   4  propose  unless a key has changed since step 2, or the session was closed
 *      refuse   after the commit of the values, and a confirmation of the leadership
 *
 * Invariants: a command is proposed at most once, and only in a tick in which its session is open.
 * A session is open under one ballot only. Every error but THEMIS_OUTCOME_UNKNOWN means that the
 * command was not written.
 */
import type { WriteSessionTable } from '../../../protocols/consensus/index.js';
import { shownVersion } from '../../../protocols/metadata/index.js';
import {
  nameOf,
  receiptKey,
  type TransactionOperation,
  trackedRead,
  unchangedCheck,
  type ValueRead,
  type WriteCheck,
} from '../../../protocols/transaction/index.js';
import {
  evictOldest,
  harmless,
  isThemisError,
  malformed,
  must,
  ThemisError,
} from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { queueMicrotask, type Timers, within } from '../../../runtime/io/index.js';
import { far, type HasExpired } from '../../../storage/state/index.js';
import {
  type CommandNumber,
  type CommandOutcome,
  notLeader,
  type ShardCommand,
} from '../../../store/contract/index.js';
import type { Store } from '../../../store/core/index.js';
import { checkKey, planIncrement } from '../../../store/writes/index.js';

type LeaderShard = Store['transactionShard'];

export interface CommandCall {
  /** The number of the shard, with its generation. */
  readonly shard: number;
  /** Throws if this replica does not lead, or if a split has moved slots away. */
  readonly shardNow: () => LeaderShard;
  readonly number: CommandNumber;
  readonly command: ShardCommand;
}

/** The operations of a command that passes its check. */
interface CommandPlan {
  readonly kind: 'plan';
  readonly operations: readonly TransactionOperation[];
  readonly sum: number;
}

const closed = { kind: 'closed' } as const;
const declined = { kind: 'declined' } as const;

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

  async run(call: CommandCall): Promise<CommandOutcome> {
    const { number, command, shardNow } = call;
    if (number.sequence < 1 || number.sequence > limits.sessionWritesMax) {
      throw malformed('The number of the command is out of range.');
    }
    const keys = keysToRead(command);
    const written = command.kind === 'writeIf' ? command.operations : [];
    if (Math.max(keys.length, written.length) > limits.immediateKeysMax) return declined;
    keys.forEach(checkKey);
    const names = keys.map(nameOf);
    for (let attempts = 0; attempts < limits.transactionAttemptsMax; attempts++) {
      const { locks, turns } = shardNow();
      if (!this.isOpen(number.session)) return closed;
      let ticket: number | undefined;
      if (attempts > 0 || !locks.isReadable({ keys: names, spans: [] })) {
        const all = [...names, ...written.map(({ key }) => nameOf(key))];
        ticket = await this.#takeTurn(turns, all);
        if (ticket === undefined) return declined;
      }
      try {
        return await this.#attempt(call, keys, names, ticket);
      } catch (error) {
        // A transaction omits its receipt if that takes it over the limit.
        if (isThemisError(error, 'THEMIS_BATCH_TOO_LARGE')) return declined;
        if (!isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) throw error;
      } finally {
        if (ticket !== undefined) turns.leave(ticket);
      }
    }
    return declined;
  }

  /** Undefined after a timeout: a lock lasts as long as the home of its transaction is down. */
  async #takeTurn(turns: LeaderShard['turns'], keys: string[]): Promise<number | undefined> {
    const taken = turns.take({ keys, spans: [] });
    const ticket = await within(this.#timers, limits.transactionTurnMs, taken);
    if (ticket === undefined) {
      taken.then((late) => turns.leave(late), harmless('the command is declined'));
    }
    return ticket;
  }

  /** Rejects with THEMIS_TRANSACTION_CONFLICT if the command must run again. */
  async #attempt(
    { shard: shardNumber, shardNow, number, command }: CommandCall,
    keys: readonly Uint8Array[],
    names: readonly string[],
    ticket: number | undefined,
  ): Promise<CommandOutcome> {
    const shard = shardNow();
    const { ballot, recentWrites, turns } = shard;
    const reader = shard.beginTransaction();
    let isReading = true;
    const endReads = (): void => {
      if (isReading) recentWrites.end(reader);
      isReading = false;
      if (ticket !== undefined) turns.leave(ticket);
    };
    try {
      const values = readNear(shard, command, keys) ?? (await readFar(shardNow, command, keys));
      const decision = decide(shardNumber, command, values);
      if (decision.kind !== 'plan') {
        // A proposed value must take effect now: it may expire before its commit.
        shard.raiseHorizon(shard.proposedVersion);
        const committed = shard.whenReadCommitted(names, shard.proposedVersion);
        endReads();
        await Promise.all([committed, shard.confirm()]);
        if (shardNow().ballot !== ballot) throw notLeader(null);
        return decision;
      }
      const expiresMs = firstExpiry(values);
      const tracked = { ballot, version: reader.version, keys: names, spans: [] };
      const checkUnchanged = unchangedCheck(shard, { keys: [], ranges: [], tracked, expiresMs });
      const check = (): void => {
        checkUnchanged();
        if (!this.isOpen(number.session)) throw sessionClosed();
        // The check runs right before the proposal, which the next turn must not overtake.
        queueMicrotask(endReads);
      };
      let result = decision.sum;
      const onVersion = (version: number): void => {
        result = shownVersion(shardNumber, version);
      };
      const wantsVersion = command.kind === 'writeIf' && command.wantsVersion;
      const receipt = { type: 'del', key: receiptKey(number.name) } as const;
      const options = { check, ticket, expiresMs, onVersion: wantsVersion ? onVersion : undefined };
      await propose(shard, [...decision.operations, receipt], options, number);
      return { kind: 'written', result };
    } finally {
      endReads();
    }
  }
}

function keysToRead(command: ShardCommand): Uint8Array[] {
  return command.kind === 'increment' ? [command.key] : command.conditions.map(({ key }) => key);
}

/** Null unless memory has all values. An increment needs no version, and a condition no value. */
function readNear(
  shard: LeaderShard,
  { kind }: ShardCommand,
  keys: readonly Uint8Array[],
): ValueRead[] | null {
  const isOver = shard.expiredBy(shard.wallMs);
  let expiresMs = 0;
  const hasExpired: HasExpired = (foundMs, key) => {
    if (isOver(foundMs, key)) return true;
    expiresMs = foundMs;
    return false;
  };
  const values: ValueRead[] = [];
  for (const key of keys) {
    const name = nameOf(key);
    if (shard.locks.isWritten(name)) return null;
    expiresMs = 0;
    const value = kind === 'increment' ? shard.getNear(name, key, hasExpired) : undefined;
    const version = kind === 'increment' ? 0 : shard.versionNear(key, hasExpired);
    if (value === far || version === far) return null;
    values.push({ value, version, expiresMs });
  }
  return values;
}

async function readFar(
  shardNow: () => LeaderShard,
  { kind }: ShardCommand,
  keys: readonly Uint8Array[],
): Promise<readonly ValueRead[]> {
  const keysOnly = kind !== 'increment';
  const request = { keys, span: null, withVersions: keysOnly, keysOnly };
  try {
    return (await trackedRead(shardNow, { ...request, keepMs: limits.transactionTurnMs })).values;
  } catch (error) {
    if (keysOnly || !isThemisError(error, 'THEMIS_VALUE_TOO_LARGE')) throw error;
    // Stands for a value that is too long to read, and so is no counter.
    return [{ value: Buffer.alloc(0), version: 0, expiresMs: 0 }];
  }
}

function decide(
  shard: number,
  command: ShardCommand,
  values: readonly ValueRead[],
): CommandPlan | CommandOutcome {
  if (command.kind === 'increment') {
    const { value, expiresMs } = must(values[0], 'the key was read');
    const planned = planIncrement(command, value, expiresMs || undefined);
    if (typeof planned === 'string') return { kind: planned };
    return { kind: 'plan', operations: [planned.put], sum: planned.sum };
  }
  for (const [at, expected] of command.conditions.entries()) {
    const version = shownVersion(shard, must(values[at], 'each key was read').version);
    if (version !== expected.version) return { kind: 'conflict', at, version };
  }
  return { kind: 'plan', operations: command.operations, sum: 0 };
}

function firstExpiry(values: readonly ValueRead[]): number | undefined {
  let firstMs: number | undefined;
  for (const { expiresMs } of values) {
    if (expiresMs > 0) firstMs = Math.min(firstMs ?? expiresMs, expiresMs);
  }
  return firstMs;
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

function sessionClosed(): ThemisError {
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', 'The session of the command was closed.');
}
