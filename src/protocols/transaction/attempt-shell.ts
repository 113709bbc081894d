/**
 * The part of an attempt that does not depend on where its reads are tracked: its state, write set,
 * cursors and expiries. Subclasses read and commit: at leaders in this process, or at leaders
 * behind connections.
 *
 * Invariants: the state only advances, from open over committing to ended; after a conflict every
 * call fails, so the callback never sees two versions; an ended attempt has no open cursor.
 */

import { assert, harmless, type KeyRange, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { StoreCursor } from '../../storage/state/index.ts';
import type { CommitProtocol } from './commit-protocol.ts';
import { isInSpans, joined, type KeySpan, keyOf, nameOf, spanOf } from './common/key-span.ts';
import type { Reads } from './common/recent-writes.ts';
import type { HeldExpiries } from './common/write-check.ts';
import { ScanStarts } from './scan-starts.ts';
import { TransactionCursor, type TransactionCursorDeps } from './transaction-cursor.ts';
import type { Attempt } from './transactions.ts';
import { copied, type TransactionOperation, WriteSet } from './write-set.ts';

export interface AttemptDeps {
  readonly protocol: CommitProtocol;
  /** How long the callback may take, in milliseconds. */
  readonly timeoutMs: number;
  /** Shards that the previous attempt read or wrote. */
  readonly shardsBefore: readonly number[];
  /** The ticket of the attempt's turn at each shard leader, by shard. */
  readonly tickets: ReadonlyMap<number, number>;
  /** True if the attempt has a turn, which makes other transactions on its keys wait. */
  readonly hasTurn: boolean;
  /**
   * By shard, the ranges in which the attempt's turn delays expiries. The map is empty unless
   * values expire from one attempt to the next. Then it has every shard of the previous attempt.
   */
  readonly heldRanges: ReadonlyMap<number, readonly KeySpan[]>;
  /** Called when the commit is proposed, from when other transactions can read its writes. */
  readonly proposed: () => void;
}

/** The callback may use the attempt only while it is open. */
type AttemptState =
  | { readonly kind: 'open' | 'committing' }
  | { readonly kind: 'ended'; readonly error: () => ThemisError };

/** An expiry counts as a write, so a commit must precede the expiries of the values that it read. */
export interface Deadlines {
  /** Every shard must validate the commit before this time; undefined for no limit. */
  readonly beforeMs: number | undefined;
  /**
   * By shard, the expiries that the attempt's turn delays; `beforeMs` leaves them out. The commit
   * may come after their time, unless a read has already found one of these values expired.
   */
  readonly held: ReadonlyMap<number, HeldExpiries>;
}

export const noDeadlines: Deadlines = { beforeMs: undefined, held: new Map() };

/** Overhead of tracking a key or range that was read, in bytes. */
const trackedReadBytes = 96;

export abstract class AttemptShell implements Attempt {
  /** A read consults them only within its call. */
  protected writes = new WriteSet();
  /** The operations that were given to `commit`. */
  protected committed: readonly TransactionOperation[] = [];
  /** The earliest expiry among the values that were read; infinite for none. */
  firstExpiryMs = Number.POSITIVE_INFINITY;
  #state: AttemptState = { kind: 'open' };
  #conflict: ThemisError | null = null;
  #readBytes = 0;
  #cursors: Set<StoreCursor> | null = null;
  /** The ranges of the cursors that have not reached their end, with the spans that each has read. */
  #partlyRead: Map<KeySpan, KeySpan[]> | null = null;
  #starts: ScanStarts | null = null;
  /** The expiries of the values that were read, by the names of their keys; null for none. */
  #expiries: Map<string, number> | null = null;
  /** The keys of each read that has no answer yet. */
  #reading: Set<readonly Uint8Array[]> | null = null;

  protected abstract readMany(
    keys: readonly Uint8Array[],
    keysOnly?: boolean,
    isBounded?: boolean,
  ): Promise<(Buffer | undefined)[]>;
  protected abstract readVersion(key: Uint8Array): Promise<number>;
  abstract iterate(range: KeyRange): StoreCursor;
  abstract commit(operations: readonly TransactionOperation[]): Promise<void>;

  get isOpen(): boolean {
    return this.#state.kind === 'open';
  }

  /** Why the callback has to run again, or null. */
  get conflict(): ThemisError | null {
    return this.#conflict;
  }

  get operations(): TransactionOperation[] {
    return this.writes.operations();
  }

  async get(key: Uint8Array): Promise<Buffer | undefined> {
    const [value] = await this.getMany([key]);
    return value;
  }

  getMany(
    keys: readonly Uint8Array[],
    keysOnly?: boolean,
    isBounded?: boolean,
  ): Promise<(Buffer | undefined)[]> {
    return this.#noted(keys, this.readMany(keys, keysOnly, isBounded));
  }

  versionOf(key: Uint8Array): Promise<number> {
    return this.#noted([key], this.readVersion(key));
  }

  /** For the message of a timeout: the oldest read without an answer, or else an unfinished scan. */
  get awaited(): { readonly keys: readonly Uint8Array[] } | { readonly from: Uint8Array } | null {
    const [keys] = this.#reading ?? [];
    if (keys !== undefined) return { keys };
    const [span] = this.#partlyRead?.keys() ?? [];
    return span === undefined || !this.#cursors?.size ? null : { from: keyOf(span.low) };
  }

  async #noted<T>(keys: readonly Uint8Array[], read: Promise<T>): Promise<T> {
    this.#reading ??= new Set();
    this.#reading.add(keys);
    try {
      return await read;
    } finally {
      this.#reading.delete(keys);
    }
  }

  expiryOf(key: Uint8Array): number | undefined {
    const name = nameOf(key);
    const isWritten = this.writes.get(name) !== undefined;
    return isWritten ? this.writes.expiryOf(name) : this.#expiries?.get(name);
  }

  write(operations: readonly TransactionOperation[], bytes?: 'stable'): void {
    this.checkCallback();
    for (const operation of operations) {
      this.writes.add(bytes === 'stable' ? operation : copied(operation));
      if (operation.type === 'put') this.#starts?.put(nameOf(operation.key));
    }
  }

  withoutWrites<T>(read: () => T): T {
    const [writes, starts] = [this.writes, this.#starts];
    [this.writes, this.#starts] = [new WriteSet(), null];
    try {
      return read();
    } finally {
      [this.writes, this.#starts] = [writes, starts];
    }
  }

  runAgain(): void {
    if (this.isOpen) this.conflicted(writeConflict());
  }

  /**
   * The partly read ranges, if the attempt consumes them like a worker of a queue: it has written a
   * key that its scan returned, so the next attempt will read other keys. An attempt without writes
   * counts too, because it may have conflicted before its first write.
   */
  consumedRanges(): KeySpan[] {
    if (this.#partlyRead === null) return [];
    const read = joined([...this.#partlyRead.values()].flat());
    const names = [...this.writes.names()];
    const isConsuming = names.length === 0 || names.some((name) => isInSpans(name, read));
    return isConsuming ? this.partlyReadRanges() : [];
  }

  /** The whole ranges of the cursors that have not reached their end. */
  partlyReadRanges(): KeySpan[] {
    return joined([...(this.#partlyRead?.keys() ?? [])]);
  }

  /** Refuses calls made after the callback has returned, because the commit would miss them. */
  endCallback(): void {
    if (this.#state.kind === 'open') this.#state = { kind: 'committing' };
  }

  /** Rejects all further reads and writes. */
  end(error = endedError): void {
    if (this.#state.kind !== 'ended') this.#state = { kind: 'ended', error };
    for (const cursor of this.#cursors ?? []) {
      cursor.close().catch(harmless('a pending read gets it'));
    }
    this.#cursors = null;
  }

  protected get hasEnded(): boolean {
    return this.#state.kind === 'ended';
  }

  /** Throws unless the callback may still read and write. */
  protected checkCallback(): void {
    this.checkOpen();
    if (this.#state.kind === 'committing') throw endedError();
  }

  /** Throws after the end, and after a conflict. */
  protected checkOpen(): void {
    if (this.#state.kind === 'ended') throw this.#state.error();
    if (this.#conflict !== null) throw this.#conflict;
  }

  /** Makes the callback run again. Returns the attempt's first conflict. */
  protected conflicted(error: ThemisError): ThemisError {
    this.#conflict ??= error;
    return this.#conflict;
  }

  /** Merges the stored entries with the attempt's writes so far. The end closes the cursor. */
  protected cursorOver(
    range: KeyRange,
    { open, track, check }: Pick<TransactionCursorDeps, 'open' | 'track' | 'check'>,
  ): StoreCursor {
    assert(!this.hasEnded, 'an ended attempt opens no cursor');
    const whole = spanOf(range);
    const read: KeySpan[] = [];
    this.notePartlyRead(whole, read);
    this.#starts ??= new ScanStarts();
    const cursor = new TransactionCursor({
      checkOpen: () => this.checkCallback(),
      open,
      range,
      own: this.writes.cursor(range),
      start: this.#starts.of(range),
      track: (span) => {
        read.push(span);
        track(span);
      },
      check,
      finished: () => this.#partlyRead?.delete(whole),
      closed: () => this.#cursors?.delete(cursor),
    });
    this.#cursors ??= new Set();
    this.#cursors.add(cursor);
    return cursor;
  }

  /** Counts a key or range that was read. Throws THEMIS_BATCH_TOO_LARGE. */
  protected addRead(bytes: number): void {
    this.#readBytes += bytes + trackedReadBytes;
    if (this.#readBytes <= limits.transactionBytesMax) return;
    const message = 'The transaction reads too many keys; read them at a snapshot, or split it.';
    throw new ThemisError('THEMIS_BATCH_TOO_LARGE', message);
  }

  protected notePartlyRead(whole: KeySpan, read: KeySpan[]): void {
    this.#partlyRead ??= new Map();
    this.#partlyRead.set(whole, read);
  }

  protected noteExpiry(name: string, expiresMs: number): void {
    this.#expiries ??= new Map();
    this.#expiries.set(name, expiresMs);
    this.firstExpiryMs = Math.min(this.firstExpiryMs, expiresMs);
  }

  /**
   * The deadlines for a commit that validates these keys and ranges. The expiry of a key that the
   * commit puts is never delayed, because the put would revive an expired value.
   */
  protected deadlines(
    guarded: Iterable<Reads>,
    { protocol, heldRanges, tickets }: AttemptDeps,
    shards: { shardOf(key: Uint8Array): number },
  ): Deadlines {
    if (this.#expiries === null) return noDeadlines;
    const all = [...guarded];
    const keys = new Set(all.flatMap((reads) => [...reads.keys]));
    const spans = joined(all.flatMap((reads) => reads.spans));
    const mayDelay = heldRanges.size > 0 && protocol.isolation === 'serializable';
    const puts = mayDelay ? this.committed.filter(({ type }) => type === 'put') : [];
    const revived = new Set(puts.map(({ key }) => nameOf(key)));
    const held = new Map<number, HeldExpiries>();
    let beforeMs: number | undefined;
    for (const [name, ms] of this.#expiries) {
      if (!keys.has(name) && !isInSpans(name, spans)) continue;
      if (mayDelay && !revived.has(name)) {
        const shard = shards.shardOf(keyOf(name));
        const ranges = heldRanges.get(shard) ?? [];
        if (tickets.has(shard) && isInSpans(name, ranges)) {
          const expiresMs = Math.min(held.get(shard)?.expiresMs ?? ms, ms);
          held.set(shard, { spans: ranges, expiresMs });
          continue;
        }
      }
      beforeMs = Math.min(beforeMs ?? ms, ms);
    }
    return { beforeMs, held };
  }

  /** Adds the written keys to the reads of each shard. */
  protected withWritten(
    read: Iterable<Reads & { readonly number: number }>,
    shards: { shardOf(key: Uint8Array): number },
  ): Map<number, Reads> {
    const names = [...this.writes.names(), ...this.committed.map(({ key }) => nameOf(key))];
    const written = Map.groupBy(names, (name) => shards.shardOf(keyOf(name)));
    const touched = new Map<number, Reads>();
    for (const [shard, keys] of written) touched.set(shard, { keys, spans: [] });
    for (const { number, keys, spans } of read) {
      touched.set(number, { keys: [...keys, ...(written.get(number) ?? [])], spans });
    }
    return touched;
  }
}

export function writeConflict(cause?: unknown): ThemisError {
  const message = 'A concurrent write conflicted; the transaction has to run again.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message, cause);
}

export function endedError(): ThemisError {
  const message =
    'The transaction has ended; use it inside of its callback, and await every call. ' +
    'forEach does not await its function: use a for loop or Promise.all.';
  return new ThemisError('THEMIS_TRANSACTION_ENDED', message);
}
