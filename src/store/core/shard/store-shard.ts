/** The store of one log, as transactions read and write it. */

import type { ReplicatedLog } from '../../../protocols/consensus/index.ts';
import {
  type HeldExpiries,
  type KeyLocks,
  keyOf,
  LeaderTurns,
  nameOf,
  Participant,
  type PartValues,
  type Reader,
  type RecentWrites,
  RecordedFor,
  type TransactionOperation,
  type TransactionShard,
  type WriteCheck,
} from '../../../protocols/transaction/index.ts';
import { assert, isBytes, isThemisError, type KeyRange } from '../../../runtime/base/index.ts';
import {
  BlobReference,
  type EntryVisitor,
  far,
  type HasExpired,
  isReserved,
  omittedValues,
  type PendingIndex,
  Runs,
  runsKey,
  type StateQuery,
  type StoreCursor,
  type VersionedReader,
} from '../../../storage/state/index.ts';
import { WaitingCursor } from '../../scans/index.ts';
import type { ValueWriter } from '../../values/index.ts';
import { checkPartLimits, type WriteOperation } from '../../writes/index.ts';
import { noSpaceForState, type StateClient } from '../apply/state-client.ts';
import type { Backend } from '../backend/backend.ts';
import type { Committer } from '../commit/committer.ts';
import type { ReadHorizon } from '../commit/read-horizon.ts';
import type { EngineMetrics } from '../metrics/metric-catalog.ts';

interface ReadableStore {
  readonly horizon: ReadHorizon;
  getMany(
    keys: readonly Uint8Array[],
    version: number,
    hasExpired: HasExpired,
  ): Promise<(Buffer | undefined)[]>;
  hasMany(keys: readonly Uint8Array[], version: number, hasExpired: HasExpired): Promise<boolean[]>;
  iterate(range: KeyRange, version: number, hasExpired: HasExpired): StoreCursor;
  query: TransactionShard['query'];
}

interface StoreShardDeps {
  readonly log: ReplicatedLog;
  readonly committer: Committer;
  readonly writer: ValueWriter;
  /** Throws THEMIS_TRANSACTION_CONFLICT for a staged value that may have been collected. */
  readonly blobs: { checkPart?(operations: readonly WriteOperation[]): void };
  readonly pending: PendingIndex;
  readonly reader: VersionedReader;
  readonly state: StateClient;
  readonly confirm: () => Promise<unknown>;
  readonly checkOwned: NonNullable<TransactionShard['checkOwned']>;
  readonly backend: Pick<Backend, 'timers' | 'clock'>;
  readonly metrics: Pick<EngineMetrics, 'operations' | 'transactions' | 'countFailure'>;
}

/**
 * Invariants: a store has one current StoreShard; `next` retires it and passes its locks and
 * participant on.
 */
export class StoreShard implements TransactionShard {
  readonly #store: ReadableStore;
  readonly #deps: StoreShardDeps;
  /** Last index of the log at the open. */
  readonly #openedIndex: number;
  readonly participant: Participant;
  readonly values: PartValues;
  readonly turns: LeaderTurns;
  readonly recorded: RecordedFor;
  #term: { readonly index: number; readonly sinceMs: number };
  #isOver = false;
  #known: { ballot: number; writes: number; runs: Runs } | null = null;

  constructor(store: ReadableStore, parts: StoreShardDeps, former?: StoreShard) {
    const { log, committer, reader, confirm, backend, metrics } = parts;
    this.#store = store;
    this.#deps = parts;
    this.values = parts.writer.parts;
    this.#openedIndex = former === undefined ? log.committedIndex : former.#openedIndex;
    this.#term = former === undefined ? this.#termFromNow() : former.#term;
    this.turns =
      former?.turns ?? new LeaderTurns(committer.locks, backend.timers, () => reader.wallMs);
    reader.foundExpired = (key, expiresMs) => this.turns.foundExpired(key, expiresMs);
    this.recorded =
      former?.recorded ??
      new RecordedFor({
        recentWrites: committer.recentWrites,
        begin: () => committer.beginTransaction(),
        timers: backend.timers,
        nowMs: () => backend.clock.monotonicMs(),
      });
    this.participant =
      former?.participant ??
      new Participant({
        locks: committer.locks,
        write: (operations, check) => committer.writeChecked(operations, check),
        hasRoom: (operations) => committer.hasRoomAhead(operations),
        checkOwned: parts.checkOwned,
        checkPart: (operations) => {
          checkPartLimits(operations);
          parts.blobs.checkPart?.(operations);
          if (operations.some(({ type }) => type !== 'del')) log.checkGrowth?.();
          else log.checkDeletes?.();
        },
        ended: this.values.settle,
        nextIndex: () => log.proposedIndex + 1,
        confirm: async () => {
          await committer.whenCommitted(log.proposedIndex);
          await confirm();
        },
        timers: backend.timers,
        meter: metrics.transactions,
        nowMs: () => backend.clock.monotonicMs(),
      });
    committer.locks.blocked = (change) => metrics.transactions.blocked(change);
  }

