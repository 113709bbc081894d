/**
 * A first-in-first-out table of latches on keys and ranges, after CockroachDB's latch manager. A
 * call acquires its latch synchronously, and proceeds when the earlier latches that it conflicts
 * with are released.
 *
 * Invariants:
 * - A latch waits only for earlier latches, and covers all its keys at once: there is no deadlock.
 * - The write of a commit passes every latch that may itself be waiting for a commit.
 * - A latch stays in the table until it was granted, even if its call fails before. So a write
 *   that waits for the newest write of a key has waited for all earlier ones.
 */

import { isInRange, keyOf, nameOf } from '../../protocols/transaction/index.ts';
import {
  assert,
  compareBytes,
  Deferred,
  type KeyRange,
  ShortLivedMap,
  ShortLivedSet,
  type ThemisError,
} from '../../runtime/base/index.ts';
import type { TimerHandle } from '../../runtime/io/index.ts';
import { hashBytes } from '../../storage/state/index.ts';

/**
 *   read         a read in a cluster, until it has its version
 *   watch        the start of a watch at one shard, until it has its version
 *   write        a write or clear, until the log or session has it
 *   checked      the write of a transaction's commit, until the log has it
 *   conditional  a conditional write, until it has ended
 *   moved        a write that a split shard has returned; it precedes all queued writes
 *   clear        a clear, until it has ended
 *   commit       the commit of a transaction, until it has ended
 *   retry        a transaction that a clear has refused, until it has run again
 *   archive      the lag of an archive that writes must not outrun, until it has caught up
 */
export type LatchMode =
  | 'read'
  | 'watch'
  | 'write'
  | 'checked'
  | 'conditional'
  | 'moved'
  | 'clear'
  | 'commit'
  | 'retry'
  | 'archive';

const beforeWrite: readonly LatchMode[] = [
  'read',
  'watch',
  'write',
  'checked',
  'conditional',
  'moved',
  'archive',
];

/** The modes that each mode waits for. */
const waitsFor: Readonly<Record<LatchMode, readonly LatchMode[]>> = {
  read: [],
  watch: [],
  write: beforeWrite,
  checked: ['write', 'checked', 'archive'],
  conditional: [...beforeWrite, 'clear'],
  moved: ['moved'],
  clear: ['retry', 'conditional'],
  commit: [],
  retry: ['clear'],
  archive: [],
};

/** Keys, a range, or a test such as "lies in this shard". A test overlaps every range. */
export type LatchScope = readonly Uint8Array[] | KeyRange | ((key: Uint8Array) => boolean);

/** Called when a latch gets its first waiter. The timer is cancelled when the waiters proceed. */
export type StartDeadline = (latch: Latch) => TimerHandle;

/** A latch in the queue of one key. */
interface KeyLink {
  readonly name: string;
  readonly bucket: number;
  readonly latch: Latch;
  older: KeyLink | null;
  newer: KeyLink | null;
}

interface LatchesOfMode {
  readonly blocksWrites: boolean;
  count: number;
  /** The latches that are not indexed by key. */
  readonly scanned: ShortLivedSet<Latch>;
}

const noLatches: readonly Latch[] = [];
const buckets = 1024;

