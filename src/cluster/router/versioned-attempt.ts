/**
 * One run of a callback whose shards are behind connections. It reads at their leaders, which
 * record later writes meanwhile, and sends its reads and writes to one node that commits them.
 *
 * The reads of one shard are of one moment. Under snapshot isolation so are those of all shards:
 * whenever another shard joins, all confirm that nothing read has changed. A serializable attempt
 * saves that round trip, and runs again if the commit finds a change, whether it returned or threw.
 *
 * All reads judge expiry by one time, which advances only when a shard joins. Nodes before 0.2.0
 * use their clock instead, so the attempt also checks that their answers fit that time.
 */

import { shownVersion } from '../../protocols/metadata/index.js';
import {
  type AttemptDeps,
  AttemptShell,
  type Deadlines,
  isRefused,
  type KeySpan,
  keyOf,
  MergedCursor,
  nameOf,
  noSingleVersion,
  type OnVersion,
  type Reads,
  type RunningAttempt,
  spanOf,
  type TransactionOperation,
  type ValueRead,
  writeConflict,
  writesByShard,
  writtenKeys,
} from '../../protocols/transaction/index.js';
import {
  groupBy,
  isLeaderLost,
  isThemisError,
  type KeyRange,
  must,
  SerialQueue,
  ThemisError,
} from '../../runtime/base/index.js';
import { readBy, type StoreCursor } from '../../storage/state/index.js';
import type { TransactionCommit } from '../../store/contract/index.js';
import { HeldVersion } from './held-shard.js';
import { ShardLedger } from './shard-ledger.js';
import type { RoutedShards } from './shard-route.js';

type UnnamedCommit = Omit<TransactionCommit, 'name'>;

/** The shards of a cluster, as an attempt calls them. */
export interface RemoteShards extends RoutedShards {
  /** Calls `sent` when later reads would see the commit; only for a commit within one shard. */
  commit(transaction: UnnamedCommit, sent: () => void): Promise<void>;
}

/** A read, with one call to each shard in `keys`. */
interface Wanted {
  readonly keys: ReadonlyMap<number, readonly Uint8Array[]>;
  readonly span?: KeySpan;
  readonly withVersions?: boolean;
  readonly keysOnly?: boolean;
}

interface KnownValue extends ValueRead {
  /** The key has a value, whose bytes were not asked for. */
  readonly isOmitted: boolean;
}

/** Keys in one request for versions. Few, because nodes of 0.1.0 send the values, too. */
const versionsAtOnce = 128;
const nothingRead = { keys: [], ranges: [], tracked: null } as const;
const noKeys: Reads = { keys: [], spans: [] };

/**
 * Invariants: a key is fetched once for its value; an ended attempt holds no version of a shard.
 */
export class VersionedAttempt extends AttemptShell implements RunningAttempt {
  readonly unlocked = null;
  readonly #shards: RemoteShards;
  readonly #deps: AttemptDeps;
  readonly #isSerializable: boolean;
  readonly #known = new Map<string, KnownValue>();
  readonly #ledgers = new Map<number, ShardLedger>();
  /** Under snapshot isolation no read may be in flight while the shards confirm the others. */
  readonly #fetches = new SerialQueue();
  /** By shard: the keys of a call that is not sent yet. */
  readonly #versionsWanted = new Map<number, { keys: Uint8Array[]; fetched: Promise<void> }>();
  /** Versions that open cursors read. */
  readonly #held = new Set<HeldVersion>();
  #hasHeld = false;
  /** The earliest expiry that each cursor has read; under null, that of the reads of keys. */
  readonly #expiresMsBy = new Map<StoreCursor | null, number>();
  /** Values count as expired by this time; 0 until a leader has named one. */
  #wallMs = 0;
  /** Resolves when the shards of the last attempt have joined; null unless they join early. */
  #joined: Promise<void> | null = null;

  constructor(shards: RemoteShards, deps: AttemptDeps) {
    super();
    this.#shards = shards;
    this.#deps = deps;
    this.#isSerializable = deps.protocol.isolation === 'serializable';
  }

  get readAtMs(): number {
    return this.#wallMs;
  }

