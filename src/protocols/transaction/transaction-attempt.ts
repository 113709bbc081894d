/**
 * One run of a transaction's callback. It reads the newest committed values, tracks its reads and
 * buffers its writes. All reads are of one instant: a later write to a key or range that was read
 * ends the attempt.
 *
 * Within an attempt a read either gives the value of that instant, or throws
 * THEMIS_TRANSACTION_CONFLICT: the callback never sees two versions.
 */

import {
  assert,
  harmless,
  isThemisError,
  type KeyRange,
  must,
  readInHalves,
  type ThemisError,
} from '../../runtime/base/index.ts';
import { queueMicrotask } from '../../runtime/io/index.ts';
import {
  type EntryVisitor,
  far,
  type QueryAnswer,
  type StateQuery,
  type StoreCursor,
} from '../../storage/state/index.ts';
import { type AttemptDeps, AttemptShell, noDeadlines, writeConflict } from './attempt-shell.ts';
import {
  type Attempts,
  type LeanRead,
  noSingleVersion,
  type RunningAttempt,
  writesByShard,
  writtenKeys,
} from './attempts.ts';
import { allEnded, isRefused } from './common/cross-shard-commit.ts';
import { type KeySpan, keyOf, nameOf, spanOf } from './common/key-span.ts';
import { weightOf } from './common/long-commit.ts';
import type { Reads } from './common/recent-writes.ts';
import type { HeldExpiries, OnVersion, WriteCheck } from './common/write-check.ts';
import { LocalPart } from './local-part.ts';
import { MergedCursor } from './merged-cursor.ts';
import { ShardReads } from './shard-reads.ts';
import type { TransactionShard, TransactionShards } from './transaction-shard.ts';
import type { TransactionOperation } from './write-set.ts';

/** The shard number in a store with one shard. */
const onlyShard = 0;

export class TransactionAttempt extends AttemptShell implements RunningAttempt {
  readonly #shards: TransactionShards;
  readonly #deps: AttemptDeps;
  #deadlines = noDeadlines;
  #onVersion: OnVersion | undefined;
  /** Values count as expired by this time: when the callback last began to read a shard. */
  #wallMs = 0;
  /** Resolves when the conflicting locks are released. */
  unlocked: Promise<unknown> | null = null;
  #beginning: Map<number, Promise<ShardReads>> | null = null;
  /** The shards that the attempt has touched, each at the version of its first use. */
  readonly #begun: ShardReads[] = [];

