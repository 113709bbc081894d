/**
 * Deduplicates the writes of sessions at a leader, before they are proposed. A write that the log
 * has is acknowledged when it is committed; one that does not follow the session's newest write is
 * refused.
 *
 * A session attaches before it writes here. Its position is read from the committed entries once
 * none of its writes is pending. So neither a refused write nor a late one from an earlier
 * connection is mistaken for written, or written twice.
 *
 * Invariant: a write is proposed only if it directly follows the newest accepted write of an open
 * session.
 */

import type { WriteSessionTable } from '../../../protocols/consensus/index.ts';
import { harmless, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { SessionWrite } from '../../../store/contract/index.ts';

interface Attached {
  /** The sequence number of the newest accepted write. */
  sequence: number;
  /** The outcome of that write. */
  written: Promise<void>;
  /** False after a refusal, and while the session attaches. */
  isOpen: boolean;
}

export class WriteSessions {
  /** The session table as of the committed entries. */
  readonly #table: Pick<WriteSessionTable, 'get'>;
  readonly #attached = new Map<number, Attached>();

  constructor(table: Pick<WriteSessionTable, 'get'>) {
    this.#table = table;
  }

  /** Proposes a write unless the log has it. Throws if it is refused. */
  write({ client, sequence, after }: SessionWrite, propose: () => Promise<void>): Promise<void> {
    const attached = this.#attached.get(client);
    if (this.#table.get(client) === undefined) throw expired(client);
    if (attached?.isOpen !== true) throw gap(client, sequence);
    if (sequence <= attached.sequence) return attached.written;
    if (after !== attached.sequence) throw gap(client, sequence);
    const written = propose();
    attached.sequence = sequence;
    attached.written = written;
    return written;
  }

  /** `decided` resolves when everything that was proposed up to its call is committed. */
  async attach(client: number, decided: () => Promise<void>): Promise<number> {
    const before = this.#attached.get(client);
    const attached = { sequence: 0, written: before?.written ?? Promise.resolve(), isOpen: false };
    this.#attached.set(client, attached);
    await attached.written.catch(harmless('the writer gets the error'));
    await decided();
    const session = this.#table.get(client);
    if (session === undefined) {
      this.#attached.delete(client);
      throw expired(client);
    }
    if (this.#attached.get(client) !== attached) throw gap(client, session.sequence);
    attached.sequence = session.sequence;
    attached.written = Promise.resolve();
    attached.isOpen = true;
    this.#prune();
    return session.sequence;
  }

  /** Closes one session or all, after an accepted write was rejected or leadership was lost. */
  refused(session?: number): void {
    const all = session === undefined ? this.#attached.values() : [this.#attached.get(session)];
    for (const attached of all) if (attached !== undefined) attached.isOpen = false;
  }

  /** Removes evicted sessions. */
  #prune(): void {
    if (this.#attached.size <= limits.sessionsMax) return;
    for (const client of this.#attached.keys()) {
      if (this.#table.get(client) === undefined) this.#attached.delete(client);
    }
  }
}

function gap(client: number, sequence: number): ThemisError {
  const message = `Write ${sequence} of session ${client} does not follow the one before it here.`;
  return new ThemisError('THEMIS_SESSION_GAP', `${message} Attach the session, and send it again.`);
}

function expired(client: number): ThemisError {
  return new ThemisError(
    'THEMIS_SESSION_EXPIRED',
    `Session ${client} is not open: it was not used for long, and others took its place. Writes ` +
      'without an answer may or may not have happened; read them, and open a new session.',
  );
}
