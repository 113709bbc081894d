/**
 * Writes that wait for locked keys, out of the way of all others. Each claims its keys, so later
 * writes of these keys follow it.
 *
 * The log takes the writes of a session in their order, so later ones of the same session wait
 * here, too. After `limits.lockedSessionMs` all of them are refused: the router then sends the one
 * with the locked key apart from its session.
 */

import { type Claim, type KeyLocks, nameOf } from '../../protocols/transaction/index.js';
import { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { TimerHandle, Timers } from '../../runtime/io/index.js';
import type { WriteOperation } from '../contract/index.js';
import type { WaitingWrite } from './writer-queue.js';

export interface ParkedWritesDeps {
  readonly locks: KeyLocks;
  readonly timers: Timers;
  /** Called when the first parked write of a session has waited too long. */
  readonly overdue: (session: number) => void;
}

interface ParkedWrite {
  readonly write: WaitingWrite;
  readonly claim: Claim;
}

interface ParkedSession {
  count: number;
  readonly timer: TimerHandle;
}

export class ParkedWrites {
  readonly #deps: ParkedWritesDeps;
  /** In the order of their calls. */
  readonly #writes = new Set<ParkedWrite>();
  readonly #sessions = new Map<number, ParkedSession>();
  #ordered = 0;

  constructor(deps: ParkedWritesDeps) {
    this.#deps = deps;
  }

  get size(): number {
    return this.#writes.size;
  }

  /** See NewWrite. Only turns hold these up, or locks for a limited time. */
  get hasOrdered(): boolean {
    return this.#ordered > 0;
  }

  /** Whether a write that is not here yet has to wait here. */
  mustWait(operations: readonly WriteOperation[], session?: number, ticket?: number): boolean {
    const { locks } = this.#deps;
    if (!locks.areHeld) return false;
    if (session !== undefined && this.#sessions.has(session)) return true;
    return operations.some(({ key }) => !locks.isWritable(nameOf(key), ticket));
  }

  add(write: WaitingWrite): void {
    const { locks, timers, overdue } = this.#deps;
    const keys = write.operations?.map(({ key }) => nameOf(key)) ?? [];
    this.#writes.add({ write, claim: locks.claim({ keys, spans: [] }) });
    if (write.isOrdered) this.#ordered++;
    const { session } = write;
    if (session === undefined) return;
    const known = this.#sessions.get(session) ?? {
      count: 0,
      timer: timers.after(limits.lockedSessionMs, () => overdue(session)),
    };
    known.count++;
    this.#sessions.set(session, known);
  }

  /** Offers the writes that may go on, in order, until `take` returns false: then so does this. */
  offer(take: (write: WaitingWrite) => boolean): boolean {
    const { locks } = this.#deps;
    const stuck = new Set<number | undefined>();
    for (const parked of this.#writes) {
      const { write, claim } = parked;
      if (stuck.has(write.session)) continue;
      const ticket = write.ticket ?? claim.ticket;
      if (claim.names.every((name) => locks.isWritable(name, ticket))) {
        if (!take(write)) return false;
        this.#remove(parked);
      } else if (write.session !== undefined) stuck.add(write.session);
    }
    return true;
  }

  /** Removes the writes of a session, or all of them, and returns them in order. */
  clear(session?: number): WaitingWrite[] {
    const all = [...this.#writes];
    const removed = all.filter(({ write }) => session === undefined || write.session === session);
    for (const parked of removed) this.#remove(parked);
    return removed.map(({ write }) => write);
  }

  #remove(parked: ParkedWrite): void {
    this.#writes.delete(parked);
    if (parked.write.isOrdered) this.#ordered--;
    this.#deps.locks.leave(parked.claim);
    const { session } = parked.write;
    const known = session === undefined ? undefined : this.#sessions.get(session);
    if (session === undefined || known === undefined || --known.count > 0) return;
    known.timer.cancel();
    this.#sessions.delete(session);
  }
}

/** Routers that do not know the hint attach their session again, and repeat the writes. */
export function sessionHeldUp(isLocked: boolean): ThemisError {
  const message = 'A write of the session waits for a locked key; attach it, and send it again.';
  return new ThemisError('THEMIS_SESSION_GAP', message, undefined, isLocked ? { isLocked } : {});
}