  constructor(shards: TransactionShards, options: AttemptDeps) {
    super();
    this.#shards = shards;
    this.#deps = options;
    // Begins at the shards of the last attempt: joining them later could conflict every time.
    if (this.#isSerializable() && options.heldRanges.size === 0) return;
    for (const shard of options.shardsBefore) void this.#begin(shard);
  }

  get readAtMs(): number {
    return this.#wallMs;
  }

  adopt(version: number, reads: readonly LeanRead[]): void {
    const shard = this.#shards.open(onlyShard);
    assert(!(shard instanceof Promise), 'the shard of a plain store is always open');
    const begun = this.#beginAt(onlyShard, shard, version);
    for (const { key, expiresMs } of reads) {
      this.#track(begun, nameOf(key));
      // The callback has seen the value, and its later reads could find others expired with it.
      if (expiresMs !== 0 && expiresMs <= this.#wallMs) this.#conflicted();
      else this.#hasExpired(expiresMs, key);
    }
  }

  touched(): Map<number, Reads> {
    return this.withWritten(this.#begun, this.#shards);
  }

  getNear(key: Uint8Array): Buffer | undefined | typeof far {
    this.checkCallback();
    const name = nameOf(key);
    const own = this.writes.get(name);
    if (own !== undefined) return own ?? undefined;
    const begun = this.#begin(this.#shards.shardOf(key));
    if (begun instanceof Promise) return far;
    // Leaves the conflict to `getMany`, so that the retry locks all keys of that read.
    if (!begun.isKeyUnchanged(name)) return far;
    const value = begun.shard.getNear(name, key, this.#hasExpired);
    if (value === far) return far;
    this.#track(begun, name);
    this.checkOpen();
    return value;
  }

  protected async readMany(
    keys: readonly Uint8Array[],
    keysOnly = false,
  ): Promise<(Buffer | undefined)[]> {
    this.checkCallback();
    const names = keys.map(nameOf);
    const values = names.map((name) => this.writes.get(name));
    const missing = [...keys.keys()].filter((at) => values[at] === undefined);
    const byShard = Map.groupBy(missing, (at) => this.#shards.shardOf(keys[at] as Uint8Array));
    const reads = Array.from(byShard, async ([shard, indexes]) => {
      const wanted = indexes.map((at) => names[at] as string);
      const stored = await readInHalves(wanted, (part) => this.#stored(shard, part, keysOnly));
      for (const [i, at] of indexes.entries()) values[at] = stored[i];
    });
    await Promise.all(reads);
    return values.map((value) => value ?? undefined);
  }

  /** Version of the stored value, 0 for none; this transaction's own writes have none yet. */
  protected async readVersion(key: Uint8Array): Promise<number> {
    this.checkCallback();
    const name = nameOf(key);
    const begun = await this.#begin(this.#shards.shardOf(key));
    this.#track(begun, name);
    const version = await this.#read(() => begun.shard.versionOf(keyOf(name), this.#hasExpired));
    this.#checkUnchanged(begun, { keys: [name], spans: [] });
    return version;
  }

  /** Entries as of this call, including the transaction's own writes. */
  iterate(range: KeyRange): StoreCursor {
    this.checkCallback();
    const numbers = this.#shards.several?.shardsOf(range) ?? [onlyShard];
    let begun: readonly ShardReads[] = [];
    return this.cursorOver(range, {
      open: async () => {
        begun = await Promise.all(numbers.map((number) => this.#begin(number)));
        await this.#read(() => Promise.all(begun.map((reads) => reads.whenCommitted())));
        const cursors = begun.map((reads) => reads.shard.iterate(range, this.#hasExpired));
        const [only] = cursors;
        const isOne = cursors.length === 1 && only !== undefined;
        return isOne ? only : new MergedCursor(cursors, range.reverse === true);
      },
      track: (span) => {
        for (const { spans } of begun) spans.push(span);
        this.addRead(span.low.length + (span.high?.length ?? 0));
      },
      check: (span) => {
        for (const reads of begun) this.#checkUnchanged(reads, { keys: [], spans: [span] });
      },
    });
  }

  /** Leaves own writes and conflicts to `iterate`, and tracks only a query that it answers. */
  query(query: StateQuery, visitor: EntryVisitor): boolean | Promise<boolean> {
    const [number = onlyShard, second] = this.#shards.several?.shardsOf({}) ?? [];
    if (!this.isOpen || this.conflict !== null || second !== undefined) return false;
    const begun = this.#begin(number);
    if (begun instanceof Promise || !begun.isCommitted) return false;
    if (this.writes.hasAnyIn(query)) return false;
    const reads = new QueryReads(query, visitor);
    const result = begun.shard.query(query, reads, this.#hasExpired);
    if (result === false || this.conflict !== null || !begun.isUnchanged(reads)) return false;
    if (reads.keys.some((name) => this.writes.has(name))) return false;
    for (const name of reads.keys) this.#track(begun, name);
    const [span] = reads.spans;
    begun.spans.push(span);
    this.addRead(span.low.length + (span.high?.length ?? 0));
    if (reads.isAtLimit) this.notePartlyRead(reads.whole, [span]);
    return result;
  }

  /**
   * Commits `operations`: those of `write`, possibly changed by hooks. They become one record of
   * the log, or one in each shard, if nothing that was read has changed.
   */
  commit(operations: readonly TransactionOperation[], onVersion?: OnVersion): Promise<void> {
    this.checkOpen();
    this.#onVersion = onVersion;
    this.committed = operations;
    if (Number.isFinite(this.firstExpiryMs) && operations.length > 0) {
      const guarded = this.#isSerializable() ? this.#begun : [writtenKeys(operations)];
      this.#deadlines = this.deadlines(guarded, this.#deps, this.#shards);
    }
    return this.#shards.several === undefined && operations.length > 0
      ? this.#commitWithin(onlyShard, operations)
      : this.#commitOverAll(operations);
  }

  async #commitOverAll(operations: readonly TransactionOperation[]): Promise<void> {
    const written = writesByShard(operations, this.#shards);
    for (const shard of written.keys()) {
      const begun = this.#begin(shard);
      if (begun instanceof Promise) await begun;
    }
    const readOnly = this.#begun.filter(({ number }) => !written.has(number));
    const readElsewhere = readOnly.filter(({ isEmpty }) => !isEmpty);
    const [first] = written;
    if (first === undefined) await this.#confirm(readOnly);
    else if (this.#isSerializable() && readElsewhere.length > 0) {
      await this.#commitOver(written, readElsewhere);
    } else {
      if (readElsewhere.length > 0) await this.#confirm(readElsewhere);
      await (written.size > 1 ? this.#commitOver(written, []) : this.#commitWithin(...first));
    }
  }

  override end(error?: () => ThemisError): void {
    super.end(error);
    for (const reads of this.#begun) reads.end();
  }

  /** All writes are in one shard, and so are all reads. */
  async #commitWithin(number: number, operations: readonly TransactionOperation[]): Promise<void> {
    const begun = this.#begin(number);
    const reads = begun instanceof Promise ? await begun : begun;
    const guarded = this.#isSerializable() ? reads : writtenKeys(operations);
    let isProposed = false;
    try {
      const check = () => {
        this.#checkGuarded(reads, guarded);
        this.#checkUnlocked(reads, guarded);
        this.#released();
        isProposed = true;
      };
      const ticket = this.#deps.tickets.get(number);
      const { beforeMs, held } = this.#deadlines;
      const onVersion = this.#onVersion;
      const options = { check, ticket, expiresMs: beforeMs, held: held.get(number), onVersion };
      const write = (checked: WriteCheck) => reads.shard.writeChecked(operations, checked);
      await (this.#shards.several?.write(number, reads.shard, options, write) ?? write(options));
    } catch (error) {
      const mayRepeat = isRefused(error) || (!isProposed && this.#isLeaderLost(error));
      throw mayRepeat ? this.#conflicted(error) : error;
    }
  }

  async #commitOver(
    written: ReadonlyMap<number, TransactionOperation[]>,
    readOnly: readonly ShardReads[],
  ): Promise<void> {
    if (this.#onVersion !== undefined) throw noSingleVersion();
    let isDecided = false;
    const check = (): void => {
      isDecided = true;
      this.#released();
    };
    const several = must(this.#shards.several, 'one shard has all keys unless there are several');
    const { tickets } = this.#deps;
    const first = must(this.#begunAt(Math.min(...written.keys())), 'the attempt began there');
    const { grace } = first.shard.participant;
    const graceMs = grace.msOf(
      this.#begun.map(({ number, keys }) => weightOf(written.get(number) ?? [], keys.length)),
    );
    const deps = { several, options: { check }, check: this.#checkGuarded, tickets, graceMs };
    const parts = Array.from(written, ([number, operations]) => {
      const begun = must(this.#begunAt(number), 'the attempt began there');
      return new LocalPart(begun, operations, this.#isSerializable() ? begun : null, deps);
    });
    parts.sort((a, b) => a.number - b.number);
    for (const begun of readOnly) parts.push(new LocalPart(begun, [], begun, deps));
    const home = must(parts[0], 'something is written');
    const others = parts.slice(1);
    const large = parts.filter(({ shard, operations }) => shard.values.hasLarge(operations));
    let isStaged = false;
    try {
      if (large.length > 0) await allEnded(large.map((part) => part.stageValues()));
      isStaged = true;
      const locked = parts.flatMap((part) => part.whenFree() ?? []);
      if (locked.length > 0) await Promise.all(locked);
      const named = several.nameAt(home.number, home.shard);
      const name = typeof named === 'string' ? named : await named;
      const { held } = this.#deadlines;
      const outlast = held.size === 0 ? undefined : () => outlastAll(parts, held);
      const commit = this.#deps.protocol.commit({ name, home, others, outlast });
      await (graceMs ? grace.observe(commit) : commit);
    } catch (error) {
      const mayRepeat = isRefused(error) || (!isDecided && this.#isLeaderLost(error));
      if (mayRepeat || !isStaged) {
        for (const { shard, operations } of large) shard.values.settle(operations, false);
      }
      this.unlocked ??= Promise.all(parts.map((part) => part.whenFree()));
      throw mayRepeat ? this.#conflicted(error) : error;
    }
  }

  /**
   * Transactions that wait for this one propose at once, so they are released after its proposal.
   */
  #released(): void {
    if (this.#deps.hasTurn) queueMicrotask(this.#deps.proposed);
  }

  readonly #checkGuarded = (begun: ShardReads, guarded: Reads): void => {
    this.#checkUnchanged(begun, guarded);
    const { beforeMs } = this.#deadlines;
    if (beforeMs !== undefined && beforeMs <= begun.shard.wallMs) throw this.#conflicted();
  };

  #isSerializable(): boolean {
    return this.#deps.protocol.isolation === 'serializable';
  }

  /** Confirms that the reads of these shards are committed and of one instant. */
  async #confirm(begun: readonly ShardReads[]): Promise<void> {
    // Under snapshot isolation, each read was already checked for that.
    if (this.#isSerializable() && begun.length > 1) this.#checkTogether(begun);
    await this.#read(() => Promise.all(begun.map((reads) => reads.confirm())));
    for (const reads of begun) this.#checkUnchanged(reads, { keys: [], spans: [] });
  }

  /** A value that expires while the attempt runs stays visible: see `#beginAt` and `commit`. */
  readonly #hasExpired = (expiresMs: number, key: Uint8Array): boolean => {
    if (expiresMs === 0) return false;
    if (expiresMs <= this.#wallMs) {
      this.#begunAt(this.#shards.shardOf(key))?.shard.turns.foundExpired(key, expiresMs);
      return true;
    }
    // A read that the callback did not await must not make a sent commit run again.
    if (expiresMs < this.firstExpiryMs && this.isOpen) {
      for (const reads of this.#begun) if (!reads.precede(expiresMs)) this.#conflicted();
    }
    this.noteExpiry(nameOf(key), expiresMs);
    return false;
  };

  async #stored(shard: number, names: readonly string[], keysOnly: boolean) {
    const begun = await this.#begin(shard);
    for (const name of names) this.#track(begun, name);
    try {
      const values = await begun.shard.getMany(names.map(keyOf), this.#hasExpired, keysOnly);
      this.#checkUnchanged(begun, { keys: names, spans: [] });
      return values;
    } catch (error) {
      throw this.#asConflict(error);
    }
  }

  #checkUnchanged(begun: ShardReads, reads: Reads): void {
    this.checkOpen();
    if (!begun.isUnchanged(reads)) throw this.#conflicted();
  }

  /**
   * Throws a conflict unless all reads are still current and none of their keys is write-locked.
   */
  #checkTogether(begun: Iterable<ShardReads>): void {
    for (const reads of begun) {
      this.#checkUnchanged(reads, reads);
      this.#checkUnlocked(reads, reads);
    }
  }

  /** A key that another transaction has locked may count as written at other shards already. */
  #checkUnlocked({ shard: { locks } }: ShardReads, reads: Reads): void {
    if (locks.isReadable(reads)) return;
    this.unlocked = locks.whenFree({ writes: [], reads });
    throw this.#conflicted();
  }

  #track({ keys }: ShardReads, name: string): void {
    keys.push(name);
    this.addRead(name.length);
  }

  #begunAt(number: number): ShardReads | undefined {
    for (const reads of this.#begun) if (reads.number === number) return reads;
    return undefined;
  }

  /** A rejection counts as handled: a conflict may end the attempt before it uses the shard. */
  #begin(number: number): Promise<ShardReads> | ShardReads {
    const known = this.#begunAt(number) ?? this.#beginning?.get(number);
    if (known !== undefined) return known;
    const opened = this.#shards.open(number);
    if (!(opened instanceof Promise)) return this.#beginAt(number, opened);
    const beginning = this.#read(async () => this.#beginAt(number, await opened));
    beginning.catch(harmless('its first use gets the error'));
    this.#beginning ??= new Map();
    this.#beginning.set(number, beginning);
    return beginning;
  }

  #beginAt(number: number, shard: TransactionShard, version?: number): ShardReads {
    this.checkOpen();
    // Keeps the reads of all shards consistent with this instant.
    if (this.#begun.length > 0) this.#checkTogether(this.#begun);
    if (this.isOpen) {
      // This shard may have deleted values that expired together with one that was read.
      this.#wallMs = Math.max(this.#wallMs, shard.wallMs);
      if (this.firstExpiryMs <= this.#wallMs) throw this.#conflicted();
    }
    assert(this.#begunAt(number) === undefined, 'an attempt reads one version of a shard');
    const reads = new ShardReads(number, shard, version);
    this.#begun.push(reads);
    // Among short-lived values, `precede` would come too late in every run.
    const isOrdered = this.#begun.length > 1 || this.#deps.heldRanges.size > 0;
    if (isOrdered) for (const begun of this.#begun) begun.raiseHorizon();
    return reads;
  }

  async #read<T>(work: () => Promise<T>): Promise<T> {
    try {
      const result = await work();
      this.checkOpen();
      return result;
    } catch (error) {
      throw this.#asConflict(error);
    }
  }

  /** Leadership lost during a read ends the attempt like a conflicting write. */
  #asConflict(error: unknown): unknown {
    const isLeaderLost =
      isThemisError(error, 'THEMIS_OUTCOME_UNKNOWN') || this.#isLeaderLost(error);
    return isLeaderLost ? this.#conflicted(error) : error;
  }

  /** A former leader may have failed or closed its state, so any of its errors counts. */
  #isLeaderLost(error: unknown): boolean {
    if (isThemisError(error, 'THEMIS_NOT_LEADER')) return true;
    return isThemisError(error) && this.#begun.some(({ isLeaderLost }) => isLeaderLost);
  }

  #conflicted(cause?: unknown): ThemisError {
    return this.conflict ?? this.conflicted(writeConflict(cause));
  }
}

function outlastAll(parts: readonly LocalPart[], held: ReadonlyMap<number, HeldExpiries>) {
  const asked = parts.flatMap(({ number, shard }) => {
    const expiries = held.get(number);
    return expiries === undefined ? [] : [shard.outlast(expiries)];
  });
  return allEnded(asked);
}

/** Attempts at leaders in this process. */
export function localAttempts(shards: TransactionShards): Attempts {
  return {
    begin: (deps) => new TransactionAttempt(shards, deps),
    mayLockShards: true,
    takeTurn: async (shard, keys) => {
      try {
        const { turns } = await shards.open(shard);
        const ticket = await turns.take(keys);
        return { ticket, leave: () => turns.leave(ticket) };
      } catch (error) {
        if (isThemisError(error, 'THEMIS_NOT_LEADER')) return null;
        throw error;
      }
    },
  };
}

/** Records the keys and the span that a query reads, while it passes the entries on. */
class QueryReads implements EntryVisitor, Reads {
  /** The key of the condition, and those of the joined records. */
  readonly keys: string[];
  /** Up to the entry at the limit, or else the whole range. */
  readonly spans: readonly [KeySpan];
  readonly whole: KeySpan;
  readonly #query: StateQuery;
  readonly #visitor: EntryVisitor;
  #entries = 0;

  constructor(query: StateQuery, visitor: EntryVisitor) {
    this.keys = query.condition === undefined ? [] : [nameOf(query.condition.key)];
    this.whole = spanOf(query);
    this.spans = [{ ...this.whole }];
    this.#query = query;
    this.#visitor = visitor;
  }

  get isAtLimit(): boolean {
    return this.#entries === this.#query.limit;
  }

  visit(answer: QueryAnswer, entry: number): boolean {
    if (this.#query.join !== undefined) this.keys.push(nameIn(answer, entry + 1));
    this.#entries++;
    if (this.isAtLimit) this.spans[0][this.#query.reverse ? 'low' : 'high'] = nameIn(answer, entry);
    return this.#visitor.visit(answer, entry);
  }
}

function nameIn(answer: QueryAnswer, entry: number): string {
  return answer.bytes.toString('latin1', answer.keyAt(entry), answer.keyEnd(entry));
}