export class Latches {
  /** The number of latches that a write may have to wait for. Only the table changes it. */
  writeBlockers = 0;
  #acquired = 0;
  /** The latches of all modes that are not indexed by key. */
  #scanned = 0;
  /** The tail of each key's queue, by the name of the key. */
  readonly #newest = new ShortLivedMap<string, KeyLink>();
  /** The links by the hash of their keys. Most keys of a write have none, and so need no name. */
  readonly #linksInBucket = new Uint32Array(buckets);
  readonly #modes = Object.fromEntries(
    (Object.keys(waitsFor) as LatchMode[]).map((mode) => {
      return [
        mode,
        { blocksWrites: beforeWrite.includes(mode), count: 0, scanned: new ShortLivedSet() },
      ];
    }),
  ) as Record<LatchMode, LatchesOfMode>;

  /** The number that the next latch gets. */
  get nextNumber(): number {
    return this.#acquired;
  }

  count(mode: LatchMode): number {
    return this.#modes[mode].count;
  }

  /** The bytes of a range, and the keys of a commit or retry, must not change afterwards. */
  acquire(mode: LatchMode, scope: LatchScope, startDeadline: StartDeadline | null = null): Latch {
    const earlier = this.#conflicts(mode, scope);
    const latch = new Latch(mode, scope, this.#acquired++, earlier, startDeadline, this.#remove);
    const ofMode = this.#modes[mode];
    ofMode.count++;
    if (ofMode.blocksWrites) this.writeBlockers++;
    // Only clears look for commits and retries, so an index would cost more than it saves.
    if (!ofMode.blocksWrites || !isKeyList(scope)) {
      ofMode.scanned.add(latch);
      this.#scanned++;
    } else for (const key of scope) latch.links.push(this.#append(key, latch));
    return latch;
  }

  /** Whether a new latch would conflict with none in the table. */
  isFree(mode: LatchMode, scope: LatchScope): boolean {
    return this.#conflicts(mode, scope).length === 0;
  }

  /** Whether a latch with this number or a later one makes the writes of the key wait. */
  hasBlockerSince(number: number, key: Uint8Array): boolean {
    const name = nameOf(key);
    if ((this.#newest.get(name)?.latch.number ?? -1) >= number) return true;
    return beforeWrite.some((mode) => {
      for (const latch of this.#modes[mode].scanned) {
        if (latch.number >= number && covers(latch.scope, name)) return true;
      }
      return false;
    });
  }

  /** Whether a granted latch of this mode overlaps the scope. */
  isHeld(mode: LatchMode, scope: LatchScope): boolean {
    return this.count(mode) > 0 && this.#find([mode], scope).some(({ isGranted }) => isGranted);
  }

  /**
   * Resolves when the current latches of a mode in the scope are released; null if there are none.
   * Only latches with a number below `before` count.
   */
  whenReleased(mode: LatchMode, scope: LatchScope, before?: number): Promise<void> | null {
    return waitFor(this.#find([mode], scope, before))?.promise ?? null;
  }

  /** The latches that a new one has to wait for. */
  #conflicts(mode: LatchMode, scope: LatchScope): readonly Latch[] {
    const earlier = this.#find(waitsFor[mode], scope);
    return mode === 'checked' ? earlier.filter(({ mayAwaitCommit }) => !mayAwaitCommit) : earlier;
  }

  #find(
    modes: readonly LatchMode[],
    scope: LatchScope,
    before = Number.POSITIVE_INFINITY,
  ): readonly Latch[] {
    if (modes.length === 0 || this.#isUntouched(scope)) return noLatches;
    const found: Latch[] = [];
    let mayBeIndexed = false;
    for (const mode of modes) {
      const { count, scanned } = this.#modes[mode];
      mayBeIndexed ||= count > scanned.size;
      if (scanned.size === 0) continue;
      for (const latch of scanned) {
        if (latch.number < before && overlaps(latch.scope, scope)) found.push(latch);
      }
    }
    if (!mayBeIndexed) return found;
    const stopsAtWrite = modes === waitsFor.write || modes === waitsFor.conditional;
    for (const name of this.#namesIn(scope)) {
      for (let link = this.#newest.get(name) ?? null; link !== null; link = link.older) {
        const { mode, number } = link.latch;
        if (number < before && modes.includes(mode)) found.push(link.latch);
        if (stopsAtWrite && (mode === 'write' || mode === 'conditional')) break;
      }
    }
    return found;
  }

  /** The usual case, which needs no search: no latch can overlap these keys. */
  #isUntouched(scope: LatchScope): boolean {
    if (this.#scanned > 0 || !isKeyList(scope)) return false;
    return scope.every((key) => this.#linksInBucket[bucketOf(key)] === 0);
  }

  /** Includes every name of the scope that has a queue. */
  #namesIn(scope: LatchScope): string[] {
    if (!isKeyList(scope)) return [...this.#newest.keys()].filter((name) => covers(scope, name));
    const names: string[] = [];
    for (const key of scope) if (this.#linksInBucket[bucketOf(key)] !== 0) names.push(nameOf(key));
    return names;
  }

  #append(key: Uint8Array, latch: Latch): KeyLink {
    const [name, bucket] = [nameOf(key), bucketOf(key)];
    const older = this.#newest.get(name) ?? null;
    const link: KeyLink = { name, bucket, latch, older, newer: null };
    (this.#linksInBucket[bucket] as number)++;
    if (link.older !== null) link.older.newer = link;
    this.#newest.set(name, link);
    return link;
  }

  readonly #remove = (latch: Latch): void => {
    const ofMode = this.#modes[latch.mode];
    assert(ofMode.count-- > 0, 'a latch leaves the table once');
    if (ofMode.blocksWrites) this.writeBlockers--;
    if (latch.links.length === 0 && ofMode.scanned.delete(latch)) this.#scanned--;
    for (const { name, bucket, older, newer } of latch.links) {
      (this.#linksInBucket[bucket] as number)--;
      if (older !== null) older.newer = newer;
      if (newer !== null) newer.older = older;
      else if (older !== null) this.#newest.set(name, older);
      else this.#newest.delete(name);
    }
    assert(this.writeBlockers > 0 || this.#newest.size === 0, 'no key is queued without a latch');
  };
}

export class Latch {
  readonly mode: LatchMode;
  readonly scope: LatchScope;
  /** Rises in the order of acquisition. */
  readonly number: number;
  /** For the table only. */
  readonly links: KeyLink[] = [];
  readonly #wait: LatchWait | null;
  readonly #isBehindCommits: boolean;
  readonly #startDeadline: StartDeadline | null;
  readonly #remove: (latch: Latch) => void;
  #state: 'blocking' | 'expired' | 'released' = 'blocking';
  #isContended = false;
  #waiters: LatchWait[] | null = null;
  #deadline: TimerHandle | undefined;

  constructor(
    mode: LatchMode,
    scope: LatchScope,
    number: number,
    earlier: readonly Latch[],
    startDeadline: StartDeadline | null,
    remove: (latch: Latch) => void,
  ) {
    this.mode = mode;
    this.scope = scope;
    this.number = number;
    this.#wait = waitFor(earlier);
    this.#isBehindCommits = earlier.some(({ mayAwaitCommit }) => mayAwaitCommit);
    this.#startDeadline = startDeadline;
    this.#remove = remove;
  }

  /** Resolves when the holder may proceed; null if it may at once. See also `refuseWaiters`. */
  get granted(): Promise<void> | null {
    return this.#wait?.promise ?? null;
  }

  get isGranted(): boolean {
    return this.#wait?.isOver ?? true;
  }

  /** True for a conditional write, the range of a clear, and a latch that waits for either. */
  get mayAwaitCommit(): boolean {
    if (this.mode === 'archive') return false;
    if (this.mode === 'conditional' || !isKeyList(this.scope)) return true;
    return this.#isBehindCommits && !this.isGranted;
  }

  /** Whether the latch has expired, and a later call that conflicts with it has proceeded. */
  get isOvertaken(): boolean {
    return this.#state === 'expired' && this.#isContended;
  }

  /** Grants the latch, although earlier latches are still held. */
  stopWaiting(): void {
    this.#wait?.end();
  }

  /** Lets all later calls pass, and keeps recording them. False if the latch blocked no more. */
  expire(): boolean {
    if (this.#state !== 'blocking') return false;
    this.#state = 'expired';
    this.#wake(null);
    return true;
  }

  /** Rejects the calls that wait now. Later calls wait anew. */
  refuseWaiters(error: ThemisError): void {
    this.#wake(error);
  }

  /** Idempotent. */
  release(): void {
    if (this.#state === 'released') return;
    if (!this.isGranted) {
      const release = (): void => this.release();
      this.granted?.then(release, release);
      return;
    }
    this.#state = 'released';
    this.#remove(this);
    this.#wake(null);
  }

  /** For the table only: makes a later call wait for this latch, unless it has expired. */
  block(wait: LatchWait): void {
    assert(this.#state !== 'released', 'a released latch is not in the table');
    this.#isContended = true;
    if (this.#state === 'expired') return;
    if (this.#waiters === null) this.#deadline = this.#startDeadline?.(this);
    this.#waiters ??= [];
    this.#waiters.push(wait);
    wait.add();
  }

  #wake(refusal: ThemisError | null): void {
    const waiters = this.#waiters;
    if (waiters === null) return;
    this.#waiters = null;
    this.#deadline?.cancel();
    for (const wait of waiters) wait.pass(refusal);
  }
}

/** The wait of one call for several latches. A refusal is reported after the last of them. */
class LatchWait {
  readonly #ended = new Deferred();
  #left = 0;
  #refusal: ThemisError | null = null;

  get promise(): Promise<void> {
    return this.#ended.promise;
  }

  get isOver(): boolean {
    return this.#left === 0;
  }

  add(): void {
    this.#left++;
  }

  pass(refusal: ThemisError | null): void {
    this.#refusal ??= refusal;
    if (this.#left > 1) this.#left--;
    else this.end();
  }

  end(): void {
    this.#left = 0;
    if (this.#refusal === null) this.#ended.resolve();
    else this.#ended.reject(this.#refusal);
  }
}

function bucketOf(key: Uint8Array): number {
  return hashBytes(key, 0, key.length) & (buckets - 1);
}

function waitFor(latches: readonly Latch[]): LatchWait | null {
  if (latches.length === 0) return null;
  const wait = new LatchWait();
  for (const latch of latches) latch.block(wait);
  return wait.isOver ? null : wait;
}

export function isKeyList(scope: object): scope is readonly Uint8Array[] {
  return Array.isArray(scope);
}

function covers(scope: LatchScope, name: string): boolean {
  if (isKeyList(scope)) return scope.some((key) => nameOf(key) === name);
  return typeof scope === 'function' ? scope(keyOf(name)) : isInRange(name, scope);
}

function overlaps(a: LatchScope, b: LatchScope): boolean {
  if (isKeyList(a)) return a.some((key) => covers(b, nameOf(key)));
  if (isKeyList(b)) return overlaps(b, a);
  return typeof a === 'function' || typeof b === 'function' || !(isBelow(a, b) || isBelow(b, a));
}

/** Counts exclusive bounds as inclusive, which costs a wait at worst. */
function isBelow(lower: KeyRange, upper: KeyRange): boolean {
  const high = lower.lte ?? lower.lt;
  const low = upper.gte ?? upper.gt;
  return high !== undefined && low !== undefined && compareBytes(high, low) < 0;
}
