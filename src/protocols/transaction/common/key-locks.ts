/**
 * A shard's locks for cross-shard transactions: exclusive for written keys, shared for read keys
 * and ranges. They are held from prepare until commit or abort.
 *
 * A lock is released in two steps. Once the transaction's final write is proposed, others may write
 * the keys. Readers of the committed state wait until that write is committed, because other shards
 * may already show the transaction's writes.
 *
 * A write lock in an ordered sublevel makes all writes of that sublevel wait: see ordered-keys.ts.
 *
 * Writes and new locks also wait for earlier claims on their keys, so that no writer starves.
 */

import { assert, type KeyRange, must, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { isInRange, isInSpans, joined, type KeySpan } from './key-span.ts';
import { orderKeyOf, withOrderKeys } from './ordered-keys.ts';
import type { Reads } from './recent-writes.ts';

export interface LockedKeys {
  readonly writes: readonly string[];
  /** Keys and ranges that were read; keys that are also written may be omitted. */
  readonly reads: Reads;
  /** Ticket of the transaction's turn. Default: `noTicket`. */
  readonly ticket?: number | undefined;
  /** See `CommitGrace`. */
  readonly graceMs?: number | undefined;
}

/** All locks of one transaction in this shard. The caller keeps this handle for the release. */
export interface Lock {
  /** Index in the array of held locks; -1 after the release. */
  index: number;
  readonly writes: readonly string[];
  /** In ascending order, without overlap. */
  readonly spans: readonly KeySpan[];
  readonly readNames: ReadonlySet<string>;
  /** Null until the first waiter: a restart may restore 100,000 locks. */
  waiting: (() => void)[] | null;
  /** How much longer than usual the transaction may hold the lock. */
  readonly graceMs: number;
  /** The result of `expectStalls`, for a long transaction. */
  readonly endStalls: (() => void) | null;
}

/** The ticket of a caller without a claim: every claim precedes it. */
const noTicket = Number.MAX_SAFE_INTEGER;
const noSpans: readonly KeySpan[] = [];
const noNames: ReadonlySet<string> = new Set();

/**
 * Invariants:
 * - A held lock is in `#locks` at its `index`.
 * - `#writers`, `#readers` and `#ranges` contain only keys of held locks.
 * - A written key is in no other lock. Parts in an old log may share an order
 *   key, so only `checkInvariants` demands this.
 */
export class KeyLocks {
  /** Called whenever a lock or claim is released. */
  released: () => void = () => undefined;
  /** Called with the change in the number of waiters. */
  blocked: (change: number) => void = () => undefined;
  /** Called for a lock whose commit may stall the event loop; its result, at the release. */
  expectStalls: ((graceMs: number) => () => void) | null = null;
  #locks: Lock[] = [];
  readonly #writers = new Map<string, Lock>();
  /** The number of shared locks on each key. */
  readonly #readers = new Map<string, number>();
  /** Locks with ranges. */
  readonly #ranges = new Set<Lock>();
  /** For keys whose lock was released: the log index of the final write, until it is committed. */
  readonly #ending = new Map<string, number>();
  readonly #claims = new KeyClaims();

  /** While false, writers can skip the lock check. */
  get areHeld(): boolean {
    return this.#locks.length > 0 || !this.#claims.isEmpty;
  }

  /** While true, readers of the committed state can skip the lock check. */
  get isEmpty(): boolean {
    return this.#locks.length === 0 && this.#ending.size === 0;
  }

  get count(): number {
    return this.#locks.length;
  }

  checkInvariants(): void {
    this.#claims.checkInvariants();
    let shared = 0;
    for (const [index, lock] of this.#locks.entries()) {
      assert(lock.index === index, 'a held lock is listed at its index');
      assert(this.#ranges.has(lock) === lock.spans.length > 0, 'locks with ranges are indexed');
      for (const name of lock.writes)
        assert(this.#writers.get(name) === lock, 'a key has one writer');
      shared += lock.readNames.size;
    }
    for (const count of this.#readers.values()) shared -= count;
    assert(shared === 0, 'shared locks are counted');
    for (const lock of this.#ranges) assert(lock.index >= 0, 'a released lock has no range');
    for (const [name, writer] of this.#writers) {
      assert(writer.index >= 0, 'a released lock has no key');
      if (this.#ranges.size === 0 && !this.#readers.has(name)) continue;
      const isRead = this.#locks.some((lock) => lock !== writer && hasRead(lock, name));
      // No value lies at an order key, so a range may cover it.
      const isAllowed = !isRead || writer.writes.some((written) => orderKeyOf(written) === name);
      assert(isAllowed, 'a written key has no shared lock of another transaction');
    }
  }

  /** Locks keys for a transaction, or returns null when one of them is locked by another. */
  take(keys: LockedKeys): Lock | null {
    return this.mayTake(keys) ? this.restore(keys) : null;
  }

  /** False while another transaction has locked one of the keys. */
  mayTake({ writes, reads, ticket = noTicket }: LockedKeys): boolean {
    if (!this.areHeld) return true;
    for (const name of writes) if (!this.isWritable(name, ticket)) return false;
    if (!this.isReadable(reads)) return false;
    // Shared locks that overlap in time would starve a waiting writer.
    return this.#claims.isEmpty || this.#claims.before(reads, ticket).size === 0;
  }

  /** Joins the queues of these keys, until `leave` is called. */
  claim(keys: Reads): Claim {
    return this.#claims.add(keys);
  }

  leave(claim: Claim): void {
    if (this.#claims.remove(claim)) this.released();
  }

  /** Takes locks without a conflict check, as an earlier leader held them. */
  restore({ writes: written, reads, graceMs: wantedMs = 0 }: LockedKeys): Lock {
    const writes = withOrderKeys(written);
    const spans = reads.spans.length === 0 ? noSpans : joined(reads.spans);
    const [firstRead] = reads.keys;
    const readNames = firstRead === undefined ? noNames : new Set(reads.keys);
    const graceMs = Math.min(wantedMs, limits.commitGraceMsMax);
    const isLong = graceMs > 0 || writes.length + readNames.size >= limits.longWriteOperations;
    const endStalls = (isLong && this.expectStalls?.(graceMs)) || null;
    const index = this.#locks.length;
    const lock: Lock = { index, writes, readNames, spans, waiting: null, graceMs, endStalls };
    this.#locks.push(lock);
    for (const name of writes) this.#writers.set(name, lock);
    for (const name of lock.readNames) this.#readers.set(name, (this.#readers.get(name) ?? 0) + 1);
    if (lock.spans.length > 0) this.#ranges.add(lock);
    return lock;
  }

  /** `endsAt`: log index of the transaction's write of the keys; null if it wrote nothing. */
  release(lock: Lock, endsAt: number | null): void {
    if (lock.index < 0) return;
    assert(this.#locks[lock.index] === lock, 'a held lock is listed at its index');
    const last = this.#locks.pop() as Lock;
    if (last !== lock) this.#locks[lock.index] = last;
    last.index = lock.index;
    lock.index = -1;
    for (const name of lock.writes) {
      this.#writers.delete(name);
      if (endsAt !== null) this.#ending.set(name, endsAt);
    }
    for (const name of lock.readNames) {
      const others = must(this.#readers.get(name), 'a read lock is counted') - 1;
      if (others === 0) this.#readers.delete(name);
      else this.#readers.set(name, others);
    }
    if (lock.spans.length > 0) this.#ranges.delete(lock);
    const locked = this.#writers.size + this.#readers.size + this.#ranges.size;
    assert(this.#locks.length > 0 || locked === 0, 'no key stays locked without a transaction');
    lock.endStalls?.();
    if (lock.waiting !== null) for (const resolve of lock.waiting) resolve();
    this.released();
  }

  /** Call when the write at `endsAt` is committed: readers of its keys no longer wait. */
  ended({ writes, index }: Lock, endsAt: number): void {
    assert(index < 0, 'a lock is released before its final write is committed');
    for (const name of writes) if (this.#ending.get(name) === endsAt) this.#ending.delete(name);
  }

  /** Drops all locks when this replica loses leadership. */
  reset(): void {
    const locks = this.#locks;
    this.#locks = [];
    for (const lock of locks) {
      lock.index = -1;
      lock.endStalls?.();
    }
    this.#writers.clear();
    this.#readers.clear();
    this.#ranges.clear();
    this.#ending.clear();
    this.#claims.clear();
    for (const { waiting } of locks) for (const resolve of waiting ?? []) resolve();
  }

  /** False while a write of the key has to wait. */
  isWritable(name: string, ticket = noTicket): boolean {
    if (this.#writers.has(name) || this.#readers.has(name)) return false;
    for (const { spans } of this.#ranges) if (isInSpans(name, spans)) return false;
    if (this.#claims.isClaimed(name, ticket)) return false;
    const orderKey = orderKeyOf(name);
    if (orderKey === null) return true;
    return !this.#writers.has(orderKey) && !this.#claims.isClaimed(orderKey, ticket);
  }

  /** True while a transaction holds a write lock on the key. */
  isWritten(name: string): boolean {
    return this.#writers.has(name);
  }

  /** False while a transaction holds a write lock on one of these keys or ranges. */
  isReadable({ keys, spans }: Reads): boolean {
    if (this.#writers.size === 0) return true;
    for (const name of keys) if (this.#writers.has(name)) return false;
    if (spans.length === 0) return true;
    const disjoint = joined(spans);
    for (const name of this.#writers.keys()) if (isInSpans(name, disjoint)) return false;
    return true;
  }

  /** Resolves when the current write locks on these keys are released. */
  async whenReleased(names: Iterable<string>): Promise<void> {
    const locks = new Set<Lock>();
    for (const name of names) this.#addWriter(locks, name);
    if (locks.size > 0) await this.#waitFor(locks);
  }

  /** Resolves when the currently conflicting locks and claims are gone; null if there are none. */
  whenFree({ writes: written, reads, ticket = noTicket }: LockedKeys): Promise<void> | null {
    if (!this.areHeld) return null;
    const writes = withOrderKeys(written);
    const all = { keys: [...writes, ...reads.keys], spans: reads.spans };
    const blockers = [...this.#conflicting(writes, reads), ...this.#claims.before(all, ticket)];
    return blockers.length === 0 ? null : this.#waitFor(blockers);
  }

  #conflicting(writes: readonly string[], reads: Reads): Set<Lock> {
    const { keys, spans } = reads;
    const locks = new Set<Lock>();
    const isRead = this.#ranges.size > 0 || writes.some((name) => this.#readers.has(name));
    if (spans.length === 0 && !isRead) {
      for (const name of writes) this.#addWriter(locks, name);
      for (const name of keys) this.#addWriter(locks, name);
      return locks;
    }
    const disjoint = joined(spans);
    for (const lock of this.#locks) {
      const isBlocking =
        writes.some((name) => this.#writers.get(name) === lock || hasRead(lock, name)) ||
        Array.from(keys).some((name) => this.#writers.get(name) === lock) ||
        lock.writes.some((name) => isInSpans(name, disjoint));
      if (isBlocking) locks.add(lock);
    }
    return locks;
  }

  /** The write-locked keys in a range. */
  writesIn(range: KeyRange): string[] {
    return [...this.#writers.keys()].filter((name) => isInRange(name, range));
  }

  /** How many reads and transactions wait for a transaction. */
  waitingFor(lock: Lock): number {
    return lock.index < 0 ? 0 : (lock.waiting?.length ?? 0);
  }

  /** Index up to which the log has to be committed before the keys can be read; 0 for any. */
  endOf(names: Iterable<string>): number {
    let end = 0;
    if (this.#ending.size === 0) return end;
    for (const name of names) end = Math.max(end, this.#ending.get(name) ?? 0);
    return end;
  }

  #addWriter(locks: Set<Lock>, name: string): void {
    const lock = this.#writers.get(name);
    if (lock !== undefined) locks.add(lock);
  }

  async #waitFor(locks: Iterable<Pick<Lock, 'waiting'>>): Promise<void> {
    const all = Array.from(locks, (lock) => {
      lock.waiting ??= [];
      const { waiting } = lock;
      return new Promise<void>((resolve) => waiting.push(resolve));
    });
    this.blocked(1);
    await Promise.all(all);
    this.blocked(-1);
  }
}

function hasRead({ readNames, spans }: Lock, name: string): boolean {
  return readNames.has(name) || isInSpans(name, spans);
}

/** The conflict of a transaction that cannot get its locks, or has lost them. */
export function keysLocked(): ThemisError {
  const message = 'Another transaction has locked a key; this one has to run again.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message);
}

/**
 * A position in the first-come, first-served queues of some keys. A write that waits for a lock has
 * a claim, and so has a transaction with a turn. Writers with a later ticket, or none, wait for it.
 */
export interface Claim {
  /** Position in the order of all claims, from 1. */
  readonly ticket: number;
  readonly names: readonly string[];
  /** In ascending order, without overlap. */
  readonly spans: readonly KeySpan[];
  /** Callbacks that run when the claim is removed. */
  readonly waiting: (() => void)[];
}

/** Invariant: `#byName` and `#ranges` index exactly the claims in `#all`. */
class KeyClaims {
  readonly #all = new Set<Claim>();
  /** The claims on each key, in ticket order. */
  readonly #byName = new Map<string, Set<Claim>>();
  readonly #ranges = new Set<Claim>();
  #lastTicket = 0;

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  add({ keys, spans }: Reads): Claim {
    const ticket = ++this.#lastTicket;
    const claim: Claim = { ticket, names: [...keys], spans: joined(spans), waiting: [] };
    this.#all.add(claim);
    for (const name of claim.names) {
      this.#byName.set(name, (this.#byName.get(name) ?? new Set()).add(claim));
    }
    if (spans.length > 0) this.#ranges.add(claim);
    return claim;
  }

  /** Returns false if the claim was already removed. */
  remove(claim: Claim): boolean {
    if (!this.#all.delete(claim)) return false;
    for (const name of claim.names) {
      const claims = this.#byName.get(name);
      claims?.delete(claim);
      if (claims?.size === 0) this.#byName.delete(name);
    }
    this.#ranges.delete(claim);
    const indexed = this.#byName.size + this.#ranges.size;
    assert(this.#all.size > 0 || indexed === 0, 'no key stays claimed without a claim');
    for (const resolve of claim.waiting) resolve();
    return true;
  }

  clear(): void {
    for (const claim of this.#all) this.remove(claim);
  }

  checkInvariants(): void {
    for (const claim of this.#all) {
      assert(this.#ranges.has(claim) === claim.spans.length > 0, 'claims of ranges are indexed');
      for (const name of claim.names) {
        assert(this.#byName.get(name)?.has(claim) === true, 'claimed keys are indexed');
      }
    }
    for (const claim of this.#ranges) assert(this.#all.has(claim), 'a removed claim has no range');
    for (const claims of this.#byName.values()) {
      let ticket = 0;
      for (const claim of claims) {
        assert(this.#all.has(claim), 'a removed claim has no key');
        assert(claim.ticket > ticket, 'the claims of a key are in ticket order');
        ticket = claim.ticket;
      }
    }
  }

  /** Whether a claim with an earlier ticket has the key. */
  isClaimed(name: string, ticket: number): boolean {
    if (this.#all.size === 0) return false;
    const [first] = this.#byName.get(name) ?? [];
    if (first !== undefined && first.ticket < ticket) return true;
    for (const claim of this.#ranges) {
      if (claim.ticket < ticket && isInSpans(name, claim.spans)) return true;
    }
    return false;
  }

  /** Earlier claims on `keys` or on keys in `spans`; from each key's queue only the latest. */
  before({ keys, spans }: Reads, ticket: number): Set<Claim> {
    const found = new Set<Claim>();
    if (this.#all.size === 0) return found;
    const disjoint = joined(spans);
    const inSpans = spans.length === 0 ? [] : [...this.#byName.keys()];
    for (const name of [...keys, ...inSpans.filter((one) => isInSpans(one, disjoint))]) {
      const last = [...(this.#byName.get(name) ?? [])].findLast((one) => one.ticket < ticket);
      if (last !== undefined) found.add(last);
      for (const claim of this.#ranges) {
        if (claim.ticket < ticket && isInSpans(name, claim.spans)) found.add(claim);
      }
    }
    return found;
  }
}
