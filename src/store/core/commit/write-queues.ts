/** The places where the committer keeps unsettled writes; committer.ts describes their order. */

import type { WriteNumber } from '../../../protocols/consensus/index.ts';
import { type Claim, type KeyLocks, nameOf } from '../../../protocols/transaction/index.ts';
import { assert, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle, Timers } from '../../../runtime/io/index.ts';
import type { WriteOperation, WriteSize } from '../../writes/index.ts';

export type Resolve = () => void;
export type Reject = (error: unknown) => void;

/**
 * The callbacks of proposed, unsettled writes by log index, in two circular arrays.
 *
 * Invariant: indexes are added in increasing order, and settle in that order.
 */
export class OpenProposals {
  #mask = 1023;
  #resolve: (Resolve | undefined)[] = new Array(1024);
  #reject: (Reject | undefined)[] = new Array(1024);
  #first: number;
  #next: number;

  constructor(nextIndex: number) {
    this.#first = nextIndex;
    this.#next = nextIndex;
  }

  get size(): number {
    return this.#next - this.#first;
  }

  /** Indexes may have gaps: entries of other kinds or other leaders have no waiting writer. */
  add(index: number, resolve: Resolve, reject: Reject): void {
    if (index !== this.#next) this.#skipTo(index);
    if (this.size > this.#mask) this.#grow();
    const at = this.#next++ % (this.#mask + 1);
    this.#resolve[at] = resolve;
    this.#reject[at] = reject;
  }

  resolveUpTo(index: number): void {
    while (this.#first <= index && this.#first < this.#next) {
      const at = this.#first++ % (this.#mask + 1);
      const resolve = this.#resolve[at];
      this.#resolve[at] = undefined;
      this.#reject[at] = undefined;
      resolve?.();
    }
  }

  rejectAll(errorOf: (index: number) => unknown): void {
    while (this.#first < this.#next) {
      const index = this.#first++;
      const at = index % (this.#mask + 1);
      const reject = this.#reject[at];
      this.#resolve[at] = undefined;
      this.#reject[at] = undefined;
      reject?.(errorOf(index));
    }
  }

  #skipTo(index: number): void {
    if (this.size <= 0) {
      this.#first = index;
      this.#next = index;
    }
    assert(index >= this.#next, 'open proposals have increasing indexes');
    for (; this.#next < index; this.#next++) if (this.size > this.#mask) this.#grow();
  }

  #grow(): void {
    const size = (this.#mask + 1) * 2;
    const resolve: (Resolve | undefined)[] = new Array(size);
    const reject: (Reject | undefined)[] = new Array(size);
    for (let index = this.#first; index < this.#next; index++) {
      resolve[index % size] = this.#resolve[index % (this.#mask + 1)];
      reject[index % size] = this.#reject[index % (this.#mask + 1)];
    }
    this.#mask = size - 1;
    this.#resolve = resolve;
    this.#reject = reject;
  }
}

/**
 * Builds the operations of a command for the index that it gets. It may be called more than once
 * and returns the same number of bytes each time. An error that it throws rejects the write.
 */
export type OperationsAt = (index: number) => readonly WriteOperation[];

export interface NewWrite extends WriteSize {
  readonly operationsAt: OperationsAt;
  /** The write waits until the keys of these operations are unlocked. Null: it ignores locks. */
  readonly operations: readonly WriteOperation[] | null;
  /** Called after `operationsAt`. */
  readonly numberOf: () => WriteNumber | undefined;
  /** The session whose writes must stay in order. */
  readonly session?: number | undefined;
  /** A later `writeAt` must not overtake this write, even while its keys are locked. */
  readonly isOrdered?: true;
  /** See WriteCheck. */
  readonly ticket?: number | undefined;
}

export interface WaitingWrite extends NewWrite {
  readonly resolve: Resolve;
  readonly reject: Reject;
}

/** Writers that wait for room in the ring, in order. */
export class WriterQueue {
  #writers: WaitingWrite[] = [];
  /** Index of the first writer that was not shifted. */
  #head = 0;
  /** A field instead of a getter, because every write reads it. */
  isEmpty = true;

  get size(): number {
    return this.#writers.length - this.#head;
  }

  get first(): WaitingWrite | undefined {
    return this.#writers[this.#head];
  }

  add(write: WaitingWrite): void {
    this.#writers.push(write);
    this.isEmpty = false;
  }

  /** Removes the first writer, in amortized constant time. */
  shift(): void {
    this.#head++;
    this.isEmpty = this.size === 0;
    if (this.#head * 2 < this.#writers.length) return;
    this.#writers.splice(0, this.#head);
    this.#head = 0;
  }

  /** Removes the writers of a session, or all of them, and returns them in order. */
  clear(session?: number): WaitingWrite[] {
    const waiting = this.#writers.slice(this.#head);
    const isRemoved = (write: WaitingWrite) => session === undefined || write.session === session;
    this.#writers = waiting.filter((write) => !isRemoved(write));
    this.#head = 0;
    this.isEmpty = this.size === 0;
    return waiting.filter(isRemoved);
  }
}

/**
 * Writes with a TTL that wait for the expiry sweeper, and the writes that must follow them: writes
 * of the same keys or sessions, a `writeAt`, and everything after a `writeAt`. Other writes pass.
 */
export class HeldWrites {
  readonly #holdsExpiring: () => boolean;
  /** In the order of their calls. */
  #writes: WaitingWrite[] = [];
  readonly #names = new Set<string>();
  readonly #sessions = new Set<number>();
  #holdsAll = false;

  constructor(holdsExpiring: () => boolean) {
    this.#holdsExpiring = holdsExpiring;
  }

  get size(): number {
    return this.#writes.length;
  }

  /** Whether a new write must be held. The operations of a `writeAt` are null. */
  mustWait(operations: readonly WriteOperation[] | null, session?: number): boolean {
    if (this.#holdsExpiring() && operations?.some(hasTtl) === true) return true;
    if (this.#writes.length === 0) return false;
    if (operations === null || this.#holdsAll) return true;
    if (session !== undefined && this.#sessions.has(session)) return true;
    return operations.some(({ key }) => this.#names.has(nameOf(key)));
  }

  add(write: WaitingWrite): void {
    this.#writes.push(write);
    if (write.session !== undefined) this.#sessions.add(write.session);
    if (write.operations === null) this.#holdsAll = true;
    else for (const { key } of write.operations) this.#names.add(nameOf(key));
  }

  /** Removes and returns all writes once the sweeper admits them. */
  release(): WaitingWrite[] {
    return this.#writes.length === 0 || this.#holdsExpiring() ? [] : this.clear();
  }

  /** Removes the writes of a session, or all of them, and returns them in order. */
  clear(session?: number): WaitingWrite[] {
    const writes = this.#writes;
    const isRemoved = (write: WaitingWrite) => session === undefined || write.session === session;
    this.#writes = [];
    this.#names.clear();
    this.#sessions.clear();
    this.#holdsAll = false;
    for (const write of writes) if (!isRemoved(write)) this.add(write);
    return writes.filter(isRemoved);
  }
}

function hasTtl({ type, expiresMs }: WriteOperation): boolean {
  return type !== 'del' && expiresMs !== undefined;
}

interface ParkedWrite {
  readonly write: WaitingWrite;
  readonly claim: Claim;
}

interface ParkedWriteSession {
  count: number;
  readonly timer: TimerHandle;
}

/**
 * Writes that wait for locked keys, without blocking writes of other keys. Each one claims its
 * keys, so that later writes of these keys queue behind it.
 *
 * The writes of a session must reach the log in order, so its later writes wait here too. After
 * `limits.lockedSessionMs` they are all refused, and the router resends the write of the locked key
 * outside its session.
 *
 * Invariants: each parked write holds one claim; a session has a timer exactly while it has a
 * parked write.
 */
export class ParkedWrites {
  readonly #locks: KeyLocks;
  readonly #timers: Timers;
  readonly #overdue: (session: number) => void;
  /** In the order of their calls. */
  readonly #writes = new Set<ParkedWrite>();
  readonly #sessions = new Map<number, ParkedWriteSession>();
  #ordered = 0;

  /** `overdue` is called when the first parked write of a session has waited too long. */
  constructor(locks: KeyLocks, timers: Timers, overdue: (session: number) => void) {
    this.#locks = locks;
    this.#timers = timers;
    this.#overdue = overdue;
  }

  get size(): number {
    return this.#writes.size;
  }

  /**
   * Whether a write with `isOrdered` is parked. It waits for a claim, or for a lock with a timeout.
   */
  get hasOrdered(): boolean {
    return this.#ordered > 0;
  }

  /** Whether a new write must be parked: a key is locked, or its session has a parked write. */
  mustWait(operations: readonly WriteOperation[], session?: number, ticket?: number): boolean {
    if (!this.#locks.areHeld) return false;
    if (session !== undefined && this.#sessions.has(session)) return true;
    return operations.some(({ key }) => !this.#locks.isWritable(nameOf(key), ticket));
  }

  add(write: WaitingWrite): void {
    const keys = write.operations?.map(({ key }) => nameOf(key)) ?? [];
    this.#writes.add({ write, claim: this.#locks.claim({ keys, spans: [] }) });
    if (write.isOrdered) this.#ordered++;
    const { session } = write;
    if (session === undefined) return;
    const known = this.#sessions.getOrInsertComputed(session, () => ({
      count: 0,
      timer: this.#timers.after(limits.lockedSessionMs, () => this.#overdue(session)),
    }));
    known.count++;
  }

  /** Passes the unblocked writes to `take`, in order. Stops and returns false when `take` does. */
  offer(take: (write: WaitingWrite) => boolean): boolean {
    const stuck = new Set<number | undefined>();
    for (const parked of this.#writes) {
      const { write, claim } = parked;
      if (stuck.has(write.session)) continue;
      // A former leader may have given the ticket, and no write must wait for its own claim.
      const ticket = Math.min(write.ticket ?? claim.ticket, claim.ticket);
      if (claim.names.every((name) => this.#locks.isWritable(name, ticket))) {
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

  checkInvariants(): void {
    let [ordered, inSessions] = [0, 0];
    for (const { write } of this.#writes) {
      if (write.isOrdered) ordered++;
      if (write.session !== undefined) inSessions++;
    }
    for (const { count } of this.#sessions.values()) {
      assert(count > 0, 'only a session with a parked write has a timer');
      inSessions -= count;
    }
    assert(ordered === this.#ordered && inSessions === 0, 'parked writes are counted');
    assert(this.size === 0 || this.#locks.areHeld, 'a parked write has a claim');
  }

  #remove(parked: ParkedWrite): void {
    this.#writes.delete(parked);
    if (parked.write.isOrdered) this.#ordered--;
    this.#locks.leave(parked.claim);
    const { session } = parked.write;
    const known = session === undefined ? undefined : this.#sessions.get(session);
    if (session === undefined || known === undefined || --known.count > 0) return;
    known.timer.cancel();
    this.#sessions.delete(session);
  }
}

export function sessionHeldUp(isLocked: boolean): ThemisError {
  const message = 'A write of the session waits for a locked key; attach it, and send it again.';
  return new ThemisError('THEMIS_SESSION_GAP', message, undefined, isLocked ? { isLocked } : {});
}
