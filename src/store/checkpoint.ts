/**
 * Takes a snapshot of the state whenever the log has grown by `snapshotLogBytes` (or by the size
 * of the last snapshot, if that is more), keeps two, and truncates the log behind the older one.
 * Snapshots come sooner when the log takes a large part of the space that is left; on a full disk
 * one is kept.
 *
 * Order matters: the snapshot is verified and named, then what is applied is synced, then the log
 * is truncated. A crash anywhere leaves more than is needed, never less.
 */
import { isThemisError, MiB, messageOf, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';

export interface CheckpointResult {
  readonly index: number;
  readonly bytes: number;
}

export interface CheckpointOptions {
  readonly snapshotLogBytes: number;
  /** Snapshots on disk at open, newest first. */
  readonly snapshots: readonly CheckpointResult[];
  /** Writes a snapshot of what is applied now; `waitFor` is applied before. */
  readonly write: () => Promise<CheckpointResult>;
  /** Removes all snapshots but so many of the newest. */
  readonly prune: (kept: number) => Promise<void>;
  /** Resolves when everything committed now is applied. */
  readonly whenApplied: () => Promise<void>;
  /** Makes the applied state durable; resolves with the index that is. */
  readonly syncState: () => Promise<number>;
  readonly truncateLog: (index: number) => Promise<void>;
  /** Bytes of log written so far, ever growing. */
  readonly logBytes: () => number;
  /** Bytes of log that were there at open. */
  readonly loggedBytes: number;
  readonly taken: (snapshot: CheckpointResult) => void;
  /** Bytes that may be written before only deletes are accepted; without it any number. */
  readonly spaceLeft?: () => number;
  /** Decides when to call `begin` once a snapshot is due; by default that is at once. */
  readonly due?: () => void;
}

/** Lack of space is no reason for a snapshot before the log has grown by so many bytes. */
const spaceIntervalMin = 4 * MiB;

export class Checkpoint {
  readonly #options: CheckpointOptions;
  #snapshots: readonly CheckpointResult[];
  #running: Promise<void> | null = null;
  #failure: ThemisError | null = null;
  #closed = false;
  /** Bytes of log when the last snapshot was taken. */
  #takenAtBytes: number;

  constructor(options: CheckpointOptions) {
    this.#options = options;
    this.#snapshots = options.snapshots;
    this.#takenAtBytes = -options.loggedBytes;
  }

  /** Takes a snapshot at the next commit. */
  want(): void {
    this.#takenAtBytes = Number.NEGATIVE_INFINITY;
  }

  get failure(): ThemisError | null {
    return this.#failure;
  }

  /** Index of the newest snapshot, 0 when there is none. */
  get index(): number {
    return this.#snapshots[0]?.index ?? 0;
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** Has the log grown by so many intervals since the last snapshot? */
  isDue(intervals = 1): boolean {
    if (this.#running !== null) return false;
    return this.#options.logBytes() - this.#takenAtBytes >= intervals * this.#interval();
  }

  /** The log has grown. */
  committed(): void {
    if (!this.isDue()) return;
    if (this.#options.due === undefined) this.begin();
    else this.#options.due();
  }

  /** Takes a snapshot; a failure is kept for health(), and tried again after another interval. */
  begin(): void {
    this.take().catch((error: unknown) => this.#failed(error));
  }

  /** Takes a snapshot now, after one that is under way. */
  async take(): Promise<void> {
    return this.alone(() =>
      this.#run().finally(() => {
        this.#takenAtBytes = this.#options.logBytes();
      }),
    );
  }

  /** Runs `work` while no snapshot is written: one keeps old values from being compacted. */
  async alone(work: () => Promise<void>): Promise<void> {
    while (this.#running !== null)
      await this.#running.catch((error: unknown) => this.#failed(error));
    if (this.#closed) {
      throw new ThemisError('THEMIS_CLOSED', 'The database is closing; no snapshot was taken.');
    }
    this.#running = work().finally(() => {
      this.#running = null;
    });
    return this.#running;
  }

  /** Waits for a snapshot that is under way; its failure is in `failure`. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#running?.catch((error: unknown) => this.#failed(error));
  }

  #interval(): number {
    const { snapshotLogBytes } = this.#options;
    const logBytes = Math.min(snapshotLogBytes, Math.max(this.#spaceLeft / 4, spaceIntervalMin));
    return Math.max(logBytes, this.#snapshots[0]?.bytes ?? 0);
  }

  get #spaceLeft(): number {
    return this.#options.spaceLeft?.() ?? Number.POSITIVE_INFINITY;
  }

  async #run(): Promise<void> {
    const options = this.#options;
    await options.whenApplied();
    const written = await options.write();
    const older = this.#snapshots.filter((snapshot) => snapshot.index < written.index);
    const kept = this.#spaceLeft === 0 ? 1 : limits.snapshotsKept;
    this.#snapshots = [written, ...older].slice(0, kept);
    await options.prune(kept);
    const applied = await options.syncState();
    const oldest = this.#snapshots[kept - 1]?.index ?? 0;
    const needless = Math.min(oldest, applied);
    if (needless > 0) await options.truncateLog(needless);
    this.#failure = null;
    options.taken(written);
  }

  #failed(error: unknown): void {
    this.#failure = isThemisError(error)
      ? error
      : new ThemisError('THEMIS_TASK_FAILED', `A snapshot failed: ${messageOf(error)}`, error);
  }
}
