/**
 * Takes a snapshot of the state whenever the log has grown by an interval, and truncates the log up
 * to the oldest snapshot that is kept. state-files/snapshot-tasks.ts chooses the kind.
 *
 *   kind    interval                                        kept
 *   copy    the snapshot's size, and 64 MiB at least        two; one on a full disk
 *   links   a sixteenth of the state, from 64 to 256 MiB,   one; none while space is being freed
 *           and a 64th of it at least
 *
 * Intervals are shorter when little space is free, and with a small `snapshotLogBytes` down to
 * their least. That least grows with the state, because the cost of either kind does.
 *
 * A linked snapshot keeps the tables that compactions replace. A plain store renews it, without
 * yielding to calls, whenever they have replaced a sixteenth of the state. When writes pause, any
 * linked snapshot is renewed as soon as that frees a 64th of the state.
 *
 * Order matters: the snapshot is verified and renamed, then the state is synced, then the log is
 * truncated. A crash at any point leaves more data than needed, never less. `shed` is the last
 * resort of a full disk.
 */
import type { BackgroundPass, ThreadThrottle } from '../../../runtime/background/index.ts';
import { assert, harmless, isThemisError, MiB, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { asThemisError } from '../../../storage/blob/index.ts';
import { tablesDamaged } from '../../../storage/tables/index.ts';
import type { Backend } from '../backend/backend.ts';
import type { SnapshotKind, StoredSnapshot } from '../state-files/snapshot-tasks.ts';
import { FileConditions } from './file-conditions.ts';
import { ReplacedTables } from './replaced-tables.ts';

export type CheckpointResult = Omit<StoredSnapshot, 'path'>;

export interface CheckpointOptions {
  readonly backend: Pick<
    Backend,
    'background' | 'clock' | 'computeQueued' | 'keepAlive' | 'timers'
  >;
  readonly snapshotLogBytes: number;
  /** Snapshots on disk at open, newest first. */
  readonly snapshots: readonly CheckpointResult[];
  /** Writes a snapshot of the applied state; see SnapshotOrder. */
  readonly write: (order: {
    kind: SnapshotKind | undefined;
    stop: Int32Array;
    throttle: ThreadThrottle;
  }) => Promise<CheckpointResult>;
  /** Removes all but the newest `kept` snapshots of a kind. */
  readonly prune: (kept: number, kind: SnapshotKind) => Promise<void>;
  /** Resolves when everything committed now is applied. */
  readonly whenApplied: () => Promise<void>;
  /**
   * Makes the applied state durable; resolves with its durable index. `flushedIndex` is that of
   * tables which the state has just written, and then suffices.
   */
  readonly syncState: (flushedIndex?: number) => Promise<number>;
  readonly truncateLog: (index: number) => Promise<void>;
  /** Bytes of log written since the open; never decreases. */
  readonly logBytes: () => number;
  /** Bytes of log after the newest snapshot, at open. */
  readonly loggedBytes: number;
  /** See StoreTables.replacedBytes. Absent: snapshots do not follow compactions. */
  readonly replacedBytes?: () => number;
  /** At open, the log has the records after this index. Default: 0. */
  readonly logStart?: number;
  readonly taken: (snapshot: CheckpointResult) => void;
  /** Bytes that may be written before the log accepts only deletes. Default: unlimited. */
  readonly spaceLeft?: () => number;
  /** Decides when to call `begin` once a snapshot is due; by default that is at once. */
  readonly due?: () => void;
  /** Links without parity have no pieces to rest between, so shards take them in turn. */
  readonly areLinksOneStep?: boolean;
  /** Default: all files are sound. */
  readonly conditions?: FileConditions;
  /** Reads every table of the state; resolves with the names of those that stay damaged. */
  readonly verifyTables?: (stop: Int32Array) => Promise<readonly string[]>;
  /** Starts the repair of the state. */
  readonly stateDamaged?: (error: ThemisError) => void;
}

interface SnapshotRequest {
  readonly kind: SnapshotKind | undefined;
  readonly copies: number;
  /** A caller awaits the snapshot. */
  readonly isRequested: boolean;
}

/** Low space does not trigger a snapshot before the log has grown by this many bytes. */
const spaceIntervalMin = 4 * MiB;
/** A pause renews no snapshot to free less than this. */
const renewedBytesMin = 1 * MiB;
/** The fraction of the free space that the log may use between two snapshots. */
const spaceParts: Record<SnapshotKind, number> = { copy: 1 / 4, links: 1 / 32 };

/**
 * Invariants: one snapshot or `alone` task runs at a time; `#snapshots` is newest first; the log is
 * never truncated past the synced state; while the state is damaged, no snapshot is replaced or
 * removed, and the log is not truncated.
 */
export class Checkpoint {
  readonly #options: CheckpointOptions;
  readonly conditions: FileConditions;
  #snapshots: readonly CheckpointResult[];
  #running: Promise<unknown> | null = null;
  /** Shared with the compute thread: `close` sets it to 1, which aborts a long snapshot. */
  readonly stop = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  /** The pass of the last snapshot in the scheduler of background work. */
  #pass: BackgroundPass | null = null;
  #failure: ThemisError | null = null;
  #closed = false;
  #isHurried = false;
  #shedding: Promise<void> | null = null;
  /** The log was shed up to this index, so older snapshots cannot rebuild the state. */
  #shedIndex: number;
  #isReplacementQueued = false;
  /** Bytes of log when the last snapshot was taken. */
  #takenAtBytes: number;
  /** Commits since the last snapshot. Each one pads its batch to whole blocks of the log. */
  #commits = 0;
  /** Null unless snapshots follow compactions. */
  readonly #replaced: ReplacedTables | null;
  /** Space that was left when a snapshot was last tried. */
  #triedAtSpace = 0;
  /** Set from a failed snapshot until one succeeds: the pause, and the time of its end. */
  #retry: { readonly pauseMs: number; readonly dueMs: number } | null = null;

  constructor(options: CheckpointOptions) {
    this.#options = options;
    this.#snapshots = options.snapshots;
    this.#takenAtBytes = -options.loggedBytes;
    this.#shedIndex = options.logStart ?? 0;
    this.conditions = options.conditions ?? new FileConditions();
    const { backend, replacedBytes } = options;
    this.#replaced = replacedBytes
      ? new ReplacedTables(backend.timers, replacedBytes, () => this.#beginIfDue())
      : null;
    this.#noteProtection();
  }

  /** Takes a snapshot at the next commit. */
  want(): void {
    this.#takenAtBytes = Number.NEGATIVE_INFINITY;
  }

  /** A close waits, so no snapshot yields to other work from now on. */
  hurry(): void {
    this.#isHurried = true;
  }

  get failure(): ThemisError | null {
    return this.#failure ?? (this.#isUnprotected && this.#spaceLeft === 0 ? unprotected() : null);
  }

  /** Index of the newest snapshot, 0 when there is none. */
  get index(): number {
    return this.#snapshots[0]?.index ?? 0;
  }

  get newest(): CheckpointResult | undefined {
    return this.#snapshots[0];
  }

  /** Whether the log has grown since a snapshot was last tried. */
  get isBehind(): boolean {
    return this.#options.logBytes() > this.#takenAtBytes;
  }

  get logBytes(): number {
    return this.#options.logBytes();
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** Bytes of log that are worth the links of a snapshot, as far as the disk has space for them. */
  get linkedIntervalMin(): number {
    const { kind, bytes = 0 } = this.newest ?? {};
    if (kind !== 'links') return 0;
    return Math.min(bytes / limits.linkedSnapshotsPerStateMax, this.#intervalBySpace(kind));
  }

  /**
   * Whether the log has grown by `intervals` snapshot intervals since the last snapshot, or
   * compactions have outdated it. After a `shed`, also when the space has doubled since the last
   * try; after a failure, also when a pause has passed and the disk has space.
   */
  isDue(): boolean {
    if (this.#running !== null) return false;
    if (this.#isUnprotected && this.#spaceLeft > 2 * this.#triedAtSpace) return true;
    if (this.#retry !== null && this.#nowMs >= this.#retry.dueMs && this.#spaceLeft > 0)
      return true;
    if (this.#isOutdated) return true;
    const interval = this.#interval();
    const paddedMax = Math.max(limits.snapshotIntervalBytesMax, interval);
    if (this.#commits * limits.blockBytes >= paddedMax) return true;
    return this.#options.logBytes() - this.#takenAtBytes >= interval;
  }

  /** Called after each commit. */
  committed(): void {
    this.#commits++;
    this.followCompactions();
    this.#beginIfDue();
  }

  /** Also called after the open: the compactions that a close has put off need no commit. */
  followCompactions(): void {
    if (this.newest?.kind === 'links') this.#replaced?.watch();
  }

  /** Whether the state is sound, and the disk has room for a compaction that no write needs. */
  get mayCompact(): boolean {
    return this.conditions.plan.mayTrim && this.#spaceLeft > 0;
  }

  /** A linked snapshot keeps the tables that a compaction has freed, so they count as log. */
  async tablesFreed(bytes: number): Promise<void> {
    while (this.#running !== null) await this.#running;
    if (this.#closed || this.newest?.kind !== 'links') return;
    this.#takenAtBytes -= bytes;
    this.#beginIfDue();
  }

  /** While writes pause: replaces a linked snapshot if that frees enough. Fails like `begin`. */
  async renew(replacedBytes: number): Promise<void> {
    if (this.newest?.kind !== 'links' || this.isRunning) return;
    const keptBytes = replacedBytes + this.logBytes - this.#takenAtBytes;
    if (keptBytes < Math.max(renewedBytesMin, this.linkedIntervalMin)) return;
    await this.#takeInBackground('links');
  }

  #beginIfDue(): void {
    if (!this.isDue()) return;
    if (this.#options.due === undefined) this.begin();
    else this.#options.due();
  }

  /** Starts a snapshot. A failure is stored for health(), and retried when `isDue` says so. */
  begin(kind?: SnapshotKind): void {
    void this.#takeInBackground(kind);
  }

  #takeInBackground(kind: SnapshotKind | undefined): Promise<void> {
    const taken = this.#take({ kind, copies: limits.snapshotsKept, isRequested: false });
    return taken.catch((error: unknown) => this.#failed(error));
  }

  /** Starts a snapshot to restore lost redundancy, unless one is running or the disk is full. */
  protect(): void {
    if (this.#running === null && !this.#closed && this.#spaceLeft > 0) this.begin();
  }

  /** Takes a snapshot, after the running one if there is any. `copies` includes the new one. */
  take(kind?: SnapshotKind, copies: number = limits.snapshotsKept): Promise<void> {
    return this.#take({ kind, copies, isRequested: true });
  }

  async #take(request: SnapshotRequest): Promise<void> {
    return this.alone(() => {
      const [before, beganAtBytes] = [this.newest, this.#options.logBytes()];
      return this.#run(request).finally(() => {
        // After a failure, only further compactions bring the next try forward.
        if (this.newest === before) this.#replaced?.reset();
        // Links pin the tables that are replaced while they are being taken, too.
        const isLinked = this.newest !== before && this.newest?.kind === 'links';
        this.#takenAtBytes = isLinked ? beganAtBytes : this.#options.logBytes();
        this.#commits = 0;
        this.#triedAtSpace = Math.max(this.#spaceLeft, spaceIntervalMin);
      });
    });
  }

  /**
   * Truncates the log without a snapshot: syncs the state up to the committed `index`, then calls
   * `truncate`, which returns false to decline. A full disk needs this, because a delete uses a
   * block of the log and may free less, and a snapshot may not fit beside the log. Until the next
   * snapshot, which begins at once, a damaged state cannot be rebuilt here.
   */
  shed(index: number, truncate: () => boolean | Promise<boolean>): void {
    if (this.#closed || index <= this.#shedIndex) return;
    this.#shedding ??= this.#shed(index, truncate)
      .catch((error: unknown) => this.#failed(error))
      .finally(() => {
        this.#shedding = null;
      });
  }

  async #shed(index: number, truncate: () => boolean | Promise<boolean>): Promise<void> {
    await this.#options.whenApplied();
    if ((await this.#options.syncState()) < index || this.#closed) return;
    if (!this.conditions.plan.mayTrim || !(await truncate())) return;
    this.#shedIndex = index;
    this.#noteProtection();
    if (this.#closed || !this.#isUnprotected) return;
    this.#failure = unprotected();
    if (this.#isReplacementQueued) return;
    this.#isReplacementQueued = true;
    this.begin();
  }

  /**
   * Within `alone`, before a compaction on a full disk: removes a linked snapshot, which would keep
   * every table that the compaction replaces. Until the next snapshot only the tables' own parity
   * protects the state. Throws THEMIS_STATE_CORRUPT, and keeps the snapshot, if a table needs it.
   */
  async dropLinks(): Promise<void> {
    if (this.newest?.kind !== 'links') return;
    await this.#requireSoundTables();
    assert(this.isRunning, 'links are dropped only while no snapshot can begin');
    this.#shedIndex = Math.max(this.#shedIndex, this.index);
    this.#snapshots = [];
    this.#failure = unprotected();
    this.#noteProtection();
    this.want();
    await this.#options.prune(0, 'links');
  }

  /** Starts the repair of the state, for damage that a task has found in its files. */
  reportDamage(error: ThemisError): void {
    this.#options.stateDamaged?.(error);
  }

  /** Runs `work` while no snapshot is written or removed. */
  async alone<T>(work: () => Promise<T>): Promise<T> {
    while (this.#running !== null) await this.#running;
    if (this.#closed) {
      throw new ThemisError('THEMIS_CLOSED', 'The database is closing; no snapshot was taken.');
    }
    const done = work().finally(() => {
      this.#running = null;
    });
    this.#running = done.catch(harmless('the caller awaits the same promise'));
    return done;
  }

  /** Aborts the snapshot of a large state, and waits for that of a small one. */
  async close(): Promise<void> {
    this.#closed = true;
    Atomics.store(this.stop, 0, 1);
    this.#pass?.end();
    this.#replaced?.close();
    await this.#shedding;
    await this.#running;
  }

  #interval(): number {
    const { kind = 'copy', bytes = 0 } = this.newest ?? {};
    const { snapshotIntervalBytesMin: least, snapshotIntervalBytesMax: most } = limits;
    const bySize = kind === 'copy' ? 0 : bytes / limits.snapshotIntervalsPerState;
    const usual = Math.min(Math.max(least, bySize), most);
    const bySpace = this.#intervalBySpace(kind);
    const interval = Math.min(usual, this.#options.snapshotLogBytes);
    return kind === 'copy'
      ? Math.max(Math.min(interval, bySpace), bytes)
      : Math.max(Math.min(interval, bySpace), this.linkedIntervalMin);
  }

  #intervalBySpace(kind: SnapshotKind): number {
    return Math.max(spaceParts[kind] * this.#spaceLeft, spaceIntervalMin);
  }

  /** Whether compactions have replaced too many tables of a linked snapshot. */
  get #isOutdated(): boolean {
    const { kind, bytes = 0 } = this.newest ?? {};
    const most = Math.max(limits.replacedBytesMin, bytes / limits.replacedPartsPerState);
    return kind === 'links' && (this.#replaced?.bytes ?? 0) >= most && this.mayCompact;
  }

  get #isUnprotected(): boolean {
    return this.index < this.#shedIndex;
  }

  get #nowMs(): number {
    return this.#options.backend.clock.monotonicMs();
  }

  get #spaceLeft(): number {
    return this.#options.spaceLeft?.() ?? Number.POSITIVE_INFINITY;
  }

  /** Yields to calls, unless the log or other tasks of the compute threads pile up meanwhile. */
  #write({ kind, isRequested }: SnapshotRequest): Promise<CheckpointResult> {
    const { backend, write } = this.#options;
    const { stop } = this;
    const overdueBytes = this.logBytes + this.#interval() / 8;
    const wasOutdated = this.#isOutdated;
    this.#replaced?.reset();
    const isBlocking = (): boolean =>
      this.#isHurried ||
      wasOutdated ||
      this.#isOutdated ||
      this.logBytes > overdueBytes ||
      !this.mayCompact ||
      backend.computeQueued() > 0;
    const pass = backend.background.begin('snapshot', { isRequested, isBlocking });
    this.#pass = pass;
    const inThread = () => pass.inThread((throttle) => write({ kind, stop, throttle }));
    if (!this.#options.areLinksOneStep || kind !== 'links' || isRequested) return inThread();
    // A caller may be waiting behind this snapshot, and the scheduler's timer holds no process.
    return pass.step(() => write({ kind, stop, throttle: null })).finally(backend.keepAlive());
  }

  async #run(request: SnapshotRequest): Promise<void> {
    const options = this.#options;
    this.#isReplacementQueued = false;
    if (this.#isUnprotected && this.failure !== null && this.#snapshots.length > 0) {
      await this.#requireSoundTables();
      this.#snapshots = [];
      await options.prune(0, 'copy');
    }
    await options.whenApplied();
    this.#requireSoundState();
    const written = await this.#write(request);
    this.#requireSoundState();
    const older = this.#snapshots.filter(
      (one) => one.kind === written.kind && one.index < written.index,
    );
    const kept = written.kind === 'links' || this.#spaceLeft === 0 ? 1 : request.copies;
    this.#snapshots = [written, ...older].slice(0, kept);
    await options.prune(kept, written.kind);
    const applied = await options.syncState(written.kind === 'links' ? written.index : undefined);
    const oldest = this.#snapshots[kept - 1]?.index ?? 0;
    const needless = Math.min(oldest, applied);
    assert(needless <= written.index, 'the log is truncated only up to a snapshot');
    if (needless > 0) await options.truncateLog(needless);
    // A state that is rebuilt from the log's history is unprotected, too, on a disk with space.
    if (!this.#isUnprotected || this.#failure?.code !== 'THEMIS_DISK_FULL') this.#failure = null;
    this.#retry = null;
    if (!this.#isUnprotected) this.conditions.snapshotTaken();
    options.taken(written);
  }

  #noteProtection(): void {
    if (this.#isUnprotected) this.conditions.sourceIs('snapshot', 'missing');
  }

  #requireSoundState(): void {
    if (this.conditions.plan.mayTrim) return;
    const message = 'The state is damaged, so its snapshot and log are kept; see health().';
    throw new ThemisError('THEMIS_STATE_CORRUPT', message);
  }

  /** Before snapshots go without a successor. A linked one may repair damage that no read has met. */
  async #requireSoundTables(): Promise<void> {
    const { verifyTables, stateDamaged } = this.#options;
    this.#requireSoundState();
    const damaged = this.newest?.kind === 'links' ? await verifyTables?.(this.stop) : undefined;
    if (damaged !== undefined && damaged.length > 0) {
      const message = `${damaged.join(', ')}: damaged beyond their parity; the state is rebuilt.`;
      const error = tablesDamaged(message, damaged);
      stateDamaged?.(error);
      throw error;
    }
    this.#requireSoundState();
  }

  #failed(error: unknown): void {
    const doubledMs = this.#retry === null ? limits.snapshotRetryMsMin : 2 * this.#retry.pauseMs;
    const pauseMs = Math.min(doubledMs, limits.snapshotRetryMsMax);
    this.#retry = { pauseMs, dueMs: this.#nowMs + pauseMs };
    if (this.#closed && isThemisError(error, 'THEMIS_CLOSED')) return;
    // `conditions` reports a damaged state, and for only as long as it is damaged.
    if (!this.conditions.plan.mayTrim) return;
    const failure = asThemisError(error, 'A snapshot');
    const isShort = this.#isUnprotected && failure.code === 'THEMIS_DISK_FULL';
    this.#failure = isShort ? unprotected() : failure;
  }
}

function unprotected(): ThemisError {
  const message =
    'The disk is full, and the log was discarded to keep room for deletes. Until a snapshot ' +
    'fits, a damaged state cannot be rebuilt; delete entries, or free space.';
  return new ThemisError('THEMIS_DISK_FULL', message);
}