  /** Called when the replica begins to lead. */
  beginTerm(): void {
    this.#term = this.#termFromNow();
  }

  /** Every later entry of the log was proposed here, as long as this replica leads. */
  get termIndex(): number {
    return this.#term.index;
  }

  async term(): Promise<{ version: number; sinceMs: number }> {
    const { index, sinceMs } = this.#term;
    return { version: index + (await this.#runs()).floorAt(index), sinceMs };
  }

  #termFromNow() {
    const { log, backend } = this.#deps;
    return { index: log.committedIndex, sinceMs: backend.clock.monotonicMs() };
  }

  get locks(): KeyLocks {
    return this.#deps.committer.locks;
  }

  /**
   * The leader's ballot; negated after `next`, so that running transactions see a change of leader.
   */
  get ballot(): number {
    return this.#isOver ? -this.#deps.log.ballot : this.#deps.log.ballot;
  }

  get proposedVersion(): number {
    return this.#deps.log.proposedIndex;
  }

  get committedVersion(): number {
    return this.#deps.log.committedIndex;
  }

  get pauseCount(): number | null {
    const { pauseCount = 0 } = this.#deps.log;
    return pauseCount;
  }

  raiseHorizon(version: number, dueMs?: number): void {
    this.#store.horizon.raise(version, dueMs);
  }

  /** Replaces this object for new transactions; running ones must restart. */
  next(): StoreShard {
    assert(!this.#isOver, 'only the current shard is replaced');
    this.#isOver = true;
    return new StoreShard(this.#store, this.#deps, this);
  }

  get recentWrites(): RecentWrites {
    return this.#deps.committer.recentWrites;
  }

  beginTransaction(version?: number): Reader {
    return this.#deps.committer.beginTransaction(version);
  }

  isUnwritten(key: Uint8Array, hash: number, version: number): boolean {
    const { log, pending } = this.#deps;
    return version === log.proposedIndex || pending.isUnwritten(key, hash, version);
  }

  getLean(key: Uint8Array, hash: number, hasExpired: HasExpired): Buffer | undefined | typeof far {
    if (this.locks.areHeld) return far;
    const { reader, log, metrics } = this.#deps;
    const value = reader.getLean(key, hash, log.proposedIndex, hasExpired);
    if (value === far || value instanceof BlobReference) return far;
    metrics.operations.get.inc();
    return value;
  }

  getMany(
    keys: readonly Uint8Array[],
    hasExpired: HasExpired,
    keysOnly = false,
  ): Promise<(Buffer | undefined)[]> {
    const get = () => {
      const { proposedIndex } = this.#deps.log;
      if (keysOnly) return this.#store.hasMany(keys, proposedIndex, hasExpired).then(omittedValues);
      return this.#store.getMany(keys, proposedIndex, hasExpired);
    };
    return this.locks.areHeld ? this.locks.whenReleased(keys.map(nameOf)).then(get) : get();
  }

  getNear(name: string, key: Uint8Array, hasExpired: HasExpired): Buffer | undefined | typeof far {
    if (this.locks.isWritten(name)) return far;
    const { reader, log, metrics } = this.#deps;
    const value = reader.getNear(key, log.proposedIndex, hasExpired);
    if (value === far || value instanceof BlobReference) return far;
    metrics.operations.get.inc();
    return value;
  }

  /** `getNear` for a command. It ignores locks, and the budget of reads: see `admitRefusal`. */
  getForWrite(key: Uint8Array, hasExpired: HasExpired): Buffer | undefined | typeof far {
    const { reader, log, metrics } = this.#deps;
    const value = reader.getForWrite(key, log.proposedIndex, hasExpired);
    if (value === far || value instanceof BlobReference) return far;
    metrics.operations.get.inc();
    return value;
  }

  /** A command that writes nothing awaits this, so that many of them let the event loop turn. */
  admitRefusal(): Promise<void> | null {
    return this.#deps.reader.admitRefusal();
  }

  get wallMs(): number {
    return this.#deps.reader.wallMs;
  }

  /** Judges the values of a read by this time. */
  expiredBy(wallMs: number): HasExpired {
    return this.#deps.reader.expiredBy(wallMs);
  }

  whenCommitted(version: number): Promise<void> {
    return this.#deps.committer.whenCommitted(version);
  }

  whenReadCommitted(names: Iterable<string>, version: number): Promise<void> {
    const { committer, pending, log } = this.#deps;
    let newest = 0;
    if (version > log.committedIndex) {
      for (const name of names) newest = Math.max(newest, pending.newestVersion(keyOf(name)));
    }
    return committer.whenCommitted(Math.min(newest, version));
  }

  confirm(): Promise<unknown> {
    return this.#deps.confirm();
  }

  async versionOf(key: Uint8Array, hasExpired: HasExpired): Promise<number> {
    const { state, reader, log } = this.#deps;
    await this.locks.whenReleased([nameOf(key)]);
    const near = this.versionNear(key, hasExpired);
    if (near !== far) return near;
    // The backlog of an open stores no versions, so it must be applied first.
    if (!(await state.tryToApply(this.#openedIndex))) throw this.#counted(noSpaceForState());
    if ((await reader.get(key, log.proposedIndex, hasExpired)) === undefined) return 0;
    const [index = 0] = await reader.newestVersions([key], hasExpired);
    return index === 0 ? 0 : index + (await this.#runs()).floorAt(index);
  }

  /** `versionOf` from memory, or `far`. It ignores locks. */
  versionNear(key: Uint8Array, hasExpired: HasExpired): number | typeof far {
    const { state, reader, log } = this.#deps;
    if (state.appliedIndex < this.#openedIndex) return far;
    const index = reader.versionNear(key, log.proposedIndex, hasExpired);
    if (index === far || index === 0) return index;
    const floor = this.floorNear(index);
    return floor === far ? far : index + floor;
  }

  /** The version floor of an entry, by default of the next one. */
  floorNear(index = this.proposedVersion + 1): number | typeof far {
    return this.#runsNear()?.floorAt(index) ?? far;
  }

  /** The runs as they were last read; null once the ballot changes or a floor is written. */
  #runsNear(): Runs | null {
    const { log, committer } = this.#deps;
    const known = this.#known;
    const isCurrent = known?.ballot === log.ballot && known.writes === committer.floorWrites;
    return isCurrent ? known.runs : null;
  }

  async #runs(): Promise<Runs> {
    const known = this.#runsNear();
    if (known !== null) return known;
    const { reader, log, committer } = this.#deps;
    const [ballot, writes] = [log.ballot, committer.floorWrites];
    const runs = await Runs.read(async (key) => {
      if (key === runsKey && committer.runsRecord !== undefined) return committer.runsRecord;
      const record = await reader.get(key, log.proposedIndex);
      return isBytes(record) ? record : undefined;
    });
    this.#known = { ballot, writes, runs };
    return runs;
  }

  iterate(range: KeyRange, hasExpired: HasExpired, version?: number): StoreCursor {
    if (version !== undefined) return this.#store.iterate(range, version, hasExpired);
    const iterate = () => this.#store.iterate(range, this.#deps.log.committedIndex, hasExpired);
    const locked = this.locks.writesIn(range);
    if (locked.length === 0) return iterate();
    return new WaitingCursor(this.locks.whenReleased(locked).then(iterate));
  }

  query(
    query: StateQuery,
    visitor: EntryVisitor,
    hasExpired: HasExpired,
  ): boolean | Promise<boolean> {
    return !this.locks.areHeld && this.#store.query(query, visitor, hasExpired);
  }

  checkOwned(written: readonly { readonly key: Uint8Array }[]): void {
    // A transaction of the former generation must get its conflict, and so run again.
    if (!this.#isOver) this.#deps.checkOwned(written);
  }

  writeChecked(operations: readonly TransactionOperation[], check: WriteCheck): Promise<void> {
    if (check.onVersion !== undefined) return this.#writeVersioned(operations, check);
    try {
      this.checkOwned(operations);
      return this.#deps.writer.writeChecked(operations, this.#beforeExpiries(check));
    } catch (error) {
      // Writes of leases and sagas are internal, and do not count as failed calls.
      throw operations.every(({ key }) => isReserved(key)) ? error : this.#counted(error);
    }
  }

  /** The empty write gives the expiries a version, and its commit confirms the leadership. */
  async outlast(held: HeldExpiries): Promise<void> {
    if (this.wallMs < held.expiresMs) return;
    const check = { check: () => undefined, isAhead: true, held };
    await this.#deps.committer.writeChecked([], this.#beforeExpiries(check));
  }

  /** Orders a write before the expiries of the values that it depends on. */
  #beforeExpiries(options: WriteCheck): WriteCheck {
    const { expiresMs = Number.POSITIVE_INFINITY, held } = options;
    const firstMs = Math.min(expiresMs, held?.expiresMs ?? expiresMs);
    if (!Number.isFinite(firstMs)) return options;
    const check = (): void => {
      const isLate = held !== undefined && held.expiresMs <= this.wallMs;
      if (isLate) this.turns.checkHeld(held);
      options.check();
      // The check runs in the tick of the proposal, which gets the next index.
      const version = this.proposedVersion + 1;
      if (isLate) this.recentWrites.addExpired(held.spans, version);
      this.raiseHorizon(version, firstMs);
    };
    return { ...options, check };
  }

  /** Reads the floor first: the write may succeed although this replica fails right after it. */
  async #writeVersioned(
    operations: readonly TransactionOperation[],
    { onVersion, ...options }: WriteCheck,
  ): Promise<void> {
    const runs = await this.#runs();
    const check = (): void => {
      options.check();
      const index = this.proposedVersion + 1;
      onVersion?.(runs.floorAt(index) + index);
    };
    return this.writeChecked(operations, { ...options, check });
  }

  /** Counts an error in the metrics and returns it. A transaction runs again after a conflict. */
  #counted(error: unknown): unknown {
    const isConflict = isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT');
    if (!isConflict) this.#deps.metrics.countFailure(error);
    return error;
  }
}
