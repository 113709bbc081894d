/**
 * Slows the writes of one process to the rate that the archive sustains.
 *
 * Once a second the process learns the lag of the archive's writer. From its own count of admitted
 * bytes it derives how many of them are shipped, and so the rate at which the archive ships its
 * writes. Nodes need no common budget: each rate is that node's share of the archive's capacity.
 *
 * The *pressure* is the lag over its target, or the unshipped bytes over their bound if greater.
 *
 *   the archive makes no progress    no limit: an outage stops no writer
 *   pressure above 1                 the limit is the shipped rate over the pressure, but at least
 *                                    half of that rate, so writers go on while a backlog is shipped
 *   pressure up to 1, with a limit   the limit rises; it ends when writes no longer reach it
 *
 * The window of cross-shard commits follows the duration of the writer's cuts instead.
 */
import { must } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock, Runtime } from '../../../runtime/io/index.ts';
import type { ArchiveProgress } from '../../contract/index.ts';
import { CommitWindow, type WriteLimits, WriteThrottle } from '../../writes/index.ts';

interface ByteCount {
  readonly atMs: number;
  readonly bytes: number;
}

/** Updates over which the shipped rate is averaged. */
const rateUpdates = 8;
/** Updates without a delayed write after which the limit ends. */
const calmUpdatesMax = 5;
/** Up to this pressure the archive has idle time, so the shipped rate understates its capacity. */
const lowPressure = 0.6;
const growthAtLowPressure = 1.25;
/** The part of the retained log that one process may fill with unshipped writes. */
const backlogPart = 1 / 4;

export class Backpressure implements WriteLimits {
  readonly throttle: WriteThrottle;
  readonly commits: CommitWindow;
  readonly #clock: Clock;
  readonly #backlogBytesMax: number;
  /** The admitted bytes at the start and at each update. */
  readonly #admitted: ByteCount[];
  /** The shipped bytes at the last updates. */
  #shipped: ByteCount[] = [];
  #delayedWrites = 0;
  #calmUpdates = 0;
  #isEnded = false;

  /** `logBytes` is the history from which the archive can catch up. */
  constructor(runtime: Omit<Runtime, 'random'>, logBytes: number) {
    this.throttle = new WriteThrottle(runtime);
    this.commits = new CommitWindow(runtime.timers, this.throttle);
    this.#clock = runtime.clock;
    this.#backlogBytesMax = logBytes * backlogPart;
    this.#admitted = [{ atMs: runtime.clock.monotonicMs(), bytes: 0 }];
  }

  /** False while the process writes too little for any limit: it needs no progress then. */
  get isLoaded(): boolean {
    const { admittedBytes, bytesPerMs } = this.throttle;
    const recentBytes = admittedBytes - (this.#admitted.at(-rateUpdates)?.bytes ?? 0);
    return bytesPerMs !== Infinity || recentBytes > limits.archiveBytesPerSecondMin;
  }

  /** Call it once a second; with null while the progress is unknown, or there is none. */
  update(progress: ArchiveProgress | null): void {
    if (this.#isEnded) return;
    const { throttle } = this;
    const nowMs = this.#clock.monotonicMs();
    this.#admitted.push({ atMs: nowMs, bytes: throttle.admittedBytes });
    if (this.#admitted.length > limits.archiveCutsMax) this.#admitted.splice(1, 1);
    const hasDelayed = throttle.hasWaiters || throttle.delayedWrites > this.#delayedWrites;
    this.#delayedWrites = throttle.delayedWrites;
    this.#calmUpdates = hasDelayed ? 0 : this.#calmUpdates + 1;
    this.commits.resize(this.#windowFor(progress));
    if (progress !== null) {
      this.#setRate(progress, nowMs);
      return;
    }
    this.#shipped = [];
    throttle.lift();
  }

  /** Admits all writes from now on. */
  end(): void {
    this.#isEnded = true;
    this.throttle.lift();
    this.commits.resize(Infinity);
  }

  #setRate({ lagMs, targetMs }: ArchiveProgress, nowMs: number): void {
    const { throttle } = this;
    const shipped = { atMs: nowMs, bytes: this.#admittedAt(nowMs - lagMs) };
    const backlogBytes = throttle.admittedBytes - shipped.bytes;
    const [oldest] = this.#shipped;
    // An idle time says nothing about the archive's rate.
    const earlier = this.isLoaded ? this.#shipped.slice(1 - rateUpdates) : [];
    this.#shipped = [...earlier, shipped];
    if (oldest === undefined) return;
    const pressure = Math.max(lagMs / targetMs, backlogBytes / this.#backlogBytesMax);
    if (
      pressure <= 1 &&
      (throttle.bytesPerMs === Infinity || this.#calmUpdates >= calmUpdatesMax)
    ) {
      throttle.lift();
      return;
    }
    const shippedPerMs = (shipped.bytes - oldest.bytes) / Math.max(1, nowMs - oldest.atMs);
    const bytesPerMs = Math.max(
      shippedPerMs / Math.min(2, Math.max(lowPressure, pressure)),
      pressure <= lowPressure ? throttle.bytesPerMs * growthAtLowPressure : 0,
      limits.archiveBytesPerSecondMin / 1_000,
    );
    throttle.limit(bytesPerMs, backlogBytes);
  }

  /** Interpolates between two updates. */
  #admittedAt(timeMs: number): number {
    const at = this.#admitted.findLastIndex(({ atMs }) => atMs <= timeMs);
    const before = must(this.#admitted[Math.max(0, at)], 'the first count is kept');
    const after = this.#admitted[at + 1];
    if (at < 0 || after === undefined) return before.bytes;
    const part = (timeMs - before.atMs) / (after.atMs - before.atMs);
    return before.bytes + part * (after.bytes - before.bytes);
  }

  /** A load begins with the smallest window, since it may overload the hosts at once. */
  #windowFor(progress: ArchiveProgress | null): number {
    const { bytesMax } = this.commits;
    if (!this.isLoaded) return limits.archiveCommitBytesMin;
    if (progress === null) return bytesMax;
    const isSlow = progress.cutMs > limits.archiveSlowCutMs || progress.lagMs > progress.targetMs;
    if (isSlow) return Math.max(limits.archiveCommitBytesMin, bytesMax / 2);
    return Math.min(limits.archiveCommitBytesMax, bytesMax + limits.archiveCommitBytesMin / 2);
  }
}