  touched(): Map<number, Reads> {
    return this.withWritten(this.#ledgers.values(), this.#shards);
  }

  async getMany(keys: readonly Uint8Array[], keysOnly = false): Promise<(Buffer | undefined)[]> {
    this.checkCallback();
    const names = keys.map(nameOf);
    const own = names.map((name) => this.writes.get(name));
    const unknown = names.filter((name, at) => {
      const known = this.#known.get(name);
      return own[at] === undefined && (known === undefined || (known.isOmitted && !keysOnly));
    });
    if (unknown.length > 0)
      await this.#fetch({ keys: this.#byShard(unknown.map(keyOf)), keysOnly });
    // Another read may have fetched the values, and still wait for their confirmation.
    else if (!this.#isSerializable) await this.#fetches.take(async () => this.checkOpen());
    return names.map((name, at) => {
      if (own[at] !== undefined) return own[at] ?? undefined;
      const { value } = must(this.#known.get(name), 'it was read');
      return value === undefined ? undefined : Buffer.from(value);
    });
  }

  async versionOf(key: Uint8Array): Promise<number> {
    this.checkCallback();
    const name = nameOf(key);
    const known = this.#known.get(name);
    if (known === undefined || (known.value !== undefined && known.version === 0)) {
      await this.#fetchVersion(keyOf(name));
    }
    const { version } = must(this.#known.get(name), 'it was read');
    return shownVersion(this.#shards.shardOf(key), version);
  }

  iterate(range: KeyRange): StoreCursor {
    this.checkCallback();
    const shards = this.#shards.places().shardsOf(range);
    const ledgers = () => shards.map((shard) => must(this.#ledgers.get(shard), 'it was opened'));
    let unchecked: KeySpan[] = [];
    const cursor = this.cursorOver(range, {
      open: () => this.#orConflict(this.#openCursor(shards, range)),
      track: (span) => {
        for (const { spans } of ledgers()) spans.push(span);
      },
      check: (span) => unchecked.push({ ...span }),
    });
    // The cursor reads a later version than the keys before it, so each page is validated.
    return readBy(cursor, async (count) => {
      const entries = await this.#orConflict(cursor.nextv(count));
      for (const [key, , expiresMs = 0] of entries) {
        if (expiresMs > 0) this.#noteExpiryBy(nameOf(key), expiresMs, cursor);
      }
      const spans = unchecked;
      unchecked = [];
      // A shard that joined after the cursor was opened has advanced the time.
      if (this.#wallMs >= this.firstExpiryMs) throw this.conflicted(writeConflict());
      const beforeMs = this.#expiryBeside(cursor);
      if (spans.length > 0) await this.#confirm(ledgers(), { keys: [], spans }, beforeMs);
      return entries;
    });
  }

  override end(error?: () => ThemisError): void {
    super.end(error);
    this.#release(this.#held);
  }

  async commit(operations: readonly TransactionOperation[], onVersion?: OnVersion): Promise<void> {
    this.checkOpen();
    this.committed = operations;
    if (operations.length === 0) return this.#commitReads();
    const written = writesByShard(operations, this.#shards);
    const shards = [...written.keys()].sort((a, b) => a - b);
    if (!this.#isSerializable) await this.#trackWrittenShards(shards);
    const { tickets, protocol, proposed } = this.#deps;
    for (const { number, isEmpty } of this.#isSerializable ? this.#ledgers.values() : []) {
      if (!isEmpty && !written.has(number)) shards.push(number);
    }
    const timed = this.#isSerializable ? this.#ledgers.values() : [writtenKeys(operations)];
    const deadlines = this.deadlines(timed, this.#deps, this.#shards);
    const expiresMs = firstOf(deadlines);
    const parts = shards.map((shard) => {
      const own = written.get(shard) ?? [];
      const guarded = this.#isSerializable ? undefined : writtenKeys(own);
      const unchanged = this.#ledgers.get(shard)?.unchanged(guarded) ?? nothingRead;
      const reads = expiresMs === undefined ? unchanged : { ...unchanged, expiresMs };
      return { shard, reads, operations: own, ticket: tickets.get(shard) ?? null };
    });
    const commit = { protocol: protocol.name, parts };
    const transaction = onVersion ? withVersion(commit, onVersion) : commit;
    try {
      if (deadlines.held.size === 0) await this.#shards.commit(transaction, proposed);
      // The turn must last until the leaders have validated the commit.
      else await this.#shards.commit({ ...transaction, deadlines }, () => undefined);
    } catch (error) {
      if (isRefused(error)) this.conflicted(error);
      throw error;
    }
  }

  /** Validates a read-only attempt. The reads of one shard need only a confirmed leadership. */
  async #commitReads(): Promise<void> {
    const ledgers = [...this.#ledgers.values()];
    if (ledgers.length === 1) await this.#confirm(ledgers, noKeys);
    else if (this.#isSerializable) await this.#confirm(ledgers);
  }

  /** Written keys must be unchanged since the reads, so their shards must track writes, too. */
  async #trackWrittenShards(shards: readonly number[]): Promise<void> {
    if (this.#ledgers.size === 0) return;
    const missing = shards.filter((shard) => !this.#ledgers.has(shard));
    if (missing.length > 0) await this.#fetch({ keys: withoutKeys(missing) });
  }

  async #openCursor(shards: readonly number[], range: KeyRange): Promise<StoreCursor> {
    await this.#fetch({ keys: withoutKeys(shards), span: spanOf(range) });
    const opened = shards.map(async (number) => {
      const shard = await this.#shards.routeTo(number).leader.call(
        async (service) => new HeldVersion(service, await service.hold()),
        (late) => late.release(),
      );
      this.#held.add(shard);
      this.#hasHeld = true;
      if (this.hasEnded) this.end();
      this.checkOpen();
      this.#ledgers.get(number)?.held(await shard.held);
      return shard;
    });
    const held = await Promise.all(opened);
    this.checkOpen();
    const cursors = held.map((shard) => {
      const cursor = shard.iterate(range, this.#wallMs || undefined);
      const { leader } = this.#shards.routeTo(shard.service.group);
      return readBy(cursor, (count) => leader.unlessDeposed(shard.service, cursor.nextv(count)));
    });
    const merged = new MergedCursor(cursors, range.reverse === true);
    return {
      nextv: (count) => merged.nextv(count),
      seek: (target) => merged.seek(target),
      close: () => merged.close().finally(() => this.#release(held)),
    };
  }

  #release(shards: Iterable<HeldVersion>): void {
    for (const shard of shards) if (this.#held.delete(shard)) shard.release();
  }

  /** The keys that are asked for together share calls: a batch may have 65,536 conditions. */
  #fetchVersion(key: Uint8Array): Promise<void> {
    const shard = this.#shards.shardOf(key);
    const open = this.#versionsWanted.get(shard);
    if (open !== undefined && open.keys.length < versionsAtOnce) {
      open.keys.push(key);
      return open.fetched;
    }
    const keys = [key];
    const fetched = Promise.resolve().then(() => {
      this.#versionsWanted.delete(shard);
      return this.#fetch({ keys: new Map([[shard, keys]]), withVersions: true, keysOnly: true });
    });
    this.#versionsWanted.set(shard, { keys, fetched });
    return fetched;
  }

  #fetch(wanted: Wanted): Promise<void> {
    const { heldRanges, shardsBefore } = this.#deps;
    if (this.#isSerializable) {
      if (heldRanges.size === 0) return this.#track(wanted);
      // Among short-lived values, a shard that joins later would conflict every time.
      this.#joined ??= this.#track({ keys: withoutKeys(shardsBefore) });
      return this.#joined.then(() => this.#track(wanted));
    }
    return this.#fetches.take(async () => {
      const count = this.#ledgers.size;
      // Begins at the shards of the last attempt: joining them later could conflict every time.
      const early = withoutKeys(count === 0 ? shardsBefore : []);
      await this.#track({ ...wanted, keys: new Map([...early, ...wanted.keys]) });
      const ledgers = [...this.#ledgers.values()];
      const isNew = ledgers.length > count || ledgers.some(({ isTracked }) => !isTracked);
      if (isNew && ledgers.length > 1) await this.#confirm(ledgers);
    });
  }

  async #track(wanted: Wanted): Promise<void> {
    const { keys: byShard, span, withVersions = false, keysOnly = false } = wanted;
    // The commit comes after the callback, and may wait for a turn.
    const keepMs = 2 * this.#deps.timeoutMs;
    const reads = Array.from(byShard, async ([shard, keys]) => {
      const wallMs = (this.#ledgers.has(shard) && this.#wallMs) || undefined;
      const request = { keys, span: span ?? null, withVersions, keepMs, keysOnly, wallMs };
      const read = await this.#shards.routeTo(shard).calls.track(request);
      // A shard that joins for the commit is not read.
      if (this.isOpen && !this.#ledgers.has(shard)) {
        this.#wallMs = Math.max(this.#wallMs, read.wallMs);
      }
      const ledger = this.#ledgers.get(shard) ?? new ShardLedger(shard, read.point);
      this.#ledgers.set(shard, ledger);
      const names = keys.map(nameOf);
      if (!ledger.add(keys, names, read)) throw writeConflict();
      for (const [at, name] of names.entries()) {
        const value = must(read.values[at], 'each key has an answer');
        if (value.expiresMs > 0) this.#noteExpiryBy(name, value.expiresMs, null);
        this.#known.set(name, withRead(this.#known.get(name), value, request));
      }
    });
    try {
      await Promise.all(reads);
      // A value that has expired by then must not be seen beside the writes or expiries after it.
      if (this.#wallMs >= this.firstExpiryMs) throw writeConflict();
    } catch (error) {
      if (isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) this.conflicted(error);
      throw error;
    }
    this.checkOpen();
  }

  /** Rejects with a conflict unless the leaders confirm that `reads`, or all, are unchanged. */
  async #confirm(
    ledgers: readonly ShardLedger[],
    reads?: Reads,
    expiresMs?: number,
  ): Promise<void> {
    const checks = ledgers.map((ledger) => {
      const unchanged = ledger.unchanged(reads);
      const timed = expiresMs === undefined ? unchanged : { ...unchanged, expiresMs };
      return this.#shards.routeTo(ledger.number).calls.checkReads(timed);
    });
    try {
      await Promise.all(checks);
    } catch (error) {
      if (isRefused(error)) this.conflicted(error);
      throw error;
    }
  }

  /** A node that is lost takes its cursors with it, so the callback runs again at other nodes. */
  async #orConflict<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      this.checkOpen();
      if (!isLeaderLost(error) || !this.#hasHeld) throw error;
      const message = 'A node was lost that the transaction reads; it has to run again.';
      throw this.conflicted(new ThemisError('THEMIS_TRANSACTION_CONFLICT', message, error));
    }
  }

  #noteExpiryBy(name: string, expiresMs: number, by: StoreCursor | null): void {
    this.#expiresMsBy.set(by, Math.min(this.#expiresMsBy.get(by) ?? expiresMs, expiresMs));
    this.noteExpiry(name, expiresMs);
  }

  /**
   * The first expiry that was read outside this cursor: a node before 0.2.0 may have omitted that
   * value from a page. Counting the cursor's own entries, or any value while they expire during
   * each run, would keep the scan from ever ending.
   */
  #expiryBeside(cursor: StoreCursor): number | undefined {
    if (this.#deps.heldRanges.size > 0) return undefined;
    let first: number | undefined;
    for (const [by, ms] of this.#expiresMsBy) if (by !== cursor) first = Math.min(first ?? ms, ms);
    return first;
  }

  #byShard(keys: readonly Uint8Array[]): Map<number, Uint8Array[]> {
    return groupBy(keys, (key) => this.#shards.shardOf(key));
  }
}

/** Throws THEMIS_ACROSS_SHARDS. */
function withVersion(commit: UnnamedCommit, onVersion: OnVersion): UnnamedCommit {
  const [only, other] = commit.parts;
  if (only === undefined || other !== undefined) throw noSingleVersion();
  return { ...commit, onVersion: (version) => onVersion(shownVersion(only.shard, version)) };
}

/** Adds a read of a key to the earlier reads, which may lack its version or the bytes of its value. */
function withRead(
  known: KnownValue | undefined,
  read: ValueRead,
  { withVersions, keysOnly }: { readonly withVersions: boolean; readonly keysOnly: boolean },
): KnownValue {
  if (known === undefined) return { ...read, isOmitted: keysOnly && read.value !== undefined };
  const addsValue = known.isOmitted && !keysOnly;
  const addsVersion = known.value !== undefined && known.version === 0 && withVersions;
  if (!addsValue && !addsVersion) return known;
  const version = known.version || read.version;
  // It has expired meanwhile, or was replaced at a leader that tracks no reads.
  if (read.value === undefined || (read.version !== 0 && read.version !== version)) {
    throw writeConflict();
  }
  return addsValue ? { ...read, version, isOmitted: false } : { ...known, version };
}

/** The earliest of all deadlines; undefined for none. */
function firstOf({ beforeMs, held }: Deadlines): number | undefined {
  let first = beforeMs;
  for (const { expiresMs } of held.values()) first = Math.min(first ?? expiresMs, expiresMs);
  return first;
}

function withoutKeys(shards: readonly number[]): Map<number, readonly Uint8Array[]> {
  return new Map(shards.map((shard) => [shard, []]));
}
