/**
 * Sends commands to the leader of one shard, and finds the outcome of a command whose answer was
 * lost. "Commands" in docs/internals/COMMITS.md has the argument.
 *
 * Invariants: each number of a session is sent once. A command is sent again only when its last
 * send is known to have written nothing, and never will.
 */
import { shownVersion } from '../../../protocols/metadata/index.ts';
import {
  receiptKey,
  TransactionPermits,
  versionLost,
} from '../../../protocols/transaction/index.ts';
import {
  closingError,
  errorCodes,
  harmless,
  isThemisError,
  probe,
  ThemisError,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { type Timers, within } from '../../../runtime/io/index.ts';
import { Runs } from '../../../storage/state/index.ts';
import type { LeaderOutcome, ShardCommand, ShardService } from '../../../store/contract/index.ts';
import { changesIn, commandsIn } from '../../../store/watch/index.ts';
import {
  type BeforeSend,
  type CommandOutcome,
  isAddition,
  loggedSums,
  sumsLost,
  writesOf,
} from '../../../store/writes/index.ts';
import type { ShardLeader } from './shard-leader.ts';

interface SenderOptions {
  readonly timers: Timers;
  readonly leaderWaitMs: number;
  /** The names of a confined client begin with this. */
  readonly owner?: (() => string) | undefined;
}

interface OpenSession {
  readonly id: number;
  /** The number of the newest command that was sent. */
  sent: number;
  /** The highest `committed` among the leader's answers. */
  committed: number;
  /** The highest number in the log, once the session is closed; null if it was evicted. */
  newest: Promise<number | null> | null;
}

interface SessionAtNode {
  readonly node: number;
  readonly opened: Promise<OpenSession>;
  /** The result of `opened`; null before. */
  open: OpenSession | null;
}

interface LostCommand {
  readonly kind: 'lost';
  readonly session: OpenSession;
  readonly sequence: number;
  readonly name: string;
  /** If the command is in the log, it comes after this index. */
  readonly after: number;
  readonly cause: unknown;
}

/** The index and the bytes of a command in the log. */
type LoggedCommand = readonly [index: number, bytes: Uint8Array];

const closed = { kind: 'closed' } as const;
/** The search for a receipt begins with so many entries at the end of the log. */
const firstWindowEntries = 16;

export class CommandSender {
  readonly #leader: ShardLeader;
  readonly #options: SenderOptions;
  /** A burst of commands waits here, as transactions do, and does not overload the leader. */
  readonly #permits = new TransactionPermits();
  #current: SessionAtNode | null = null;

  constructor(leader: ShardLeader, options: SenderOptions) {
    this.#leader = leader;
    this.#options = options;
  }

  /** Null, and every error but THEMIS_OUTCOME_UNKNOWN, mean that nothing was written. */
  async send(command: ShardCommand, sending?: BeforeSend): Promise<CommandOutcome | null> {
    const permitted = this.#permits.acquire();
    if (permitted !== null) await permitted;
    try {
      for (let attempts = 0; attempts < limits.transactionAttemptsMax; attempts++) {
        if (this.#leader.isClosed) throw closingError();
        const answer = await this.#leader.callToEnd((at) => this.#sendTo(at, command, sending));
        const outcome = answer.kind === 'lost' ? await this.#recover(command, answer) : answer;
        if (outcome.kind !== 'written') sending?.refused?.();
        if (outcome.kind !== 'closed') return outcome.kind === 'declined' ? null : outcome;
      }
    } finally {
      this.#permits.release();
    }
    return null;
  }

  async #sendTo(
    service: ShardService,
    command: ShardCommand,
    sending: BeforeSend | undefined,
  ): Promise<LeaderOutcome | LostCommand> {
    const current = this.#sessionAt(service);
    const session = current.open ?? (await current.opened);
    if (session.sent === limits.sessionWritesMax) return this.#drop(current);
    sending?.();
    const sequence = ++session.sent;
    const after = session.committed;
    let refusal: unknown;
    const name = `${this.#options.owner?.() ?? ''}${service.group}-${session.id}-${sequence}`;
    const answer = service.command({ session: session.id, sequence, name }, command);
    answer.catch((error: unknown) => {
      if (isThemisError(error) && errorCodes[error.code].outcome !== 'unknown') refusal = error;
    });
    try {
      const { outcome, committed } = await this.#leader.unlessDeposed(service, answer);
      session.committed = Math.max(session.committed, committed);
      return outcome.kind === 'closed' ? this.#drop(current) : outcome;
    } catch (error) {
      // `unlessDeposed` rejects with THEMIS_NOT_LEADER, too, while the command may still run.
      if (error === refusal) {
        sending?.refused?.();
        // A node that has restarted does not know the session of a confined client.
        if (isThemisError(error, 'THEMIS_SESSION_GAP')) return this.#drop(current);
        throw error;
      }
      this.#drop(current);
      return { kind: 'lost', session, sequence, name, after, cause: error };
    }
  }

  #sessionAt(service: ShardService): SessionAtNode {
    if (this.#current?.node === service.node) return this.#current;
    const answer = this.#leader.unlessDeposed(service, service.openCommands());
    const current: SessionAtNode = {
      node: service.node,
      open: null,
      opened: answer.then(({ session, committed }) => {
        current.open = { id: session, sent: 0, committed, newest: null };
        return current.open;
      }),
    };
    current.opened.catch(() => this.#drop(current));
    this.#current = current;
    return current;
  }

  /** Makes the next command open another session. */
  #drop(session: SessionAtNode): typeof closed {
    if (this.#current === session) this.#current = null;
    return closed;
  }

  /** Resolves with `closed` if the command was not written. Throws THEMIS_OUTCOME_UNKNOWN. */
  async #recover(command: ShardCommand, lost: LostCommand): Promise<LeaderOutcome> {
    if (writesOf(command.steps).length === 0) return closed;
    const { timers, leaderWaitMs } = this.#options;
    // One wait for the next leader, and as long again for its answers.
    const found = within(timers, 2 * leaderWaitMs, this.#outcomeOf(command, lost));
    const outcome = await found.catch(harmless('the caller gets the cause of the lost answer'));
    if (outcome === undefined) throw outcomeUnknown(lost.cause);
    if (isThemisError(outcome)) throw outcome;
    probe(outcome.kind === 'written' ? 'command found in the log' : 'command sent again');
    return outcome;
  }

  /** Resolves with an error if the log has neither the result nor a proof that there is none. */
  async #outcomeOf(command: ShardCommand, lost: LostCommand): Promise<LeaderOutcome | ThemisError> {
    const { session, sequence } = lost;
    session.newest ??= this.#close(session);
    const newest = await session.newest;
    if (newest !== null && newest < sequence) return closed;
    const hasResult = command.wantsVersion || command.steps.some(isAddition);
    if (newest === sequence && !hasResult) return { kind: 'written', sums: [], version: 0 };
    const logged = await findReceipt(this.#leader, lost.name, lost.after);
    // Without the attachment, nothing shows that the command cannot still be logged.
    if (logged === null) return newest === null ? outcomeUnknown(lost.cause) : closed;
    const [index, bytes] = logged;
    const sums = loggedSums(command.steps, [...changesIn(bytes)]);
    if (sums === null) return sumsLost();
    if (!command.wantsVersion) return { kind: 'written', sums, version: 0 };
    try {
      const floor = (await Runs.read((key) => this.#leader.get(key))).floorAt(index);
      return { kind: 'written', sums, version: shownVersion(this.#leader.group, floor + index) };
    } catch (error) {
      return versionLost(error);
    }
  }

  #close({ id }: OpenSession): Promise<number | null> {
    return this.#leader.call(async (service) => {
      try {
        return (await service.attachSession(id)).newest;
      } catch (error) {
        if (!isThemisError(error, 'THEMIS_SESSION_EXPIRED')) throw error;
        // A deposed leader may not know the session yet; the next one is asked then.
        await service.confirm();
        return null;
      }
    });
  }
}

/**
 * The log entry after the index `after` that deletes the receipt of this name. Searches backwards,
 * in growing windows: the entry is near the end of the log, whereas `after` may be compacted.
 */
export async function findReceipt(
  leader: ShardLeader,
  name: string,
  after: number,
): Promise<LoggedCommand | null> {
  const key = receiptKey(name);
  // Confirmed by a majority: the log of a deposed leader may end before the receipt.
  let end = await leader.call((service) => service.confirm());
  for (let entries = firstWindowEntries; end > after; entries *= 2) {
    const start = Math.max(after, end - entries);
    for (let at = start; at < end;) {
      const page = await leader.call((service) => service.history(at, { gte: key, lte: key }));
      for (const logged of commandsIn(page)) return logged;
      if (page.upTo <= at) throw new ThemisError('THEMIS_UNAVAILABLE', 'The log lags behind.');
      at = page.upTo;
    }
    end = start;
  }
  return null;
}

function outcomeUnknown(cause: unknown): ThemisError {
  if (isThemisError(cause, 'THEMIS_OUTCOME_UNKNOWN')) return cause;
  const message =
    'The leader of the shard was lost before it answered; the write may or may not survive. Read ' +
    'it, then write again.';
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, cause);
}
