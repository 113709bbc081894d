/**
 * One attempt of a transaction whose shards are behind connections. It takes no locks while its
 * callback runs. It keeps a read set for each shard, which the shard's leader validates later.
 *
 * Reads of keys. The attempt *joins* a shard with its first call to that leader. From then on the
 * leader records the keys that others write, so it can say whether a read set is unchanged. All
 * reads of one shard are valid at one version, or the attempt conflicts (shard-read-set.ts). The
 * answers are cached, so a repeated read costs no call.
 *
 * Reads of several shards. Their versions are unrelated, so the reads may not fit together:
 *
 *   snapshot isolation   Whenever the attempt joins another shard, all leaders validate their read
 *                        sets before the callback gets the value.
 *   serializable         Saves that round trip. The commit validates all read sets, also if the
 *                        callback threw, and a change makes the callback run again.
 *
 * Scans. One call to each shard joins it, opens a cursor at its newest version, and returns the
 * first page. That version may be later than the read set's. If the range was written in between,
 * the leader validates the range of each page before the callback gets the page.
 *
 * Expiry. All reads judge it by one time, which advances only when the attempt joins a shard. The
 * attempt conflicts if that time passes the expiry of a value that it has read.
 *
 * Commit. The attempt sends each shard's read set and writes to one node, which coordinates.
 */

import {
  harmless,
  isLeaderLost,
  isThemisError,
  type KeyRange,
  must,
  readInHalves,
  SerialQueue,
  ThemisError,
} from '../../runtime/base/index.ts';
import { readBy, type StoreCursor } from '../../storage/state/index.ts';
import { shownVersion } from '../metadata/index.ts';
import { type AttemptDeps, AttemptShell, type Deadlines, writeConflict } from './attempt-shell.ts';
import {
  type Attempts,
  noSingleVersion,
  type RunningAttempt,
  writesByShard,
  writtenKeys,
} from './attempts.ts';
import { isRefused } from './common/cross-shard-commit.ts';
import { type KeySpan, keyOf, nameOf, spanOf } from './common/key-span.ts';
import type { Reads } from './common/recent-writes.ts';
import type { OnVersion } from './common/write-check.ts';
import { likelyShare, MergedCursor } from './merged-cursor.ts';
import type { ValueRead, VersionedReads } from './participant/shard-commits.ts';
import type { AttemptCommit, RemoteShards } from './remote-shards.ts';
import { ShardReadSet } from './shard-read-set.ts';
import type { TransactionOperation } from './write-set.ts';

/** A read, with one call to each shard in `keys`. */
interface ShardsRead {
  /** See Attempt.getMany. */
  readonly isBounded?: boolean;
  readonly keys: ReadonlyMap<number, readonly Uint8Array[]>;
  readonly scan?: OpeningScan;
  readonly withVersions?: boolean;
  readonly keysOnly?: boolean;
}

interface OpeningScan {
  readonly range: KeyRange;
  /** The entries that each shard sends at once. */
  readonly count: number;
  /** Gets each cursor, also after the read has failed. `isValid`: the cursor fits the read set. */
  readonly opened: (cursor: StoreCursor, isValid: boolean) => void;
}

interface CachedRead extends ValueRead {
  /** The key has a value, whose bytes were not asked for. */
  readonly isOmitted: boolean;
}

/** Keys in one request for versions. */
const versionsAtOnce = 128;
const nothingRead = { tracked: null } as const;

/** Attempts at leaders in other processes. */
export function versionedAttempts(shards: RemoteShards): Attempts {
  return {
    begin: (deps) => new VersionedAttempt(shards, deps),
    mayLockShards: false,
    takeTurn: (shard, keys) => shards.takeTurn(shard, keys),
  };
}

/** Invariants: a key is fetched once for its value; an ended attempt has no open cursor. */
class VersionedAttempt extends AttemptShell implements RunningAttempt {
  readonly unlocked = null;
  readonly #shards: RemoteShards;
  readonly #deps: AttemptDeps;
  readonly #isSerializable: boolean;
  readonly #cache = new Map<string, CachedRead>();
  readonly #readSets = new Map<number, ShardReadSet>();
  /** Under snapshot isolation no read may be in flight while the leaders validate the others. */
  readonly #fetches = new SerialQueue();
  /** By shard: the keys of a request for versions that is not sent yet. */
  readonly #versionBatches = new Map<number, { keys: Uint8Array[]; fetched: Promise<void> }>();
  /** Values count as expired by this time; 0 until a leader has named one. */
  #wallMs = 0;
  /** The join of the previous attempt's shards before the first read, if `#fetch` needs it. */
  #earlyJoin: Promise<void> | null = null;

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
    return this.withWritten(this.#readSets.values(), this.#shards);
  }

