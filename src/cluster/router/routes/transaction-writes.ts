/**
 * Commits of transactions at the leader of a shard. A commit holds only for the log that its reads
 * were checked against, so it is never sent again. When its leader is lost, the commit's sequence
 * number at the next leader shows whether it was written.
 */

import type { WriteCheck } from '../../../protocols/transaction/index.ts';
import { assert, errorCodes, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { ShardLeader } from './shard-leader.ts';

/**
 * The commits of one ballot. Each ballot has its own session, so the highest number that the next
 * leader has is final.
 */
interface CommitWriteSession {
  readonly ballot: number;
  readonly opened: Promise<number>;
  /** The result of `opened`; null before. */
  client: number | null;
  /** Number of the newest commit that was proposed. */
  newest: number;
  /** Number of the newest commit that is in the log, once the ballot is over. */
  written: Promise<number> | null;
  /** The number of transaction names that were derived from the session. */
  names: number;
}

/** Invariant: a commit is proposed once, with the next number of its ballot's session. */
export class TransactionWrites {
  readonly #leader: ShardLeader;
  readonly #owner: (() => string) | undefined;
  #session: CommitWriteSession | null = null;

  /** `owner`: see RouteDeps. */
  constructor(leader: ShardLeader, owner?: () => string) {
    this.#owner = owner;
    this.#leader = leader;
  }

  /**
   * A unique name, because a session's number is never reused. The session of any ballot will do.
   */
  newName(ballot: number): Promise<string> | string {
    const session = this.#session ?? this.#sessionOf(ballot);
    const owner = this.#owner?.() ?? '';
    const nameOf = (client: number) => `${owner}${this.#leader.group}-${client}-${++session.names}`;
    return session.client === null ? session.opened.then(nameOf) : nameOf(session.client);
  }

  /**
   * Calls `propose` at the leader of this ballot, with a number for the write. Rejects with
   * THEMIS_NOT_LEADER when nothing was written because the leader is another one.
   */
  async write(
    ballot: number,
    check: WriteCheck,
    propose: (check: WriteCheck) => Promise<void>,
  ): Promise<void> {
    const session = this.#sessionOf(ballot);
    const client = session.client ?? (await session.opened);
    let sequence = 0;
    const number = () => {
      assert(sequence === 0, 'a commit is proposed once');
      sequence = ++session.newest;
      return { client, sequence };
    };
    try {
      await propose({ ...check, number, session: client });
    } catch (error) {
      const isOpen = isThemisError(error) && errorCodes[error.code].outcome === 'unknown';
      if (sequence === 0 || !isOpen) throw error;
      if (!(await this.#isWritten(session, client, sequence, error))) throw notWritten(error);
    }
  }

  async #isWritten(
    session: CommitWriteSession,
    client: number,
    sequence: number,
    error: unknown,
  ): Promise<boolean> {
    session.written ??= this.#leader
      .call((service) => service.attachSession(client))
      .then(({ newest }) => newest);
    try {
      return (await session.written) >= sequence;
    } catch {
      throw error;
    }
  }

  /**
   * When opening fails, the waiting commits get the error and the next commit opens another
   * session.
   */
  #sessionOf(ballot: number): CommitWriteSession {
    const known = this.#session;
    if (known?.ballot === ballot && known.newest < limits.sessionWritesMax) return known;
    const opened = this.#leader.call((service) => service.attachSession(null));
    const session: CommitWriteSession = {
      ballot,
      opened: opened.then(({ client }) => {
        session.client = client;
        return client;
      }),
      client: null,
      newest: 0,
      written: null,
      names: 0,
    };
    this.#session = session;
    session.opened.catch(() => {
      if (this.#session === session) this.#session = null;
    });
    return session;
  }
}

export function notWritten(cause: unknown): ThemisError {
  const message = 'The leader was lost before the transaction was committed; nothing was written.';
  return new ThemisError('THEMIS_NOT_LEADER', message, cause);
}