  protected async readMany(
    keys: readonly Uint8Array[],
    keysOnly = false,
    isBounded = false,
  ): Promise<(Buffer | undefined)[]> {
    this.checkCallback();
    const names = keys.map(nameOf);
    const own = names.map((name) => this.writes.get(name));
    const missing = names.filter((name, at) => {
      return own[at] === undefined && !this.#isCached(name, keysOnly);
    });
    if (missing.length > 0) {
      await this.#fetch({ keys: this.#byShard(missing.map(keyOf)), keysOnly, isBounded });
    } else if (!this.#isSerializable) {
      // Another read may have cached the values, and still wait for their validation.
      await this.#fetches.take(async () => this.checkOpen());
    }
    return names.map((name, at) => {
      if (own[at] !== undefined) return own[at] ?? undefined;
      const { value } = must(this.#cache.get(name), 'it was read');
      return value === undefined ? undefined : Buffer.from(value);
    });
  }

  protected async readVersion(key: Uint8Array): Promise<number> {
    this.checkCallback();
    const name = nameOf(key);
    const cached = this.#cache.get(name);
    if (cached === undefined || lacksVersion(cached)) {
      await this.#fetchVersion(keyOf(name));
    }
    const { version } = must(this.#cache.get(name), 'it was read');
    return shownVersion(this.#shards.shardOf(key), version);
  }

  iterate(range: KeyRange): StoreCursor {
    this.checkCallback();
    const shards = this.#shards.shardsOf(range);
    const readSets = () => shards.map((shard) => must(this.#readSets.get(shard), 'it was opened'));
    let unchecked: KeySpan[] = [];
    let areValid = true;
    const open = async (count: number): Promise<StoreCursor> => {
      const opened = await this.#openCursors(shards, range, count);
      areValid = opened.areValid;
      const merged = new MergedCursor(opened.cursors, range.reverse === true);
      return readBy(merged, (wanted) => this.#conflictIfNodeLost(merged.nextv(wanted)));
    };
    const cursor = this.cursorOver(range, {
      open,
      track: (span) => {
        for (const { spans } of readSets()) spans.push(span);
        this.addRead(span.low.length + (span.high?.length ?? 0));
      },
      check: (span) => unchecked.push({ ...span }),
    });
    return readBy(cursor, async (count) => {
      const entries = await cursor.nextv(count);
      for (const [key, , expiresMs = 0] of entries) {
        if (expiresMs > 0) this.noteExpiry(nameOf(key), expiresMs);
      }
      const spans = unchecked;
      unchecked = [];
      // A join may have advanced the time since the cursor was opened.
      if (this.#wallMs >= this.firstExpiryMs) throw this.conflicted(writeConflict());
      // Under snapshot isolation, the reads of several shards must be of one point in time.
      const isValid = areValid && (this.#isSerializable || this.#readSets.size === 1);
      if (spans.length > 0 && !isValid) await this.#validate(readSets(), { keys: [], spans });
      return entries;
    });
  }

  async commit(operations: readonly TransactionOperation[], onVersion?: OnVersion): Promise<void> {
    this.checkOpen();
    this.committed = operations;
    if (operations.length === 0) return this.#commitReads();
    const written = writesByShard(operations, this.#shards);
    const shards = [...written.keys()].sort((a, b) => a - b);
    // Written keys must be unchanged since the reads, so their shards must track writes, too.
    if (!this.#isSerializable && this.#readSets.size > 0) await this.#join(shards);
    const { tickets, protocol, proposed, hasTurn } = this.#deps;
    if (this.#isSerializable) {
      // Shards that were only read take part too, to validate their reads.
      for (const { number, isEmpty } of this.#readSets.values()) {
        if (!isEmpty && !written.has(number)) shards.push(number);
      }
    }
    const validated = this.#isSerializable ? this.#readSets.values() : [writtenKeys(operations)];
    const deadlines = this.deadlines(validated, this.#deps, this.#shards);
    const expiresMs = earliestDeadline(deadlines);
    const parts = shards.map((shard) => {
      const own = written.get(shard) ?? [];
      const reads = withDeadline(this.#readsToValidate(shard, own), expiresMs);
      return { shard, reads, operations: own, ticket: tickets.get(shard) ?? null };
    });
    const commit = { protocol: protocol.name, parts, hasTurn };
    const transaction = onVersion ? withVersion(commit, onVersion) : commit;
    if (deadlines.held.size === 0) {
      await this.#conflictIfRefused(this.#shards.commit(transaction, proposed));
    } else {
      // `proposed` would end the turn, which must delay expiries until the commit is validated.
      await this.#conflictIfRefused(this.#shards.commit({ ...transaction, deadlines }));
    }
  }

  /** A serializable commit validates the read set; snapshot isolation, only the written keys. */
  #readsToValidate(shard: number, written: readonly TransactionOperation[]): VersionedReads {
    const readSet = this.#readSets.get(shard);
    if (readSet === undefined) return nothingRead;
    return this.#isSerializable ? readSet.unchanged() : readSet.unchanged(writtenKeys(written));
  }

  /** Validates a read-only attempt. The reads of one shard need only a confirmed leadership. */
  async #commitReads(): Promise<void> {
    const readSets = [...this.#readSets.values()];
    const [only, other] = readSets;
    if (only !== undefined && other === undefined) {
      await this.#conflictIfRefused(this.#shards.confirmReads(only.number, only.unchanged()));
    } else if (this.#isSerializable) await this.#validate(readSets);
  }

  async #join(shards: readonly number[]): Promise<void> {
    const missing = shards.filter((shard) => !this.#readSets.has(shard));
    if (missing.length > 0) await this.#fetch({ keys: withoutKeys(missing) });
  }

  async #openCursors(shards: readonly number[], range: KeyRange, wanted: number) {
    // Shards that join during a scan each choose their time, so frequent expiries may conflict.
    if (this.#deps.shardsBefore.length > 0) await this.#join(shards);
    const all = { cursors: [] as StoreCursor[], areValid: true };
    let hasFailed = false;
    const close = (cursor: StoreCursor) => cursor.close().catch(harmless('it has no reader'));
    const opened: OpeningScan['opened'] = (cursor, isValid) => {
      all.areValid &&= isValid;
      if (hasFailed) void close(cursor);
      else all.cursors.push(cursor);
    };
    // One entry more shows that the range has ended.
    const count = Math.min(wanted, likelyShare(wanted, shards.length)) + 1;
    try {
      await this.#fetch({ keys: withoutKeys(shards), scan: { range, count, opened } });
      return all;
    } catch (error) {
      hasFailed = true;
      for (const cursor of all.cursors) void close(cursor);
      throw error;
    }
  }

  /** The keys that are asked for together share calls: a batch may have 65,536 conditions. */
  #fetchVersion(key: Uint8Array): Promise<void> {
    const shard = this.#shards.shardOf(key);
    const open = this.#versionBatches.get(shard);
    if (open !== undefined && open.keys.length < versionsAtOnce) {
      open.keys.push(key);
      return open.fetched;
    }
    const keys = [key];
    const fetched = Promise.resolve().then(() => {
      this.#versionBatches.delete(shard);
      return this.#fetch({ keys: new Map([[shard, keys]]), withVersions: true, keysOnly: true });
    });
    this.#versionBatches.set(shard, { keys, fetched });
    return fetched;
  }

  /** Reads keys into the cache, and joins their shards. */
  #fetch(wanted: ShardsRead): Promise<void> {
    if (!this.#isSerializable) return this.#fetches.take(() => this.#fetchForSnapshot(wanted));
    const { heldRanges, shardsBefore } = this.#deps;
    if (heldRanges.size === 0) return this.#readShards(wanted);
    // Values are short-lived here. A later join would advance the time past one in every attempt.
    this.#earlyJoin ??= this.#readShards({ keys: withoutKeys(shardsBefore) });
    return this.#earlyJoin.then(() => this.#readShards(wanted));
  }

  /** Also proves that the reads of all shards are of one point in time. */
  async #fetchForSnapshot(wanted: ShardsRead): Promise<void> {
    const joinedBefore = this.#readSets.size;
    // Joins the shards of the previous attempt at once: a later join could conflict every time.
    const early = withoutKeys(joinedBefore === 0 ? this.#deps.shardsBefore : []);
    await this.#readShards({ ...wanted, keys: new Map([...early, ...wanted.keys]) });
    const readSets = [...this.#readSets.values()];
    if (readSets.length < 2) return;
    if (readSets.length > joinedBefore) await this.#validate(readSets);
  }

  async #readShards(wanted: ShardsRead): Promise<void> {
    const reads = Array.from(wanted.keys, ([shard, keys]) => {
      const read = (part: readonly Uint8Array[]) => this.#readShard(shard, part, wanted);
      if (keys.length < 2 || wanted.isBounded === true) return read(keys);
      return readInHalves(keys, (part) => read(part).then(() => []));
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

  /** Adds a leader's answer to the shard's read set and to the cache. */
  async #readShard(shard: number, keys: readonly Uint8Array[], wanted: ShardsRead): Promise<void> {
    const { scan, withVersions = false, keysOnly = false } = wanted;
    // The leader must record writes until the commit, which may wait for a turn after the callback.
    const keepMs = 2 * this.#deps.timeoutMs;
    // At a join, the leader chooses the time.
    const wallMs = this.#readSets.has(shard) && this.#wallMs > 0 ? this.#wallMs : undefined;
    const request = { keys, span: null, withVersions, keepMs, keysOnly, wallMs };
    const version = this.#readSets.get(shard)?.version ?? null;
    const scanned = scan && { ...request, span: spanOf(scan.range), scan: { ...scan, version } };
    const read = await this.#shards.track(shard, scanned ?? request);
    let readSet = this.#readSets.get(shard);
    if (readSet === undefined) {
      readSet = new ShardReadSet(shard, read.point);
      this.#readSets.set(shard, readSet);
      // A join for the commit reads nothing, so it leaves the time as it is.
      if (this.isOpen) this.#wallMs = Math.max(this.#wallMs, read.wallMs);
    }
    const names = keys.map(nameOf);
    for (const { length } of names) this.addRead(length);
    const isValid = read.since <= readSet.version;
    if (read.cursor !== undefined) scan?.opened(read.cursor, isValid);
    // The validation of its pages replaces the `since` of a scan.
    if (!readSet.add(names, scan && !isValid ? { ...read, since: 0 } : read)) throw writeConflict();
    for (const [at, name] of names.entries()) {
      const value = must(read.values[at], 'each key has an answer');
      if (value.expiresMs > 0) this.noteExpiry(name, value.expiresMs);
      this.#cache.set(name, withRead(this.#cache.get(name), value, request));
    }
  }

  /** Rejects with a conflict if `reads` have changed at a leader. Default: its whole read set. */
  async #validate(readSets: readonly ShardReadSet[], reads?: Reads): Promise<void> {
    const checks = readSets.map((readSet) => {
      return this.#shards.checkReads(readSet.number, readSet.unchanged(reads));
    });
    await this.#conflictIfRefused(Promise.all(checks));
  }

  async #conflictIfRefused(call: Promise<unknown>): Promise<void> {
    try {
      await call;
    } catch (error) {
      if (isRefused(error)) this.conflicted(error);
      throw error;
    }
  }

  /** A node that is lost takes its cursors with it, so the callback runs again at other nodes. */
  async #conflictIfNodeLost<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      this.checkOpen();
      if (!isLeaderLost(error)) throw error;
      const message = 'A node was lost that the transaction reads; it has to run again.';
      throw this.conflicted(new ThemisError('THEMIS_TRANSACTION_CONFLICT', message, error));
    }
  }

  #isCached(name: string, keysOnly: boolean): boolean {
    const cached = this.#cache.get(name);
    return cached !== undefined && (keysOnly || !cached.isOmitted);
  }

  #byShard(keys: readonly Uint8Array[]): Map<number, Uint8Array[]> {
    return Map.groupBy(keys, (key) => this.#shards.shardOf(key));
  }
}

/** Throws THEMIS_ACROSS_SHARDS. */
function withVersion(commit: AttemptCommit, onVersion: OnVersion): AttemptCommit {
  const [only, other] = commit.parts;
  if (only === undefined || other !== undefined) throw noSingleVersion();
  return { ...commit, onVersion: (version) => onVersion(shownVersion(only.shard, version)) };
}

/** Adds a read of a key to the earlier reads, which may lack its version or the bytes of its value. */
function withRead(
  cached: CachedRead | undefined,
  read: ValueRead,
  { withVersions, keysOnly }: { readonly withVersions: boolean; readonly keysOnly: boolean },
): CachedRead {
  if (cached === undefined) return { ...read, isOmitted: keysOnly && read.value !== undefined };
  const addsValue = cached.isOmitted && !keysOnly;
  const addsVersion = lacksVersion(cached) && withVersions;
  if (!addsValue && !addsVersion) return cached;
  const version = cached.version || read.version;
  // The value has expired meanwhile, or was replaced.
  if (read.value === undefined || (read.version !== 0 && read.version !== version)) {
    throw writeConflict();
  }
  return addsValue ? { ...read, version, isOmitted: false } : { ...cached, version };
}

/** The version of a value is 0 until a read asks for it. */
function lacksVersion({ value, version }: ValueRead): boolean {
  return value !== undefined && version === 0;
}

function withDeadline(reads: VersionedReads, expiresMs: number | undefined): VersionedReads {
  return expiresMs === undefined ? reads : { ...reads, expiresMs };
}

function earliestDeadline({ beforeMs, held }: Deadlines): number | undefined {
  let first = beforeMs;
  for (const { expiresMs } of held.values()) first = Math.min(first ?? expiresMs, expiresMs);
  return first;
}

/** A read of no keys only joins the shards. */
function withoutKeys(shards: readonly number[]): Map<number, readonly Uint8Array[]> {
  return new Map(shards.map((shard) => [shard, []]));
}
